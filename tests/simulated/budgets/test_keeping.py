"""The hook server keeps the disruption budgets, on the embedded cluster with Karpenter and Metacontroller."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest
import yaml

from hooks import names
from hooks.cluster import transport
from hooks.protocol.karpenter import parse_nodeclaim
from hooks.rotation.state.records import to_annotation
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.in_process import response_of
from tests.support.scenarios.managed_budgets import (
    DAY,
    DEFAULT,
    EVENING,
    HOUR,
    OWN,
    STOP_ALL,
    Managed,
    refusal,
    rotate_now,
)
from tests.support.scenarios.policies import ALWAYS_OPEN, policy, stamp
from tests.support.servers.halts import HALT

pytestmark = pytest.mark.long

NO_PERMISSION = refusal(403, 'User "hooks" cannot patch resource "nodepools" in API group')
DENIED = refusal(400, 'admission webhook "freeze.example.com" denied the request: change freeze')
WEBHOOK_DOWN = refusal(
    500, 'Internal error occurred: failed calling webhook "x": connection refused'
)


def test_a_nodepool_that_is_created_later_is_protected_at_once(stage: Managed) -> None:
    stage.govern()
    stage.add_pool()
    original = stage.claims()
    stage.drift()
    stage.pause(600)
    assert stage.claims() == original
    assert stage.unprotected() is None
    assert "not protected" not in stage.status().output
    assert not stage.blocks("Empty")
    assert not stage.blocks("Underutilized")


def test_without_the_field_everything_says_that_it_is_not_protected(stage: Managed) -> None:
    stage.govern(manageBudgets=False)
    stage.add_pool()
    assert (stage.patches, stage.budgets()) == ([], [DEFAULT])
    assert (stage.unprotected() or {})["reason"] == "BudgetsNotManaged"
    assert 'noderotation_unprotected{nodepool="pa"} 1.0' in stage.replicas[0].scrape()
    status = stage.status().output
    assert status.startswith("NodePool pa is not protected.")
    lines = [
        line.removeprefix("    - ") for line in status.splitlines() if line.startswith("    - ")
    ]
    stage.set_budgets(DEFAULT, *map(yaml.safe_load, lines))
    assert stage.unprotected() is None
    assert 'noderotation_unprotected{nodepool="pa"} 0.0' in stage.replicas[0].scrape()


def test_a_window_without_a_rotation_pauses_nothing(stage: Managed) -> None:
    stage.add_pool(budgets=[OWN])
    stage.govern(maintenanceWindows=[EVENING | {"start": "02:00", "end": "03:00"}])
    stage.pause(600)
    assert not stage.blocks("Underutilized")
    assert (stage.budgets()[0], len(stage.budgets())) == (OWN, 2)


def test_a_temporary_budget_of_the_user_does_not_stand_in(stage: Managed) -> None:
    stage.add_pool(budgets=[STOP_ALL, OWN])
    stage.govern()
    stage.uninstall()
    stage.set_budgets(*stage.budgets()[1:])
    assert stage.blocks("Drifted")


@pytest.mark.parametrize("how", ["deleted", "turned off", "deselected"])
def test_the_nodepool_is_given_back_as_it_was(stage: Managed, how: str) -> None:
    # This is the pause that `check` prints.
    copy = {
        "nodes": "0",
        "reasons": ["Underutilized"],
        "schedule": "0 20 * * *",
        "duration": "4h15m",
    }
    stage.add_pool(budgets=[OWN, copy])
    stage.govern()
    assert len(stage.budgets()) == 3
    if how == "deleted":
        stage.api.delete("RotationPolicy", "nightly")
    elif how == "turned off":
        stage.govern(manageBudgets=False)
    else:
        stage.govern(nodePoolSelector={"matchLabels": {"other": "pools"}})
    stage.pause(1)
    if how != "turned off":
        assert stage.blocks("Drifted")
        stage.skip(7 * DAY + 2 * HOUR)
    assert stage.budgets() == [OWN, copy]
    assert names.MANAGED_BUDGETS not in stage.marks()


def test_a_dry_run_writes_nothing(stage: Managed) -> None:
    stage.add_pool()
    stage.govern(dryRun=True)
    stage.mark(names.FREEZE, stamp(stage.now() + HOUR))
    assert stage.patches == []
    assert (stage.unprotected() or {})["reason"] == "DryRun"
    assert 'noderotation_unprotected{nodepool="pa"} 0.0' in stage.replicas[0].scrape()


def test_without_rotate_drifted_the_drift_stays_with_karpenter(stage: Managed) -> None:
    stage.add_pool()
    stage.govern(rotateDrifted=False)
    assert (stage.blocks("Drifted"), len(stage.budgets()), stage.unprotected()) == (False, 1, None)


def test_an_invalid_policy_does_not_unblock_the_drift_at_once(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    stage.govern(maintenanceWindows=[EVENING | {"timezone": "Europe/Berlinn"}])
    stage.skip(2 * DAY)
    assert stage.blocks("Drifted")
    assert not stage.blocks("Drifted", stage.now() + 6 * DAY)


def test_a_nodepool_that_cannot_be_rotated_keeps_karpenters_drift(stage: Managed) -> None:
    stage.add_pool()
    stage.limit("0")
    stage.govern(strategy="Surge")
    assert not stage.blocks("Drifted")
    assert (stage.unprotected() or {})["reason"] == "CannotRotate"
    text = " ".join(stage.command("check", "--all").output.split())
    assert "correct the NodePool or RotationPolicy nightly" in text
    assert "Run `noderotation check`" not in text


def test_a_settled_nodepool_is_patched_once_a_day_and_never_left_open(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    stage.patches.clear()
    for _ in range(20):
        stage.skip(6 * HOUR)
        # Karpenter's clock may be behind ours.
        assert stage.blocks("Drifted", stage.now() - timedelta(minutes=4))
        assert stage.blocks("Drifted", stage.now() + 5 * DAY + 20 * HOUR)
        assert not stage.blocks("Drifted", stage.now() + 7 * DAY + timedelta(minutes=1))
    assert 4 <= len(stage.patches) <= 5


def test_a_settled_cluster_costs_one_small_write_a_minute(stage: Managed) -> None:
    for name in ("pa", "pb", "pc"):
        stage.add_pool(name)
    stage.govern()
    stage.pause(120)
    stage.calls.clear()
    stage.pause(600)
    assert stage.calls == ["PATCH alpha1/rotationpolicies/nightly/status"] * 10


def test_karpenter_patches_the_nodes_again_within_a_week_of_an_uninstall(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    original = stage.claims()
    stage.uninstall()
    stage.drift()
    stage.skip(6 * DAY + 23 * HOUR)
    assert stage.claims() == original
    stage.skip(2 * HOUR)
    assert stage.claims().isdisjoint(original)


@pytest.mark.parametrize("length", [2 * HOUR, 10 * DAY])
def test_a_pause_holds_back_consolidation_until_it_ends(stage: Managed, length: timedelta) -> None:
    stage.add_pool()
    stage.add_pool("pb")
    stage.govern()
    settled = len(stage.budgets())
    stage.mark(names.FREEZE, stamp(stage.now() + length))
    assert stage.blocks("Underutilized")
    assert not stage.blocks("Underutilized", name="pb")
    assert not stage.blocks("Underutilized", stage.now() + length + timedelta(minutes=2))
    stage.skip(length - timedelta(minutes=5))
    assert stage.blocks("Underutilized")
    stage.pause(360)
    assert len(stage.budgets()) == settled


def test_a_halt_holds_back_consolidation_until_it_ends(stage: Managed) -> None:
    stage.add_pool()
    stage.add_pool("pb")
    stage.govern()
    claim = next(each for each in stage.api.find("NodeClaim") if name_of(each).startswith("pa"))
    trial = replace(HALT.trial, new=parse_nodeclaim(claim).revision)
    # No window may test a failure under load.
    halt = replace(HALT, at=stage.now(), trial=trial, worked_for=3600)
    stage.mark(names.VERIFICATION_FAILED, to_annotation(halt))
    stage.skip(10 * DAY)
    assert stage.blocks("Underutilized")
    assert not stage.blocks("Underutilized", name="pb")
    stage.mark(names.VERIFICATION_FAILED, None)
    assert not stage.blocks("Underutilized")


def test_cancelling_a_pause_lets_karpenter_consolidate(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    stage.mark(names.FREEZE, "next week")
    assert stage.blocks("Underutilized")
    stage.mark(names.FREEZE, None)
    assert not stage.blocks("Underutilized")


def test_an_urgent_rotation_pauses_consolidation_everywhere_until_it_is_verified(
    stage: Managed,
) -> None:
    stage.add_pool()
    stage.add_pool("pb")
    stage.govern(safety={"canarySoak": "5m"})
    original = stage.claims()
    stage.drift()
    rotate_now(stage)

    def is_over() -> bool:
        busy = stage.marks().keys() & {names.ROTATE_NOW, names.ACTIVE_ROTATION, names.VERIFYING}
        if busy or len(stage.claims()) > 1:
            assert stage.blocks("Underutilized")
            assert stage.blocks("Underutilized", name="pb")
        return not busy

    stage.wait_until("the rotation is verified", is_over, 1800)
    assert stage.claims().isdisjoint(original)
    stage.pause(61)
    assert stage.blocks("Underutilized", name="pb")
    stage.skip(HOUR)
    assert not stage.blocks("Underutilized")
    assert not stage.blocks("Underutilized", name="pb")
    assert len(stage.patches) == 6


def test_a_shared_pause_that_is_lost_is_back_before_the_successor_joins(stage: Managed) -> None:
    stage.add_pool()
    stage.add_pool("pb")
    stage.govern(maintenanceWindows=[EVENING | {"start": "02:00", "end": "03:00"}])
    budgets, record = stage.budgets("pb"), stage.marks("pb")[names.MANAGED_BUDGETS]
    stage.drift()
    stage.wait_until("a rotation starts", lambda: names.ACTIVE_ROTATION in stage.marks(), 1800)
    stage.pause(1)
    assert stage.blocks("Underutilized", name="pb")
    # A delayed sync of the other NodePool writes this if it has listed the NodePools before the start.
    late_patch = {
        "metadata": {"annotations": {names.MANAGED_BUDGETS: record}},
        "spec": {"disruption": {"budgets": budgets}},
    }
    stage.api.patch("NodePool", "pb", late_patch)
    assert not stage.blocks("Underutilized", name="pb")
    stage.wait_until("the successor joins", lambda: len(stage.api.find("Node")) > 2, 1800)
    assert stage.blocks("Underutilized", name="pb")


def test_a_rotation_in_its_window_pauses_consolidation_until_an_hour_after_it(
    stage: Managed,
) -> None:
    stage.add_pool()
    stage.govern(maintenanceWindows=[EVENING | {"start": "02:00", "end": "03:00"}])
    original = stage.claims()
    stage.drift()
    stage.pause(900)
    assert stage.claims().isdisjoint(original)
    stage.skip(timedelta(minutes=40))
    assert stage.blocks("Underutilized")
    stage.pause(900)
    assert not stage.blocks("Underutilized")
    assert len(stage.patches) == 3


def test_windows_that_never_close_pause_consolidation_only_for_rotations(stage: Managed) -> None:
    stage.add_pool()
    stage.govern(maintenanceWindows=[ALWAYS_OPEN])
    assert (stage.blocks("Underutilized"), stage.unprotected()) == (False, None)
    stage.drift()
    stage.wait_until("a successor exists", lambda: len(stage.claims()) == 2)
    assert stage.blocks("Underutilized")


@pytest.mark.parametrize(
    ("response", "advice"),
    [
        (NO_PERMISSION, "manageBudgets.enabled=true"),
        (DENIED, "change freeze"),
        (WEBHOOK_DOWN, "failed calling webhook"),
    ],
    ids=["rbac", "denied", "webhook down"],
)
def test_a_refused_patch_is_reported_and_rotations_continue(
    stage: Managed, response: transport.Response, advice: str
) -> None:
    stage.on_patch = lambda _: response
    stage.add_pool()
    stage.govern()
    condition = stage.unprotected() or {}
    assert (condition["reason"], advice in condition["message"]) == ("PatchRefused", True)
    assert advice in " ".join(stage.status().output.split())
    original = stage.claims()
    rotate_now(stage)
    stage.pause(600)
    assert stage.claims().isdisjoint(original)
    stage.on_patch = lambda _: None
    stage.pause(61)
    assert (stage.blocks("Drifted"), stage.unprotected()) == (True, None)
    assert names.BUDGETS_REFUSED not in stage.marks()


def test_a_block_that_cannot_be_renewed_is_reported_before_it_runs_out(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    stage.on_patch = lambda _: NO_PERMISSION
    stage.skip(DAY + 3 * HOUR)
    assert stage.blocks("Drifted")
    assert (stage.unprotected() or {})["reason"] == "PatchRefused"


def test_a_webhook_that_undoes_the_patch_stops_no_rotation(stage: Managed) -> None:
    def undo(request: transport.Request) -> transport.Response:
        return response_of(stage.cluster.api_server(), replace(request, payload=b"[]"))

    stage.on_patch = undo
    stage.add_pool()
    stage.govern()
    original = stage.claims()
    rotate_now(stage)
    stage.pause(600)
    assert stage.claims().isdisjoint(original)
    assert "mutating webhook" in (stage.unprotected() or {})["message"]


def test_a_lost_answer_adds_no_entry_twice(stage: Managed) -> None:
    def lose(request: transport.Request) -> transport.Response:
        stage.on_patch = lambda _: None
        response_of(stage.cluster.api_server(), request)
        return refusal(504, "timeout")

    stage.on_patch = lose
    stage.add_pool()
    stage.govern()
    stage.pause(61)
    assert (len(stage.budgets()), stage.unprotected()) == (2, None)
    assert names.BUDGETS_REFUSED not in stage.marks()


def test_an_edit_between_the_read_and_the_patch_is_kept(stage: Managed) -> None:
    def race(_: transport.Request) -> None:
        stage.on_patch = lambda _: None
        stage.api.patch("NodePool", "pa", {"spec": {"disruption": {"budgets": [OWN]}}})

    stage.add_pool()
    stage.on_patch = race
    stage.govern()
    assert (stage.budgets()[0], len(stage.budgets())) == (OWN, 2)


@pytest.mark.parametrize(("count", "blocks_drift"), [(50, False), (49, True)])
def test_no_room_is_reported(stage: Managed, count: int, blocks_drift: bool) -> None:
    stage.add_pool(budgets=[{"nodes": str(n + 1)} for n in range(count)])
    stage.govern()
    assert (len(stage.budgets()), stage.blocks("Drifted")) == (50, blocks_drift)
    assert (stage.unprotected() or {})["reason"] == "TooManyBudgets"


@pytest.mark.parametrize(
    "damaged",
    [
        "{",
        "",
        '{"entries":[{"nodes":"20%"}]}',
        '{"entries":[{"purpose":"windows","schedule":"0 9 * * *","duration":"8h"}]}',
    ],
)
def test_a_damaged_annotation_removes_nothing(stage: Managed, damaged: str) -> None:
    by_day = {"nodes": "0", "reasons": ["Underutilized"], "schedule": "0 9 * * *", "duration": "8h"}
    stage.add_pool(budgets=[OWN, by_day])
    stage.govern()
    before = stage.budgets()
    stage.pause(120)
    stage.mark(names.MANAGED_BUDGETS, damaged)
    assert stage.budgets()[:3] == before
    assert stage.unprotected() is None
    stage.govern(manageBudgets=False)
    assert stage.budgets() == before


def test_entries_that_are_removed_come_back(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    for _ in range(8):
        stage.set_budgets(OWN)
        assert (stage.blocks("Drifted"), stage.unprotected()) == (True, None)


def test_budgets_that_a_manifest_lists_are_left_alone(stage: Managed) -> None:
    stage.add_pool(budgets=[OWN])
    stage.mark(names.LAST_APPLIED, json.dumps({"spec": {"disruption": {"budgets": [OWN]}}}))
    stage.govern()
    assert (stage.patches, (stage.unprotected() or {})["reason"]) == ([], "BudgetsInManifest")
    stage.mark(names.LAST_APPLIED, json.dumps({"spec": {"disruption": {}}}))
    assert (stage.blocks("Drifted"), stage.unprotected()) == (True, None)


@pytest.mark.parametrize("is_managed", [True, False])
def test_a_forged_request_changes_no_budget(
    stage: Managed, monkeypatch: pytest.MonkeyPatch, is_managed: bool
) -> None:
    requests = []

    def record(path: str, body: bytes) -> Reply:
        if path == names.SYNC_NODEPOOL:
            requests.append(json.loads(body))
        return Managed.call_hook(stage, path, body)

    monkeypatch.setattr(stage, "call_hook", record)
    stage.add_pool()
    stage.govern(manageBudgets=is_managed)
    stage.patches.clear()
    flipped, frozen = (json.loads(json.dumps(requests[-1])) for _ in range(2))
    for each in flipped["related"][names.ROTATIONPOLICY_GROUP].values():
        each["spec"]["manageBudgets"] = not is_managed
    frozen["object"]["metadata"]["annotations"][names.FREEZE] = stamp(stage.now() + DAY)
    for forged in (flipped, frozen):
        reply = stage.replicas[1].post(names.SYNC_NODEPOOL, json.dumps(forged).encode())
        assert reply.status == 200
    assert stage.patches == []


@pytest.mark.parametrize("fault", ["conflict", "invalid"])
def test_a_nodepool_without_a_valid_policy_is_not_protected(stage: Managed, fault: str) -> None:
    stage.add_pool()
    stage.govern()
    if fault == "conflict":
        stage.api.apply_objects(policy("rival", nodePoolSelector={}))
        stage.add_pool("pb")
    else:
        stage.govern(maintenanceWindows=[EVENING | {"timezone": "Europe/Berlinn"}])
    assert (stage.unprotected() or {})["reason"] == "NoValidPolicy"
    assert 'noderotation_unprotected{nodepool="pa"} 1.0' in stage.replicas[0].scrape()
    status = " ".join(stage.status().output.split())
    assert (
        "NodePool pa is not protected. Karpenter can replace Drifted nodes at any hour from 2026-12-07"
        in status
    )
    assert ("NodePool pb is not protected" in status) == (fault == "conflict")


def test_a_refused_pause_is_named(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    stage.on_patch = lambda _: DENIED
    stage.mark(names.FREEZE, stamp(stage.now() + HOUR))
    assert "consolidate nodes" in (stage.unprotected() or {})["message"]


def test_a_dry_run_still_removes_what_an_active_policy_has_added(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    stage.govern(dryRun=True)
    assert stage.blocks("Drifted")
    stage.govern(dryRun=True, manageBudgets=False)
    assert (stage.budgets(), names.MANAGED_BUDGETS in stage.marks()) == ([DEFAULT], False)
