"""A workload that is down on a faulty node needs a person."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks.rotation.context import View
from hooks.rotation.model.decision import Trouble, Urgency
from hooks.rotation.model.healing import Eviction, Healing, KeptPod
from hooks.rotation.model.moves import Returns
from hooks.rotation.model.present import Action
from hooks.rotation.model.records import Broken, Unrecovered, Workload
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.reports.failed_workloads import find_troubles
from hooks.rotation.reports.gauges import is_halt_urgent
from hooks.rotation.reports.present.report import present_of
from hooks.rotation.state.records import to_annotation
from tests.support.forecast.dumps import (
    NOW,
    Object,
    at,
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
FAULTY = node("a", "200h")
DUE = Eviction("a", Workload("shop", "Deployment", "web"), NOW)
HALTED = ours(verification_failed=to_annotation(Halt(1, NOW, Trial(NOW, nodes=("a",)))))
KEEPING = ours(
    repair=to_annotation(Healing(kept=(KeptPod(DUE, "shop/web-a", "a webhook denies it"),)))
)


def dead_pod(on: str = "a", since: str = "1h") -> Object:
    found = web(ready=False)
    found["spec"]["nodeName"] = on
    found["metadata"]["creationTimestamp"] = at(since)
    found["status"]["startTime"] = at(since)
    found["status"]["conditions"][0]["lastTransitionTime"] = at(since)
    return found


def troubles(marks: dict[str, str], *objects: Object) -> list[Trouble]:
    world = (policy(), pool(marks=marks), deployment("web"), *objects)
    found = find_troubles(View(*observe("4h", *world)))
    # Only the identity of a workload matters here.
    return [e._replace(workload=WEB) for e in found if e.workload and e.workload.name == "web"]


@pytest.mark.parametrize("rotation", [{}, ours(active_rotation="a")], ids=["idle", "rotating"])
@pytest.mark.parametrize("marks", [HALTED, KEEPING], ids=["a halt", "a kept Pod"])
def test_a_workload_that_is_down_on_a_faulty_node_needs_a_person_until_it_is_up(
    marks: dict[str, str], rotation: dict[str, str]
) -> None:
    assert troubles(marks | rotation, FAULTY, dead_pod()) == DOWN
    assert troubles(marks | rotation, FAULTY, web(ready=True)) == []


@pytest.mark.parametrize("marks", [{}, HALTED, KEEPING], ids=["nothing", "a halt", "a kept Pod"])
def test_a_workload_that_is_down_on_another_node_is_no_part_of_the_incident(
    marks: dict[str, str],
) -> None:
    assert troubles(marks, FAULTY, node("other", "300h"), dead_pod("other")) == []


def test_a_broken_workload_that_is_down_on_another_node_has_a_page_of_its_own() -> None:
    record = ours(unrecovered=to_annotation(Unrecovered((Broken(WEB, "old", NOW),))))
    found = troubles(HALTED | record, FAULTY, node("new", "300h"), dead_pod("new"))
    assert found == [Trouble("", WEB, Urgency.WORKLOAD_DOWN)]


def test_a_workload_that_a_superseded_return_has_left_down_stays_in_the_incident() -> None:
    entry = replace(went_back(replace(OWN_FAULT, is_outage=True)), superseded=True)
    returns = to_annotation(Returns((entry,)))
    assert troubles(ours(returns=returns), node("new", "300h"), dead_pod("new")) == DOWN


@pytest.mark.parametrize(("image", "is_urgent"), [("ami-bad", True), ("ami-newer", False)])
def test_a_halt_is_urgent_until_a_node_shows_another_image(image: str, *, is_urgent: bool) -> None:
    newest = node("new", "335h")
    status = newest["items"][0]["status"]
    status["imageID"] = image
    status["conditions"].append({"type": "Registered", "status": "True"})
    halt = replace(HALT, trial=replace(HALT.trial, since=NOW - timedelta(days=1)))
    halted = pool(marks=ours(verification_failed=to_annotation(halt)))
    assert is_halt_urgent(View(*observe("4h", policy(), halted, newest))) is is_urgent
    assert not is_halt_urgent(View(*observe("4h", policy(), pool(), newest)))


def test_the_page_for_kept_pods_says_to_delete_those_of_one_namespace() -> None:
    kept = tuple(
        KeptPod(DUE, key, "a webhook denies it") for key in ("shop/a", "shop/b", "shop2/c")
    )
    keeping = pool(marks=ours(repair=to_annotation(Healing(kept=kept))))
    world = (policy(), keeping, FAULTY, deployment("web"), dead_pod())
    step = present_of(View(*observe("4h", *world)), [WEB]).step
    assert (step.action, step.command) == (Action.DELETE_POD, "kubectl delete pod -n shop a b")
