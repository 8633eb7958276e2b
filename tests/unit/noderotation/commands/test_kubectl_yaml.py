"""YAML means what it means to kubectl: these are the results of Go's parser."""

import pytest
import yaml

from noderotation.inputs.kubectl_yaml import load_documents, whole_if_possible


def read(text: str) -> object:
    (value,) = load_documents(text)
    return value


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("-1", -1),
        ("+7", 7),
        ("1_000", 1000),
        ("0x1f", 31),
        ("010", 8),
        ("0o17", 15),
        ("-0b11", -3),
        ("08", 8),
        (".5", 0.5),
        ("1.5", 1.5),
        ("12e5", 1_200_000),
        ("1E3", 1000),
        ("2.0", 2),
        ("123456789012345678901", 123456789012345678901),
        ("2e21", 2e21),
    ],
)
def test_numbers(text: str, expected: float) -> None:
    value = read(text)
    assert (value, type(value)) == (expected, type(expected))


@pytest.mark.parametrize("text", ["y", "Y", "yes", "Yes", "YES", "on", "On", "true", "True"])
def test_what_is_true(text: str) -> None:
    assert read(text) is True


@pytest.mark.parametrize("text", ["n", "N", "no", "No", "NO", "off", "OFF", "false", "FALSE"])
def test_what_is_false(text: str) -> None:
    assert read(text) is False


@pytest.mark.parametrize("text", ["", "~", "null", "Null", "NULL"])
def test_nothing(text: str) -> None:
    assert read(f"[{text}]" if text else "- ") == [None]


@pytest.mark.parametrize(
    "text",
    [
        *("02:00", "2026-12-18", "2026-12-18T00:00:00Z", "1.2.3", "1-2", "1e999", "9" * 5000),
        *("0x", "0x1g", "12e", "1e5f", "a12", "v1", "=", "yEs", "nO", "'12e5'", '"y"'),
    ],
)
def test_texts(text: str) -> None:
    assert read(text) == text.strip("'\"")


def test_keys_become_texts() -> None:
    assert read("{on: 1, n: 2, 5: 3, 0x10: 4, 1.5: 5, 08: 6}") == {
        "true": 1,
        "false": 2,
        "5": 3,
        "16": 4,
        "1.5": 5,
        "8": 6,
    }


def test_merged_keys_may_be_overridden() -> None:
    assert read("a: &x {b: 1, c: 1}\nd: {<<: *x, b: 2}\n") == {
        "a": {"b": 1, "c": 1},
        "d": {"b": 2, "c": 1},
    }


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("{a: 1, a: 2}", "key 'a' appears twice"),
        ("{yes: 1, on: 2}", "key 'true' appears twice"),
        ("{1: 1, '1': 2}", "key '1' appears twice"),
        ("{~: 1}", "a key must be a string"),
        ("{[a]: 1}", "a key must be a string"),
        ("a: {{ .Values.a }}", "a key must be a string"),
    ],
)
def test_keys_that_are_refused(text: str, problem: str) -> None:
    with pytest.raises(yaml.constructor.ConstructorError) as refused:
        read(text)
    assert refused.value.problem == problem


@pytest.mark.parametrize(
    ("number", "expected"), [(2.0, 2), (2.5, 2.5), (1e21, 1e21), (float("inf"), float("inf"))]
)
def test_numbers_as_json_writes_them(number: float, expected: float) -> None:
    made = whole_if_possible(number)
    assert (made, type(made)) == (expected, type(expected))
