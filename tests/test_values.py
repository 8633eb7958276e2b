"""A value class behaves like a frozen dataclass."""

from __future__ import annotations

import subprocess
import sys
from dataclasses import field, replace
from pathlib import Path

import pytest

from hooks import values
from hooks.values import value_class


@value_class
class Size:
    cpu: int
    zone: str = "a"
    note: str = field(default="", compare=False, repr=False)


@value_class
class OtherSize(Size):
    pass


@value_class
class Nothing:
    pass


def test_values_are_equal_if_their_class_and_their_compared_fields_are() -> None:
    equal = {Size(1), Size(1, note="ignored"), replace(Size(2), cpu=1)}
    assert equal == {Size(1)}
    assert Size(1) not in (Size(2), Size(1, "b"), OtherSize(1), (1, "a"))
    assert {Nothing()} == {Nothing()}


def test_a_changed_copy_keeps_its_class_and_all_other_fields() -> None:
    original = OtherSize(1, note="kept")
    copy = values.replace(original, zone="b")
    assert (copy, copy.note, original) == (OtherSize(1, "b"), "kept", OtherSize(1))


def test_a_value_shows_its_fields() -> None:
    assert repr(Size(1, note="hidden")) == "Size(cpu=1, zone='a')"


@pytest.mark.slow
def test_the_type_checker_refuses_an_assignment(tmp_path: Path) -> None:
    code = "from hooks.values import value_class\n@value_class\nclass A:\n x: int\nA(1).x = 2"
    command = [
        sys.executable,
        "-m",
        "mypy",
        "--config-file=",
        f"--cache-dir={tmp_path}",
        "-c",
        code,
    ]
    report = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    assert 'Property "x" defined in "A" is read-only' in report
