"""Tests when the real hook takes the old node out of its load balancers, and how long the delete waits."""

from collections.abc import Callable, Sequence
from datetime import datetime

import pytest

from hooks import names
from hooks.cluster.errors import ClusterError, OutOfTime, Refused, Unavailable
from tests.support.api.live import CLAIM, NODE, Client, Json
from tests.support.journeys.happenings import abort, announced, flap, freeze, preempt, thaw, wait
from tests.support.journeys.mishaps import Run
from tests.support.objects.load_balancers import (
    EXCLUDED,
    exclusion,
    expose,
    is_waiting,
    set_label,
    world,
)
from tests.support.objects.pulls import begin, is_deleted, notes, until
from tests.support.objects.world import node

Change = Callable[[Run], None]
BOTH: dict[str, bool | None] = {"node-old": True, "node-peer": True}


def peer(*, ready: bool = True, **spec: object) -> Change:
    """Return the change that adds a Node which takes no part in the rotation."""

    def change(run: Run) -> None:
        other = node("peer", ready=ready)
        other["spec"] |= spec
        run.cluster.objects[NODE]["node-peer"] = other

    return change


def started(*changes: Change, delay: str = "30s") -> Run:
    run = begin(world(delay))
    for change in (peer(), *changes):
        change(run)
    return run


def seconds_to_delete(run: Run) -> float:
    since = run.clock()
    until(run, is_deleted)
    return (run.clock() - since).total_seconds()


def fail(verb: str, error: ClusterError) -> Change:
    def fault(called: str, _name: str) -> None:
        if called == verb:
            raise error

    def change(run: Run) -> None:
        run.cluster.fault = fault

    return change


def refuse_patches(monkeypatch: pytest.MonkeyPatch, path: str) -> None:
    """Refuse every patch of a Node that touches ``path``, as an admission policy does."""
    patch = Client.patch_node

    def admit(api: Client, name: str, ops: Sequence[Json]) -> Json:
        if any(path in op["path"] for op in ops):
            raise Refused(403, "that label is reserved")
        return patch(api, name, ops)

    monkeypatch.setattr(Client, "patch_node", admit)


def test_without_a_delay_no_service_is_read_and_no_label_is_set() -> None:
    run = started(delay="0s")
    assert seconds_to_delete(run) < 5
    assert exclusion(run.cluster) is None
    assert "list services" not in run.cluster.reads


@pytest.mark.parametrize(
    "changes",
    [
        [expose(BOTH)],
        [expose({"node-old": True, "node-peer": None})],
        [expose(BOTH), peer(unschedulable=True)],
        [expose({"node-old": False})],
        [expose({"node-old": True}, externalTrafficPolicy="Cluster")],
        [expose({}, selector={"app": "elsewhere"})],
        [expose({"node-peer": True})],
        [set_label("true")],
        [expose(BOTH), set_label("false", "node-peer")],
    ],
)
def test_the_delete_waits_if_no_service_needs_the_node(changes: list[Change]) -> None:
    run = started(*changes)
    assert 30 < seconds_to_delete(run) < 36
    assert is_waiting(run.cluster)
    assert notes(run.cluster, names.DEREGISTRATION_SKIPPED) == []


@pytest.mark.parametrize(
    "changes",
    [
        [expose({"node-old": True})],
        [expose({"node-old": True, "node-peer": False})],
        [expose({"node-old": True, "node-gone": True})],
        [expose(BOTH), peer(ready=False)],
        [expose(BOTH), peer(taints=[{"key": names.DISRUPTED_TAINT, "effect": "NoSchedule"}])],
        [expose(BOTH), set_label("", "node-peer")],
        [expose(BOTH), set_label("noderotation", "node-peer")],
    ],
)
def test_the_only_target_of_a_local_service_is_never_taken_out(changes: list[Change]) -> None:
    run = started(*changes)
    assert seconds_to_delete(run) < 5
    assert exclusion(run.cluster) is None
    (note,) = notes(run.cluster, names.DEREGISTRATION_SKIPPED)
    assert "/web (externalTrafficPolicy: Local)" in note


@pytest.mark.parametrize(
    ("annotation", "value", "waits"),
    [
        ("nlb-target-type", "ip", True),
        ("type", "nlb-ip", True),
        ("nlb-target-type", "instance", False),
    ],
)
def test_a_local_service_with_ip_targets_does_not_need_its_node(
    annotation: str, value: str, *, waits: bool
) -> None:
    run = started(expose({"node-old": True}))
    annotations = {f"service.beta.kubernetes.io/aws-load-balancer-{annotation}": value}
    run.cluster.objects["services"]["web"]["metadata"]["annotations"] = annotations
    assert (seconds_to_delete(run) > 30) is waits


@pytest.mark.parametrize("value", ["false", "0"])
@pytest.mark.parametrize("interrupt", [abort, freeze])
def test_a_label_that_excludes_nothing_is_overwritten_and_later_restored(
    value: str, interrupt: Change
) -> None:
    run = started(set_label(value))
    until(run, is_waiting)
    assert exclusion(run.cluster) == f"noderotation-was-{value}"
    interrupt(run)
    until(run, lambda stage: exclusion(stage) == value)
    assert not is_deleted(run.cluster)


def test_the_node_returns_while_another_rotation_has_taken_out_the_other_target() -> None:
    run = started(expose(BOTH))
    until(run, is_waiting)
    set_label("noderotation", "node-peer")(run)
    run.cluster.notes(run.cluster.objects[NODE]["node-peer"])[names.SURGE_FOR] = "peer"
    for _ in range(8):
        run.round()
        assert (exclusion(run.cluster), is_deleted(run.cluster)) == (None, False)
    set_label(None, "node-peer")(run)
    assert seconds_to_delete(run) > 30


@pytest.mark.parametrize(("interrupt", "resume"), [(freeze, thaw), (flap, flap)])
def test_an_interrupted_wait_begins_again_and_uses_no_ready_timeout(
    interrupt: Change, resume: Change
) -> None:
    run = started(set_label("", "node-peer"), set_label("", "node-young"), delay="5m")
    until(run, is_waiting)
    wait(4)(run)
    interrupt(run)
    run.around.ready = False
    run.round()
    assert exclusion(run.cluster) is None
    resume(run)
    assert 300 < seconds_to_delete(run) < 306
    assert [event["reason"] for event in run.cluster.events.values()] == ["DeregistrationStarted"]


def test_a_preempted_placeholder_does_not_restart_the_wait() -> None:
    run = started(delay="90s")
    until(run, is_waiting)
    wait(1)(run)
    preempt(run)
    assert 30 <= seconds_to_delete(run) < 36
    assert [event["reason"] for event in run.cluster.events.values()] == ["DeregistrationStarted"]


def test_the_node_returns_when_a_user_opts_it_out() -> None:
    run = started()
    until(run, is_waiting)
    del run.cluster.notes(run.cluster.objects[NODE]["node-old"])[names.DO_NOT_DISRUPT_OWNED]
    run.round()
    assert exclusion(run.cluster) is None


def test_the_wait_for_another_target_ends_with_the_time_of_the_attempt() -> None:
    run = started(expose(BOTH), set_label("noderotation", "node-peer"))
    run.cluster.notes(run.cluster.objects[NODE]["node-peer"])[names.SURGE_FOR] = "peer"
    assert 210 < seconds_to_delete(run) < 225
    assert exclusion(run.cluster) is None


def test_an_attempt_ends_although_the_label_keeps_being_removed() -> None:
    run = started()
    while not is_deleted(run.cluster):
        set_label(None)(run)
        run.round()
        wait(1)(run)
    assert f"lost the label {EXCLUDED}" in notes(run.cluster, names.DEREGISTRATION_SKIPPED)[0]


@pytest.mark.parametrize("time", ["2026-11-22T20:00:00Z", "2099-01-01T00:00:00Z", "yesterday"])
def test_a_time_that_is_not_of_this_attempt_is_replaced(time: str) -> None:
    run = started(set_label("true"))
    run.cluster.notes(run.cluster.objects[NODE]["node-old"])[names.DEREGISTERED_AT] = time
    assert 30 < seconds_to_delete(run) < 36


@pytest.mark.parametrize(("life", "waits"), [(300, 60), (200, 0)])
def test_the_wait_leaves_time_for_the_drain_before_the_expiry(life: int, waits: int) -> None:
    run = started(delay="1h")
    claim = run.cluster.objects[CLAIM]["old"]
    age = run.clock() - datetime.fromisoformat(claim["metadata"]["creationTimestamp"])
    claim["spec"]["expireAfter"] = f"{age.total_seconds() + life:.0f}s"
    run.cluster.touch(claim)
    assert waits <= seconds_to_delete(run) < waits + 5
    assert "expires too soon" in notes(run.cluster, names.DEREGISTRATION_SKIPPED)[0]


@pytest.mark.parametrize("error", [Refused(403, "is forbidden"), Unavailable("HTTP 500")])
@pytest.mark.parametrize("kind", ["services", "endpointslices"])
def test_a_failed_read_leaves_the_node_in_and_says_what_to_apply(
    kind: str, error: ClusterError
) -> None:
    run = started(expose(BOTH), fail(f"list {kind}", error))
    assert seconds_to_delete(run) < 5
    assert exclusion(run.cluster) is None
    (event,) = run.cluster.events.values()
    assert (event["type"], event["regarding"]["kind"]) == ("Warning", "NodePool")
    assert "manifests/hooks/rbac.yaml" in event["note"]
    assert str(error) in event["note"]


def test_a_failed_read_does_not_shorten_a_wait() -> None:
    run = started()
    until(run, is_waiting)
    fail("list services", Unavailable("HTTP 500"))(run)
    assert seconds_to_delete(run) >= 30


def test_a_sync_that_runs_out_of_time_does_not_skip_the_wait() -> None:
    run = started(fail("list services", OutOfTime("no time is left")))
    for _ in range(4):
        run.round()
    assert run.cluster.writes == []


def test_a_refused_label_rolls_the_rotation_back(monkeypatch: pytest.MonkeyPatch) -> None:
    run = started()
    refuse_patches(monkeypatch, "load-balancers")
    until(run, announced("RotationFailed"))
    assert "that label is reserved" in notes(run.cluster, "WriteRefused")[0]
    assert not is_deleted(run.cluster)


def test_the_node_returns_although_another_label_cannot_be_removed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    run = started()
    until(run, is_waiting)
    refuse_patches(monkeypatch, "labels/noderotation.io")
    abort(run)
    until(run, announced("RotationFailed"))
    assert exclusion(run.cluster) is None
