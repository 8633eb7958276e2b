"""The comparison of a recorded answer with today's: what counts as broken."""

from typing import Any

import pytest

from tests.support.compatibility.promise import broken


@pytest.mark.parametrize(
    ("released", "today"),
    [
        ({"member": {}}, {"member": {}, "another": {}}),
        (["api", "web"], ["web", "batch", "api"]),
        ([[0, 15], [45, 60]], [[0, 15], [45, 60]]),
    ],
)
def test_there_may_be_more(released: Any, today: Any) -> None:
    assert list(broken(released, today, "it")) == []


@pytest.mark.parametrize(
    ("released", "today", "says"),
    [
        ({"a": {"b": 1}}, {"a": {}}, "it / a: b is gone"),
        (["api", "web"], ["api"], "it: web is gone"),
        ([[0, 15]], [[0, 20]], "it, 1., 2. was 15 and is 20"),
        ({"a": 1}, {"a": "1"}, "it / a was 1 and is '1'"),
    ],
)
def test_nothing_may_go_or_change(released: Any, today: Any, says: str) -> None:
    assert list(broken(released, today, "it")) == [says]
