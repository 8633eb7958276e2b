"""The comparison itself: what counts as broken."""

from typing import Any

import pytest

from tests.support.compatibility.promise import broken


@pytest.mark.parametrize(
    ("released", "today"),
    [
        ({"flag": {}}, {"flag": {}, "another": {}}),
        (["text", "json"], ["json", "yaml", "text"]),
        ({"at most": 3, "at least": 3}, {"at most": 4, "at least": 0}),
        ({"at most": 3, "pattern": "a"}, {}),
        ({"must be given": ["start", "end"]}, {"must be given": ["start"]}),
        (
            {"fields": {"a": 1}},
            {"fields": {"a": 1, "b": 1}, "refused unless": ["!has(self.b) || x"]},
        ),
        ([[0, 15], [45, 60]], [[0, 15], [45, 60]]),
    ],
)
def test_there_may_be_more(released: Any, today: Any) -> None:
    assert list(broken(released, today, "it")) == []


@pytest.mark.parametrize(
    ("released", "today", "says"),
    [
        ({"a": {"b": 1}}, {"a": {}}, "it / a: b is gone"),
        (["text", "json"], ["text"], "it: json is gone"),
        ({"default": "10m"}, {"default": "5m"}, "it: 'default' was '10m' and is '5m'"),
        ({}, {"default": "5m"}, "it: 'default' was None and is '5m'"),
        ({}, {"at most": 3}, "it: 'at most' was None and is 3"),
        ({"at least": 1}, {"at least": 2}, "it: 'at least' was 1 and is 2"),
        ({}, {"pattern": "a"}, "it: 'pattern' was None and is 'a'"),
        ({}, {"must be given": ["end"]}, "it: 'must be given' was None and is ['end']"),
        (
            {"fields": {"a": 1}},
            {"fields": {"a": 1}, "refused unless": ["!has(self.a) || x"]},
            "it: 'refused unless' was None and is ['!has(self.a) || x']",
        ),
        ([[0, 15]], [[0, 20]], "it, 1., 2. was 15 and is 20"),
        ({"a": 1}, {"a": "1"}, "it / a was 1 and is '1'"),
    ],
)
def test_nothing_may_go_or_change(released: Any, today: Any, says: str) -> None:
    assert list(broken(released, today, "it")) == [says]


@pytest.mark.parametrize(("most", "is_a_break"), [(49, True), (50, False)])
def test_a_field_that_gains_percentages_keeps_its_numbers(most: int, *, is_a_break: bool) -> None:
    released = {"type": "integer", "at least": 1, "at most": 50}
    rule = f"type(self) == int ? self >= 1 && self <= {most} : self.matches('%')"
    assert bool(list(broken(released, {"refused unless": [rule]}, "it"))) is is_a_break


@pytest.mark.parametrize(("field", "is_a_break"), [("old", True), ("new", False)])
def test_a_new_rule_may_concern_only_a_new_nested_field(field: str, *, is_a_break: bool) -> None:
    released = {"fields": {"a": {"fields": {"old": 1}}}}
    today = {**released, "refused unless": [f"!has(self.a) || !has(self.a.{field}) || x"]}
    assert bool(list(broken(released, today, "it"))) is is_a_break
