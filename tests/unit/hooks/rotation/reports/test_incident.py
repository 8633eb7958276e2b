"""A workload that is down on a faulty node needs a person, unless a repair is about to bring it back."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks.rotation.context import View
from hooks.rotation.model.decision import Trouble, Urgency
from hooks.rotation.model.moves import Returns
from hooks.rotation.model.present import Action
from hooks.rotation.model.records import Broken, Unrecovered
from hooks.rotation.model.urgent import Repairs
from hooks.rotation.reports.failed_workloads import find_troubles
from hooks.rotation.reports.incident import is_halt_urgent
from hooks.rotation.reports.present.report import present_of
from hooks.rotation.state.records import to_annotation
from tests.support.forecast.dumps import (
    NOW,
    Object,
    at,
    budget,
    deployment,
    node,
    ours,
    policy,
    pool,
)
from tests.support.rotation.early_rotations import observe
from tests.support.rotation.failed_workloads import OWN_FAULT, WEB, web, went_back
from tests.support.servers.halts import HALT

DOWN = [Trouble("", WEB, Urgency.WORKLOAD_DOWN, in_incident=True)]
FIRST = node("first", "200h")
QUEUED = node("a", "200h")


def dead_pod(on: str = "a", since: str = "1h") -> Object:
    found = web(ready=False)
    found["spec"]["nodeName"] = on
    found["metadata"]["creationTimestamp"] = at(since)
    found["status"]["startTime"] = at(since)
    found["status"]["conditions"][0]["lastTransitionTime"] = at(since)
    return found


def troubles(*objects: Object, urgent: str = "first a", **marks: str) -> list[Trouble]:
    """Return the troubles while the nodes ``first`` and ``a`` are broken."""
    claims = frozenset(urgent.split())
    repairs = Repairs(NOW, NOW + timedelta(hours=12), claims, frozenset({"first", "a"}))
    annotations = ours(repair=to_annotation(repairs), **marks)
    world = (policy(), pool(marks=annotations), deployment("web"), *objects)
    found = find_troubles(View(*observe("4h", *world)))
    # Only the identity of a workload matters here.
    return [e._replace(workload=WEB) for e in found if e.workload and e.workload.name == "web"]


def test_a_request_alone_is_no_repair() -> None:
    assert troubles(FIRST, QUEUED, dead_pod()) == DOWN


@pytest.mark.parametrize("rotating", ["first", "a"])
def test_a_workload_whose_node_is_rotating_or_queued_needs_nobody(rotating: str) -> None:
    assert troubles(FIRST, QUEUED, dead_pod(), active_rotation=rotating) == []


def test_the_repair_of_another_node_does_not_help_one_that_waits_for_a_window() -> None:
    assert troubles(FIRST, QUEUED, dead_pod(), urgent="first", active_rotation="first") == DOWN


def test_a_retry_does_not_resolve_the_page() -> None:
    retried = node("a", "200h", marks=ours(retry_count="1"))
    assert troubles(FIRST, retried, dead_pod(), active_rotation="a") == DOWN


@pytest.mark.parametrize(("deleted", "expected"), [("3h", []), ("2h59m", DOWN)])
def test_a_drain_counts_as_a_repair_for_an_hour(deleted: str, expected: list[Trouble]) -> None:
    drained = node("a", "200h", deleted=deleted)
    assert troubles(FIRST, drained, dead_pod(), active_rotation="a") == expected


@pytest.mark.parametrize(("grace", "expected"), [("1h", []), ("2h", DOWN), (None, DOWN)])
def test_a_pdb_that_keeps_a_dead_pod_for_over_an_hour_needs_a_person(
    grace: str | None, expected: list[Trouble]
) -> None:
    closed = budget("web") | {"status": {"disruptionsAllowed": 0, "desiredHealthy": 1}}
    world = (FIRST, node("a", "200h", grace=grace), dead_pod(), closed)
    assert troubles(*world, active_rotation="a") == expected


@pytest.mark.parametrize(("since", "urgency"), [("3h59m", "None"), ("1h", "WorkloadDown")])
def test_a_repair_excuses_a_pod_on_another_node_only_while_it_starts(
    since: str, urgency: str
) -> None:
    record = to_annotation(Unrecovered((Broken(WEB, "old", NOW),)))
    world = (FIRST, QUEUED, node("new", "300h"), dead_pod("new", since))
    found = troubles(*world, active_rotation="first", unrecovered=record)
    assert found == [Trouble("", WEB, Urgency(urgency))]


def test_a_workload_that_a_superseded_return_has_left_down_stays_in_the_incident() -> None:
    entry = replace(went_back(replace(OWN_FAULT, is_outage=True)), superseded=True)
    returns = to_annotation(Returns((entry,)))
    assert troubles(node("new", "300h"), dead_pod("new"), returns=returns) == DOWN


@pytest.mark.parametrize(("image", "is_urgent"), [("ami-bad", True), ("ami-newer", False)])
def test_a_halt_is_urgent_until_a_node_shows_another_image(image: str, *, is_urgent: bool) -> None:
    newest = node("new", "335h")
    status = newest["items"][0]["status"]
    status["imageID"] = image
    status["conditions"].append({"type": "Registered", "status": "True"})
    halt = replace(HALT, move=replace(HALT.move, started=NOW - timedelta(days=1)))
    halted = pool(marks=ours(verification_failed=to_annotation(halt)))
    assert is_halt_urgent(View(*observe("4h", policy(), halted, newest))) is is_urgent
    assert not is_halt_urgent(View(*observe("4h", policy(), pool(), newest)))


@pytest.mark.parametrize("grace", ["1h", None])
def test_the_page_for_a_blocked_drain_says_to_delete_the_dead_pod(grace: str | None) -> None:
    repairs = Repairs(NOW, NOW + timedelta(hours=12), frozenset("a"), frozenset("a"))
    repairing = pool(marks=ours(repair=to_annotation(repairs), active_rotation="a"))
    closed = budget("web") | {"status": {"disruptionsAllowed": 0, "desiredHealthy": 1}}
    drained = node("a", "200h", grace=grace, deleted="3h50m")
    world = (policy(), repairing, FIRST, drained, deployment("web"), dead_pod(), closed)
    assert present_of(View(*observe("4h", *world)), [WEB]).step.action is Action.DELETE_POD
