"""Tests what ``plan`` and ``status`` say about a NodePool that waits after two moves have gone back."""

from datetime import timedelta

import pytest

from hooks.rotation.model.verdicts import Cause
from tests.support.forecast.dumps import at, planned, starts
from tests.support.forecast.moves import RECENTLY, after_returns, prose
from tests.support.forecast.status import status

LAST_NIGHT = timedelta(hours=24)


def test_faults_of_the_workloads_stop_no_other_node() -> None:
    world = after_returns(Cause.WORKLOAD, RECENTLY)
    assert status(*world)["waitAfterReturns"] is None
    assert starts(planned(*world)) == "c 2 00:00, a 2 23:00, b 2 23:25"


def test_trouble_in_the_surroundings_stops_all_nodes_for_one_back_off() -> None:
    world = after_returns(Cause.SURROUNDINGS, RECENTLY)
    shown = status(*world)
    wait = shown["waitAfterReturns"]
    assert (shown["reason"], shown["nextEdge"]) == ("RepeatedReturns", at("25m"))
    assert (wait["pointsTo"], wait["until"], wait["awaitsNewRevision"]) == (
        "surroundings",
        at("25m"),
        False,
    )
    assert (
        prose("status --all", *world).count("00:25 UTC, because several workloads got no image")
        == 1
    )
    assert starts(planned(*world)) == "c 2 00:25, a 2 23:00, b 2 23:25"


@pytest.mark.parametrize(
    ("ago", "hours", "reason", "last_window"),
    [
        (RECENTLY, "23:00-01:00", "RepeatedReturns", "47h"),
        (LAST_NIGHT, "23:00-01:00", "WaitingAfterReturn", "47h"),
        (timedelta(hours=21), "02:00-04:00", "OutsideWindow", "50h"),
    ],
)
def test_a_blamed_revision_stops_all_nodes_until_their_last_window(
    ago: timedelta, hours: str, reason: str, last_window: str
) -> None:
    world = after_returns(Cause.REVISION, ago, hours)
    shown = status(*world)
    assert (shown["reason"], shown["waitAfterReturns"]["awaitsNewRevision"]) == (reason, True)
    assert {each["nextAttemptAt"] for each in shown["returns"]} == {at(last_window)}
    text = prose("status --all", *world)
    opening, _, details = text.partition("POOL PHASE")
    assert (opening.count("ami-bad"), opening.count("noderotation resume api")) == (1, 0)
    assert (details.count("ami-bad"), details.count("noderotation resume api")) == (1, 1)
    assert planned(*world)["rotations"][0]["start"] == at(last_window)
    for flags in ("--all", "-o json", "-o html"):
        assert "whose image is ami-bad" in prose(f"plan --for 3d {flags}", *world)


def test_without_a_node_of_the_blamed_revision_the_next_window_looks_for_a_repair() -> None:
    world = after_returns(Cause.REVISION, RECENTLY, is_gone=True)
    assert "a new node shows whether the image has changed" in prose("status --all", *world)
    assert planned(*world)["rotations"][0]["start"] == at("23h")
