"""Tests from when ``drift.soak`` counts on a node, and how few nodes a sync reads to find that out."""

from datetime import datetime

import pytest

from hooks.rotation.checks.may_start.drift_soak import read_soak_starts, rollout_blocker
from hooks.rotation.health.node_soak import healthy_since
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Crash, Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import ReadError, ReadTimeoutError
from tests.support.rotation.drift_soak import POLICY, POOL, SOAK, drifted, node
from tests.support.rotation.health_objects import MINUTE, NOW, pod, reader_of
from tests.support.rotation.observations import observed
from tests.support.rotation.repair_objects import HOUR, NEW, OLD, stopped


def since(*pods: Pod, error: ReadError | None = None) -> datetime:
    nodes = [Node("old", owner_claim="old")]
    reader = reader_of(*pods, wanted={"db": len(pods)}, nodes=nodes, claims=[OLD], error=error)
    return healthy_since(reader, NEW, Safety(), NOW)


def ready(created: datetime, ready_since: datetime, crash: Crash | None = None) -> Pod:
    return pod(
        "db-0", "new", last_crash=crash, created=created, started=created, ready_since=ready_since
    )


RECOVERED = NOW - 3 * HOUR


@pytest.mark.parametrize(
    ("pods", "expected"),
    [
        pytest.param([], NEW.created, id="empty"),
        pytest.param([ready(NOW - HOUR, NOW - HOUR + MINUTE)], NEW.created, id="a release"),
        pytest.param([ready(NEW.created, RECOVERED)], RECOVERED, id="recovered"),
        pytest.param(
            [ready(NEW.created, RECOVERED, Crash("", 9, MINUTE, RECOVERED))],
            RECOVERED,
            id="after a crash loop",
        ),
        pytest.param(
            [ready(NEW.created, RECOVERED, Crash("", 2, 24 * HOUR, RECOVERED))],
            NEW.created,
            id="a daily crash",
        ),
        pytest.param([stopped("db-0")], NEVER, id="down"),
        pytest.param([stopped("db-0", controller_kind="Job")], NEW.created, id="a Job"),
        pytest.param(
            [stopped("db-0", ready_since=OLD.created)], NEW.created, id="short before the node"
        ),
        pytest.param(
            [stopped("db-0", problem="InvalidImageName")], NEW.created, id="its own fault"
        ),
        pytest.param([stopped("db-0"), stopped("db-1", node="old")], NEW.created, id="everywhere"),
        pytest.param(
            [stopped("db-0"), pod("db-1", "old", ready=False, ready_since=OLD.created)],
            NEW.created,
            id="hung before",
        ),
    ],
)
def test_the_soak_counts_from_the_last_trouble_of_the_node(
    pods: list[Pod], expected: datetime
) -> None:
    assert since(*pods) == expected


def test_a_node_that_cannot_be_checked_has_not_soaked() -> None:
    assert since(stopped("db-0"), error=ReadError("refused")) == NEVER
    with pytest.raises(ReadTimeoutError):
        since(stopped("db-0"), error=ReadTimeoutError("late"))


@pytest.mark.parametrize(("down", "waits"), [(0, False), (3, False), (4, True)])
def test_one_healthy_node_among_the_four_oldest_ends_the_soak(down: int, waits: bool) -> None:
    new = [node(f"new-{n}", 2 * SOAK) for n in range(9)]
    pods = [stopped(f"app{n}-0", node=f"new-{n}") for n in range(down)]
    obs = observed(NOW, POOL, (POLICY,), (*drifted(3), *new))
    starts = read_soak_starts(reader_of(*pods), obs, POLICY)
    assert (rollout_blocker(obs, SOAK, starts) is not None) is waits
