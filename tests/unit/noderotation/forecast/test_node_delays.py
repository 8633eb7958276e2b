"""Tests what ``plan --node`` says about a node that is overdue, or whose move went back."""

import pytest

from hooks.rotation.model.verdicts import Cause
from tests.support.forecast.dumps import KEPT, node, pool
from tests.support.forecast.moves import RECENTLY, after_returns, prose
from tests.support.rotation.max_age import BLOCKED, LIMITED, aged, never_expiring


@pytest.mark.parametrize("span", ["1d", "8d"])
def test_an_overdue_node_is_shown_with_its_blocker(span: str) -> None:
    assert (
        "The node is overdue: it passed maxAge on Sat 31 Oct 16:00 UTC. It waits, because a"
        " PodDisruptionBudget allows no disruption"
    ) in prose(f"plan --for {span} --node a", LIMITED, pool(), *BLOCKED)


def test_a_node_that_never_expires_can_be_overdue() -> None:
    assert "is overdue" in prose(
        "plan --for 1h --node a", LIMITED, pool(), never_expiring("a", 200)
    )


def test_a_node_that_will_be_overdue_has_its_blocker_explained_once() -> None:
    text = prose("plan --for 2d --node a", LIMITED, pool(), node("a", "190h", marks=KEPT))
    assert "The node will be overdue: it passes maxAge on Mon 02 Nov 22:00 UTC. Why:" in text


def test_a_node_that_is_rotated_in_time_is_not_overdue() -> None:
    assert "overdue" not in prose("plan --for 3d --node a", LIMITED, pool(), aged("a", 130))


def test_only_the_return_of_the_selected_node_is_shown() -> None:
    world = after_returns(Cause.WORKLOAD, RECENTLY)
    text = prose("plan --for 3d --node a", *world)
    assert text.count("The move of NodeClaim a went back") == 1
    assert "noderotation resume api" in text
    assert "went back" not in prose("plan --for 3d --node c", *world)
