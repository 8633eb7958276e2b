"""Differences of JSON values: what fixtures leave out can be put back."""

from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from tests.support.hook_calls.mergepatch import difference, merged

scalars = st.none() | st.booleans() | st.integers(0, 3) | st.text("ab", max_size=2)
keys = st.sampled_from(["type", "name", "a", "0"])
values = st.recursive(
    scalars, lambda inner: st.lists(inner, max_size=3) | st.dictionaries(keys, inner, max_size=3)
)


@given(values, values)
def test_a_value_with_its_difference_to_another_is_the_other(one: Any, other: Any) -> None:
    assert merged(one, difference(one, other)) == other


def test_a_patch_names_what_changes_and_takes_away_by_null() -> None:
    pod = {"spec": {"nodeName": "a", "containers": [{"name": "app", "image": "1"}]}}
    patch = {"spec": {"nodeName": None, "containers": {"app": {"image": "2"}}}}
    assert merged(pod, patch) == {"spec": {"containers": [{"name": "app", "image": "2"}]}}


def test_a_member_may_begin_as_a_copy_of_another() -> None:
    patch = {"other": {"like": "old", "age": 2}, "third": {"like": "other", "age": {"is": None}}}
    assert merged({"old": {"age": 1, "due": True}}, patch) == {
        "old": {"age": 1, "due": True},
        "other": {"age": 2, "due": True},
        "third": {"age": None, "due": True},
    }
