"""A lane whose list of workloads cannot be parsed may be disrupting any workload."""

from dataclasses import replace

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from tests.support.moves.nights import (
    NEW_IMAGE,
    annotate_pool,
    at,
    events,
    fewest_ready,
    night,
    remaining_old_nodes,
    service,
    with_features,
)
from tests.support.scenarios.policies import stamp
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY
from tests.support.twin.playing import play

pytestmark = pytest.mark.long


@pytest.mark.parametrize("garbage", ["garbage", "0123abcd,{]", "0123abc", "0123abcd:0/x", ","])
@pytest.mark.parametrize("strategy", ["MoveFirst", "Surge"])
def test_no_second_lane_starts_on_the_same_statefulset(strategy: str, garbage: str) -> None:
    members = service("db", 3, kind="StatefulSet", cpu="2500m", annotations={READY_AFTER: "5m"})
    damage = at(HOUR + MINUTE / 2, annotate_pool, key=names.WORKLOADS, value=garbage)
    like = with_features(strategy=strategy, surge={"parallelism": 3})
    run = night(members, damage, like=like, until=3 * HOUR)
    first, second, _ = events(run, "RotationStarted")
    assert second - first > 5 * MINUTE
    assert (fewest_ready(run, "db"), remaining_old_nodes(run)) == (2, [])
    assert names.WORKLOADS in run.messages("MalformedState")[0]


def test_a_drain_that_waits_for_long_gets_a_valid_reservation_again() -> None:
    protection = {names.DO_NOT_DISRUPT: "true"}
    kept = service("kept", kind="StatefulSet", cpu="2500m", annotations=protection)
    later = service("later", cpu="2500m", after=2 * HOUR)
    due = at(6 * HOUR, annotate_pool, key=names.DUE_BEFORE, value=stamp(MONDAY + 6 * HOUR))
    damage = at(12 * HOUR, annotate_pool, key=names.WAITING, value="garbage")
    like = with_features(strategy="Surge", rotateDrifted=True, drift={"deadline": "1h"})
    arrivals = (kept, NEW_IMAGE, later, due, damage)
    run = play(replace(like, grace=30 * HOUR, arrivals=arrivals, duration=DAY + 3 * HOUR))
    assert len(events(run, "RotationCompleted")) == 1
    assert names.WAITING in run.messages("MalformedState")[0]
