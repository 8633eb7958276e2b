"""Ordinary commits and tools do not end the protection, on the embedded cluster."""

import json
from copy import deepcopy
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import override

import pytest

from hooks import names
from hooks.cluster import transport
from hooks.protocol.karpenter import parse_nodeclaim
from hooks.rotation.state.records import to_annotation
from hooks.sync.reverts import MAX_REPEATS, RETRY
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
from tests.support.scenarios.manifests import lodgers
from tests.support.scenarios.ownership import EVERYTHING, owned
from tests.support.scenarios.policies import ALWAYS_OPEN, policy, stamp
from tests.support.scenarios.stage import Object, Ran
from tests.support.servers.halts import HALT

pytestmark = pytest.mark.long

TYPO: Object = {"matchLabels": {"tema": "platform"}}
BLOCK: Object = {"nodes": "0", "reasons": ["Drifted"]}
ENDS = "Karpenter can replace Drifted nodes at any hour from 2026-12-07T02:01:00Z on."
NOT_RUNNING = "noderotation is not running"


def said(ran: Ran) -> str:
    return " ".join(ran.output.split())


def warnings(stage: Managed) -> list[str]:
    events = (each for each in stage.api.find("Event") if each["type"] == "Warning")
    return [
        str(e.get("note") or e["message"]) for e in events if e["reason"] == "DriftOutsideWindows"
    ]


@pytest.fixture
def governed(stage: Managed) -> Managed:
    stage.add_pool()
    stage.govern()
    return stage


def send_back(stage: Managed) -> None:
    """Do what Terraform's kubernetes_manifest does for an edit of the limits."""
    edit = {"metadata": owned("Terraform", EVERYTHING), "spec": {"limits": {"cpu": "999"}}}
    stage.api.patch("NodePool", "pa", edit)
    assert stage.api.get("NodePool", "pa")["metadata"]["managedFields"]
    stage.pause(1)


@pytest.mark.parametrize("is_before_install", [False, True])
def test_budgets_that_a_tool_only_sends_back_are_renewed_and_swept(
    stage: Managed, is_before_install: bool
) -> None:
    stage.add_pool()
    if not is_before_install:
        stage.govern()
    send_back(stage)
    stage.govern()
    stage.skip(2 * DAY)
    assert (stage.blocks("Drifted", stage.now() + 5.5 * DAY), stage.unprotected()) == (True, None)
    assert "not protected" not in said(stage.status())
    assert "m0s" not in stage.command_at_once("suggest", f"--at={stamp(stage.now())}").output
    stage.uninstall()
    assert stage.command("sweep", "--unblock-drift").status == 0
    assert (stage.budgets(), names.MANAGED_BUDGETS in stage.marks()) == ([DEFAULT], False)


@pytest.mark.parametrize("mistake", ["typo", "pruned"])
def test_the_block_of_a_nodepool_without_a_policy_runs_out(governed: Managed, mistake: str) -> None:
    stage = governed
    original = stage.claims()
    stage.mark(names.FREEZE, stamp(stage.now() + 5 * HOUR))
    stage.drift()
    if mistake == "typo":
        stage.govern(nodePoolSelector=TYPO)
    else:
        stage.api.delete("RotationPolicy", "nightly")
    stage.pause(120)
    assert (stage.claims(), stage.blocks("Underutilized")) == (original, True)
    for status in (said(stage.status()), said(stage.status("pa"))):
        assert ENDS in status
        assert "To end the block now" in status
        assert ("No NodePool is selected by RotationPolicy nightly" in status) == (
            mistake == "typo"
        )
    assert ENDS in warnings(stage)[0]
    assert 'noderotation_unprotected{nodepool="pa"} 1.0' in stage.replicas[0].scrape()
    if mistake == "typo":
        assert ENDS in (stage.unprotected() or {})["message"]
    plan = json.loads(stage.command_at_once("plan", "-ojson", f"--at={stamp(stage.now())}").output)
    assert "2026-12-07T02:0" in json.dumps(plan["karpenterAlone"])
    stage.skip(6 * DAY + 20 * HOUR)
    assert stage.claims() == original
    stage.skip(6 * HOUR)
    assert stage.claims().isdisjoint(original)
    assert (stage.budgets(), names.MANAGED_BUDGETS in stage.marks()) == ([DEFAULT], False)
    assert "not protected" not in said(stage.status())


@pytest.mark.parametrize("edit", ["deselect", "rotateDrifted"])
def test_a_block_that_runs_out_can_be_removed_by_hand(governed: Managed, edit: str) -> None:
    governed.govern(**{"nodePoolSelector": TYPO} if edit == "deselect" else {edit: False})
    governed.set_budgets(DEFAULT)
    governed.pause(301)
    assert (governed.budgets(), governed.unprotected()) == ([DEFAULT], None)


@pytest.mark.parametrize("edit", ["rotateDrifted", "rename"])
def test_an_edit_during_a_halt_gives_no_node_the_bad_image(governed: Managed, edit: str) -> None:
    stage = governed
    original = stage.claims()
    claim = parse_nodeclaim(stage.api.find("NodeClaim")[0])
    stage.drift()
    stage.pause(30)
    revision = claim.revision._replace(nodepool_hash=stage.marks()[names.NODEPOOL_HASH_ANNOTATION])
    # No window may test a failure under load.
    halt = replace(HALT, at=stage.now(), trial=replace(HALT.trial, new=revision), worked_for=3600)
    stage.mark(names.VERIFICATION_FAILED, to_annotation(halt))
    spec = stage.api.get("RotationPolicy", "nightly")["spec"]
    if edit == "rename":
        stage.api.delete("RotationPolicy", "nightly")
        stage.pause(300)
        stage.api.apply_objects(policy("renamed") | {"spec": spec})
    else:
        stage.govern(rotateDrifted=False)
        assert ENDS in (stage.unprotected() or {})["message"]
        assert ENDS in said(stage.status("--all"))
        assert "Nothing replaces" not in said(stage.status("--all"))
    stage.pause(300)
    assert any(ENDS in each for each in warnings(stage))
    stage.skip(DAY)
    assert stage.claims() == original


def test_status_says_when_the_block_ends_after_an_uninstall(governed: Managed) -> None:
    governed.pause(120)
    governed.uninstall()
    governed.pause(300)
    for text in (said(governed.status()), said(governed.command("doctor", "--wait=0", "--all"))):
        assert ENDS in text
        assert "noderotation sweep --unblock-drift" in text


def test_a_block_from_before_the_installation_stays(stage: Managed) -> None:
    stage.add_pool(budgets=[OWN, BLOCK])
    stage.govern()
    suggested = said(stage.command_at_once("suggest", "--all", f"--at={stamp(stage.now())}"))
    assert "Your own disruption budget for Drifted stays in NodePool pa" in suggested
    stage.uninstall()
    for _ in range(2):
        swept = stage.command("sweep", "--unblock-drift")
        assert (swept.status, stage.budgets()) == (3, [OWN, BLOCK])
        assert "because it seems to be your own" in said(swept)


@pytest.mark.parametrize("before", ["deleted", "run out", "turned off", "damaged"])
def test_no_sweep_takes_the_teams_block_without_a_policy(stage: Managed, before: str) -> None:
    stage.add_pool(budgets=[OWN, BLOCK])
    stage.govern()
    if before == "turned off":
        stage.govern(manageBudgets=False)
    stage.api.delete("RotationPolicy", "nightly")
    if before == "damaged":
        stage.mark(names.MANAGED_BUDGETS, "{")
    stage.skip(8 * DAY if before == "run out" else HOUR)
    stage.uninstall()
    for _ in range(2):
        assert stage.command("sweep", "--unblock-drift").status == 3
        assert stage.budgets()[:2] == [OWN, BLOCK]


def test_a_tool_that_restores_an_old_record_does_not_fill_the_list(governed: Managed) -> None:
    exported = governed.marks()[names.MANAGED_BUDGETS]
    governed.skip(2 * DAY)
    for _ in range(12):
        governed.mark(names.MANAGED_BUDGETS, exported)
        governed.pause(600)
    assert (len(governed.budgets()) < 6, governed.unprotected() is None) == (True, False)
    governed.skip(8 * DAY)
    assert (governed.blocks("Drifted"), governed.unprotected()) == (True, None)


def test_a_policy_reports_the_one_nodepool_that_it_has_lost(stage: Managed) -> None:
    stage.add_pool()
    stage.add_pool("pb")
    both = {"matchExpressions": [{"key": "pool", "operator": "In", "values": ["pa", "pb"]}]}
    stage.govern(nodePoolSelector=both)
    stage.api.patch("NodePool", "pb", {"metadata": {"labels": {"pool": "bp"}}})
    stage.skip(DAY)
    assert (stage.unprotected() or {})["message"].startswith("NodePool pb: It is not protected.")
    stage.skip(7 * DAY)
    assert stage.unprotected() is None


def test_a_typo_gets_no_second_policy(governed: Managed) -> None:
    governed.cluster.clock.advance_to(datetime.now(UTC))
    governed.pause(61)
    governed.govern(nodePoolSelector=TYPO)
    refused = governed.command_at_once("suggest", "--apply", "--yes")
    assert (refused.status, "has lost its policy" in said(refused)) == (1, True)
    assert "To end the block now" in said(governed.command_at_once("check"))


def test_a_person_can_stop_karpenter_and_undo_that_all_day(governed: Managed) -> None:
    for _ in range(12):
        governed.set_budgets(STOP_ALL)
        assert "stops only Karpenter. To stop rotations too" in said(governed.status())
        governed.pause(60)
        governed.set_budgets(DEFAULT)
        assert (governed.blocks("Drifted"), governed.unprotected()) == (True, None)
        governed.pause(1000)
    assert "stops only Karpenter" not in said(governed.status())
    assert warnings(governed) == []


@pytest.mark.parametrize("tool", ["patches the list", "applies an export", "replaces the object"])
def test_a_tool_that_reverts_at_once_causes_few_writes_and_a_warning(
    governed: Managed, tool: str
) -> None:
    stage = governed
    exported = deepcopy(stage.budgets()), stage.marks()[names.MANAGED_BUDGETS]
    stage.skip(8 * DAY)
    revert: Object = {"spec": {"disruption": {"budgets": [DEFAULT]}}}
    if tool == "applies an export":
        marks = {"annotations": {names.MANAGED_BUDGETS: exported[1]}}
        revert = {"spec": {"disruption": {"budgets": exported[0]}}}
        revert["metadata"] = owned("kustomize-controller", EVERYTHING) | marks
    elif tool == "replaces the object":
        revert["metadata"] = {"annotations": {names.MANAGED_BUDGETS: None}}
    stage.patches.clear()
    for _ in range(1200):
        if stage.blocks("Drifted"):
            stage.api.patch("NodePool", "pa", revert)
        stage.pause(1)
    assert len(stage.patches) <= len(stage.replicas) * (MAX_REPEATS + 4)
    assert "Another tool keeps undoing" in warnings(stage)[0]
    if stage.blocks("Drifted"):
        stage.api.patch("NodePool", "pa", revert)
    assert "is not protected" in said(stage.status())
    stage.pause(RETRY.total_seconds() + 61)
    assert (stage.blocks("Drifted"), stage.unprotected()) == (True, None)


@pytest.mark.parametrize("only_in_window", [False, True])
def test_consolidation_runs_on_a_night_without_a_rotation(
    stage: Managed, only_in_window: bool
) -> None:
    outside = {
        "nodes": "0",
        "reasons": ["Underutilized"],
        "schedule": "0 23 * * *",
        "duration": "21h",
    }
    stage.add_pool(budgets=[DEFAULT, outside] if only_in_window else [DEFAULT])
    windows = [EVENING if only_in_window else ALWAYS_OPEN]
    stage.govern(maintenanceWindows=windows, manageBudgets=False)
    assert "ends consolidation for good" in said(stage.status())
    checked = stage.command_at_once("check", "--all", f"--at={stamp(stage.now())}")
    assert "consolidation permanently. The pause costs money" in said(checked)
    stage.govern(maintenanceWindows=windows)
    stage.skip(19 * HOUR)
    assert not stage.blocks("Underutilized")


def test_a_printed_pause_states_its_cost(stage: Managed) -> None:
    stage.add_pool()
    stage.govern(manageBudgets=False)
    assert "consolidation stops for 1d5h45m a week" in said(stage.status())


def fail_to_register(stage: Managed) -> None:
    stored = stage.api.get("NodePool", "pa")
    for condition in stored["status"]["conditions"]:
        if condition["type"] == "NodeRegistrationHealthy":
            condition |= {"status": "False", "lastTransitionTime": stamp(stage.now())}
    stage.api.patch("NodePool", "pa", {"status": stored["status"]}, "status")


def registration(stage: Managed) -> str:
    conditions = stage.api.get("NodePool", "pa")["status"]["conditions"]
    return str(next(e["status"] for e in conditions if e["type"] == "NodeRegistrationHealthy"))


@pytest.mark.parametrize("fix", ["a node joins", "template", "requirements", "node class"])
def test_our_patch_does_not_hide_that_nodes_fail_to_join(stage: Managed, fix: str) -> None:
    stage.add_pool()
    stage.govern(strategy="Recreate")
    original = stage.claims()
    stage.pause(60)
    fail_to_register(stage)
    rotate_now(stage)
    stage.api.patch("NodePool", "pa", {"spec": {"limits": {"cpu": "999"}}})
    stage.pause(600)
    assert (registration(stage), stage.claims()) == ("Unknown", original)
    assert "failed to join the cluster" in said(stage.status("--all"))
    if fix == "a node joins":
        stage.api.apply_objects(lodgers("pa", "more", "3"))
    elif fix == "template":
        stage.drift()
    elif fix == "requirements":
        template = stage.api.get("NodePool", "pa")["spec"]["template"]
        template["spec"]["requirements"].append({"key": "kubernetes.io/os", "operator": "Exists"})
        stage.api.patch("NodePool", "pa", {"spec": {"template": template}})
    else:
        stage.api.patch("KWOKNodeClass", "pa", {"spec": {"image": "fixed"}})
    stage.pause(900)
    assert stage.claims().isdisjoint(original)
    assert "failed_setup" not in stage.marks()[names.MANAGED_BUDGETS]


@pytest.mark.parametrize(
    "command",
    [("abort", "pa"), ("rotate", "pa", "--created-before=now", "--now", "--yes"), ("check",)],
)
def test_commands_say_that_noderotation_is_not_running(
    stage: Managed, command: tuple[str, ...]
) -> None:
    stage.add_pool()
    stage.govern()
    # This machine's clock is weeks ahead of the cluster's.
    assert stage.now() < datetime.now(UTC) - timedelta(weeks=1)
    assert NOT_RUNNING not in said(stage.command_at_once("check")) + said(
        stage.command_at_once("status")
    )
    rotate_now(stage)
    stage.wait_until("a rotation runs", lambda: names.ACTIVE_ROTATION in stage.marks())
    stage.uninstall()
    stage.pause(300)
    assert NOT_RUNNING in said(stage.command_at_once(*command))


def test_karpenter_alone_does_not_have_our_block(governed: Managed) -> None:
    governed.drift()
    governed.pause(60)
    at = f"--at={stamp(governed.now())}"
    plan = json.loads(governed.command_at_once("plan", "-ojson", at).output)
    assert "2026-11-30T02:0" in json.dumps(plan["karpenterAlone"])
    assert "still block drift" not in said(governed.command_at_once("plan", "--all", at))


class BeforeKarpenter102(Managed):
    """Its NodePools have no default for ``spec.disruption``, in which the CRD requires a field."""

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        if request.url.endswith("/nodepools/pa") and request.method == "GET":
            stored = deepcopy(self.api.get("NodePool", "pa"))
            del stored["spec"]["disruption"]
            return transport.Response(200, {}, json.dumps(stored).encode())
        return super().call_api(request)


def test_the_first_karpenter_releases_accept_the_patch() -> None:
    sent = []

    def keep(request: transport.Request) -> transport.Response:
        sent.extend(json.loads(request.payload or b""))
        return refusal(403, "one patch is enough")

    with BeforeKarpenter102() as stage:
        stage.on_patch = keep
        stage.add_pool()
        stage.govern()
    added = next(each["value"] for each in sent if each["path"] == "/spec/disruption")
    assert (added["consolidateAfter"], len(added["budgets"])) == ("Never", 2)
