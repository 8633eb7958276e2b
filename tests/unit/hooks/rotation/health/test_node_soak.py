"""Tests from when ``drift.soak`` counts on a node, and how few nodes a sync reads to find that out."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

import pytest

from hooks.rotation.checks.may_start.drift_soak import read_soak_starts, rollout_blocker
from hooks.rotation.health.node_soak import healthy_since
from hooks.rotation.health.trial import Hearing
from hooks.rotation.health.versions import version_hashes
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Crash, Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import ReadError, ReadFailure, ReadTimeoutError
from tests.support.rotation.drift_soak import POLICY, POOL, SOAK, drifted, node
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, pod, reader_of
from tests.support.rotation.moved import trial
from tests.support.rotation.observations import observed
from tests.support.rotation.repair_objects import HOUR, NEW, OLD, stillborn, stopped


def since(*pods: Pod, loaded: datetime = NEW.created) -> datetime:
    """Return from when the node ``new`` soaks. The trial has seen db work on an old node."""
    nodes = [Node("old", owner_claim="old")]
    reader = reader_of(
        *pods, wanted={"db": sum(each is not NEIGHBOUR for each in pods)}, nodes=nodes, claims=[OLD]
    )
    record = trial(since=NEW.created, versions=version_hashes([pod("db-0")]))
    return healthy_since(Hearing(reader, POOL, record, Safety(), NOW), NEW, loaded)


def ready(created: datetime, ready_since: datetime, crash: Crash | None = None) -> Pod:
    return pod(
        "db-0", "new", last_crash=crash, created=created, started=created, ready_since=ready_since
    )


RECOVERED = NOW - 3 * HOUR
NEIGHBOUR = pod("web-0", "new", created=NEW.created, started=NEW.created, ready_since=NEW.created)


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
            [stopped("db-0", ready_since=OLD.created), NEIGHBOUR],
            NEW.created,
            id="short before the node",
        ),
        pytest.param(
            [stopped("db-0", problem="InvalidImageName")], NEW.created, id="its own fault"
        ),
        pytest.param(
            [stopped("db-0"), stopped("db-1", node="old"), NEIGHBOUR], NEW.created, id="everywhere"
        ),
        pytest.param([stopped("new-app-0")], NEVER, id="a new app, and nothing else"),
        pytest.param(
            [stopped("db-0"), pod("db-1", "old", ready=False, ready_since=OLD.created), NEIGHBOUR],
            NEW.created,
            id="hung before",
        ),
    ],
)
def test_the_soak_counts_from_the_last_trouble_of_the_node(
    pods: list[Pod], expected: datetime
) -> None:
    assert since(*pods) == expected


def test_the_soak_begins_with_the_first_service() -> None:
    service = ready(NOW - HOUR, NOW - HOUR + MINUTE)
    assert since(service, loaded=NEVER) == NOW - HOUR
    assert since(loaded=NEVER) == NEVER
    assert since(replace(service, controller_kind="Job"), loaded=NEVER) == NEVER
    assert since(pod("metacontroller-0", "new"), loaded=NEVER) == NEVER


def must_wait(
    pods: Sequence[Pod], loaded: datetime | None = NOW - 2 * SOAK, error: ReadError | None = None
) -> bool:
    """Return whether the rollout waits, although nine new nodes are twice as old as the soak."""
    old = [replace(each, drifted_at=NOW - 3 * SOAK) for each in drifted(3)]
    new = [node(f"new-{n}", 2 * SOAK) for n in range(9)]
    record = trial(since=NOW - 3 * SOAK, versions=version_hashes(pods), loaded=loaded)
    obs = observed(NOW, replace(POOL, trial=record), (POLICY,), (*old, *new))
    wanted = Counter(each.controller_name for each in pods)
    starts = read_soak_starts(reader_of(*pods, wanted=wanted, error=error), obs, POLICY)
    return rollout_blocker(obs, SOAK, starts) is not None


def down_on(nodes: int) -> list[Pod]:
    return [stopped(f"app{n}-0", node=f"new-{n}") for n in range(nodes)]


def test_a_node_that_cannot_be_checked_has_not_soaked() -> None:
    leaders = [pod(f"app{n}-1", f"new-{n}", ready_since=LAST_WEEK) for n in range(4)]
    excused = [*(stillborn(f"app{n}-0", node=f"new-{n}") for n in range(4)), *leaders]
    assert not must_wait(excused)
    assert must_wait(excused, error=ReadFailure("refused"))
    with pytest.raises(ReadTimeoutError):
        must_wait(excused, error=ReadTimeoutError("late"))


@pytest.mark.parametrize(("down", "waits"), [(0, False), (3, False), (4, True)])
def test_one_healthy_node_among_the_four_oldest_ends_the_soak(down: int, waits: bool) -> None:
    assert must_wait(down_on(down)) is waits


@pytest.mark.parametrize(("kind", "waits"), [("StatefulSet", True), ("Job", False)])
def test_empty_nodes_soak_by_their_age_only_if_the_old_nodes_run_no_service(
    kind: str, waits: bool
) -> None:
    assert must_wait([pod("app-0", "old-0", controller_kind=kind)], loaded=None) is waits
