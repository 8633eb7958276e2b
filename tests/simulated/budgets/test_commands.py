"""What ``status``, ``plan``, ``check``, ``pause``, ``rotate`` and ``sweep`` say about disruption budgets."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from hooks import names
from hooks.protocol.disruption import parse_disruption
from noderotation.commands.main import group
from tests.support.forecast.drift import drifted, said
from tests.support.forecast.dumps import NO_DRIFT, Object, dump, minimal, node, policy, pool
from tests.support.hook_calls.mergepatch import merged
from tests.support.scenarios.managed_budgets import DAY, DEFAULT, HOUR, OWN, Managed
from tests.support.scenarios.policies import stamp

pytestmark = pytest.mark.long

MANAGING = minimal()
OWNED: Object = {"f:spec": {"f:disruption": {"f:budgets": {}}}}


def stored(manifest: Object, **metadata: object) -> Any:
    return merged(manifest, {"metadata": {"uid": "u", "resourceVersion": "1", **metadata}})


def reasons(command: str, *objects: Object) -> list[str]:
    answer = json.loads(said(f"{command} -o json", *objects))
    return [each["reason"] for each in answer.get("unprotected", ())]


@pytest.mark.parametrize("command", ["status", "plan", "check"])
@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        ([MANAGING, pool()], []),
        ([MANAGING, pool(disruption={"budgets": [DEFAULT]})], ["BudgetsInManifest"]),
        ([stored(MANAGING), stored(pool())], ["BudgetsNotWritten"]),
        ([policy(rotateDrifted=True), pool()], ["BudgetsNotManaged"]),
        ([policy(strategy="MoveFirst"), pool()], ["BudgetsNotManaged"]),
        ([policy(), pool()], []),
    ],
)
def test_the_commands_agree(command: str, objects: list[Object], expected: list[str]) -> None:
    objects = [*objects, node("a", "300h")]
    assert reasons(command, *objects) == expected
    assert ("not protected" in said(command, *objects)) == bool(expected)


def test_the_forecast_takes_the_renewed_block_as_permanent() -> None:
    frozen = pool(marks={names.FREEZE: "2099-01-01T00:00:00Z"}, life="2000h")
    old = drifted("a", "1900h", life="2000h")
    answer = json.loads(said("plan --for 30d -o json", MANAGING, frozen, old))
    assert [each["nodeClaim"] for each in answer["staying"]] == ["a"]


@pytest.mark.parametrize(
    ("metadata", "tool"),
    [
        (
            {"annotations": {names.LAST_APPLIED: '{"spec":{"disruption":{"budgets":[]}}}'}},
            "manifest",
        ),
        ({"annotations": {names.LAST_APPLIED: '{"metadata":{"labels":{"budgets":"x"}}}'}}, ""),
        ({"annotations": {names.LAST_APPLIED: '{"budgets"'}}, ""),
        ({"managedFields": [{"manager": "helm", "operation": "Apply", "fieldsV1": OWNED}]}, "helm"),
        ({"managedFields": [{"manager": "helm", "operation": "Update", "fieldsV1": OWNED}]}, ""),
        ({"managedFields": [{"manager": "helm", "operation": "Apply", "fieldsV1": {}}, 7]}, ""),
    ],
)
def test_the_signs_that_a_manifest_lists_budgets(metadata: Object, tool: str) -> None:
    nodepool = stored(pool(disruption={"budgets": [DEFAULT]}), **metadata)
    assert parse_disruption(nodepool).listed_by == tool


@pytest.mark.parametrize("is_managed", [True, False])
def test_pause_and_rotate_need_no_kubectl(stage: Managed, is_managed: bool) -> None:
    stage.cluster.clock.advance_to(datetime.now(UTC))
    stage.add_pool()
    stage.govern(manageBudgets=is_managed)
    paused = " ".join(stage.command("pause", "pa", "--for=2h").output.split())
    stage.pause(1)
    assert stage.blocks("Underutilized") == is_managed
    assert ("It can also replace nodes" in paused) != is_managed
    stage.command("pause", "pa", "--cancel")
    rotated = stage.command("rotate", "pa", "--created-before=now", "--now", "--dry-run").output
    assert ("Consolidation is not paused" in " ".join(rotated.split())) != is_managed


def test_pause_promises_nothing_while_nothing_syncs(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    stage.pause(120)
    stage.uninstall()
    stage.pause(300)
    text = " ".join(stage.command("pause", "pa", "--for=2h").output.split())
    assert ("is not running" in text, "Disruption budgets stop" in text) == (True, False)


def test_sweep_gives_the_nodepool_back(stage: Managed) -> None:
    stage.cluster.clock.advance_to(datetime.now(UTC) - timedelta(hours=1))
    stage.add_pool(budgets=[OWN])
    stage.govern()
    stage.uninstall()
    assert "Drift is still blocked" in stage.command("sweep").output
    assert stage.blocks("Drifted")
    assert stage.command("sweep", "--unblock-drift").status == 0
    assert stage.budgets() == [OWN]
    assert not [key for key in stage.marks() if key.startswith(names.PREFIX)]


def dump_of(stage: Managed, folder: Path) -> str:
    kinds = ("RotationPolicy", "NodePool", "NodeClaim", "Node", "Pod")
    file = folder / "dump.json"
    file.write_text(dump(*(each for kind in kinds for each in stage.api.find(kind))))
    return str(file)


def answer_to(*arguments: str) -> Any:
    done = CliRunner().invoke(group, [*arguments, "-o", "json"])
    assert done.exit_code == 0, done.output
    return json.loads(done.stdout)


@pytest.mark.parametrize("command", ["status", "plan", "check"])
def test_a_healthy_dump_is_protected_whenever_it_is_read(
    stage: Managed, tmp_path: Path, command: str
) -> None:
    stage.add_pool()
    stage.govern()
    later = f"--at={stamp(stage.now() + 9 * DAY)}"
    assert "unprotected" not in answer_to(command, dump_of(stage, tmp_path), later)


def test_a_what_if_knows_what_the_hook_server_does_next(stage: Managed, tmp_path: Path) -> None:
    stage.add_pool()
    stage.govern()
    stage.drift()
    stage.pause(60)
    cluster, edit = dump_of(stage, tmp_path), tmp_path / "edit.json"
    current = stage.api.get("RotationPolicy", "nightly")
    for field, wait in (("rotateDrifted", 7 * DAY), ("manageBudgets", 0 * DAY)):
        manifest = {key: current[key] for key in ("apiVersion", "kind")}
        edit.write_text(
            json.dumps(manifest | {"metadata": {"name": "nightly"}, "spec": {field: False}})
        )
        (replaced,) = answer_to("plan", cluster, str(edit))["drifted"]
        start = stage.now() + wait
        assert stamp(start - HOUR) < replaced["start"] < stamp(start + HOUR)
    nodepool = stage.api.get("NodePool", "pa")
    del nodepool["spec"]["disruption"]["budgets"], nodepool["status"]
    edit.write_text(json.dumps(nodepool | {"metadata": {"name": "pa"}}))
    assert "unprotected" not in answer_to("plan", cluster, str(edit))
    nodepool["spec"]["disruption"]["budgets"] = [DEFAULT]
    edit.write_text(json.dumps(nodepool | {"metadata": {"name": "pa"}}))
    assert answer_to("check", cluster, str(edit))["unprotected"][0]["reason"] == "BudgetsInManifest"


def test_a_dump_without_managed_fields_suspects_the_tool_of_listing_budgets() -> None:
    flux = {"kustomize.toolkit.fluxcd.io/name": "pools"}
    nodepool = stored(pool(disruption={"budgets": [{"nodes": "2"}]}), labels=flux)
    assert reasons("status", stored(MANAGING), nodepool) == ["BudgetsInManifest"]


def test_the_only_drift_block_is_not_advised_away() -> None:
    text = said("status", MANAGING, pool(disruption=NO_DRIFT))
    assert ("not protected" in text, "Remove budgets" in text) == (True, False)


def test_a_schedule_without_a_gap_blocks_drift() -> None:
    always = {"nodes": "0", "schedule": "@daily", "duration": "24h"}
    assert reasons("status", MANAGING, pool(disruption={"budgets": [always]})) == []


def test_sweep_names_the_entries_whose_record_is_lost(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    stage.uninstall()
    stage.mark(names.MANAGED_BUDGETS, None)
    text = " ".join(stage.command("sweep", "--unblock-drift").output.split())
    assert (text.count("Unless it is your own, remove it."), len(stage.budgets())) == (1, 2)


@pytest.mark.parametrize("days", [0, 9])
def test_a_dump_of_a_stopped_cluster_is_not_protected_whenever_it_is_read(
    stage: Managed, tmp_path: Path, days: int
) -> None:
    stage.add_pool()
    stage.govern()
    stage.pause(120)
    stage.uninstall()
    stage.pause(600)
    stage.add_pool("pb")
    later = f"--at={stamp(stage.now() + days * DAY)}"
    answer = answer_to("status", dump_of(stage, tmp_path), later)
    assert "notRunningSince" in answer
    assert [each["nodePool"] for each in answer["unprotected"]].count("pa") == 1


def test_status_tells_a_user_who_has_uninstalled_what_is_left(stage: Managed) -> None:
    stage.add_pool()
    stage.govern()
    stage.pause(120)
    stage.uninstall()
    assert stage.command("sweep", "--unblock-drift").status == 0
    stage.pause(600)
    assert "If you have uninstalled noderotation" in " ".join(stage.status().output.split())


def test_sweep_says_when_the_hook_servers_block_ends(stage: Managed) -> None:
    stage.cluster.clock.advance_to(datetime.now(UTC) - timedelta(hours=1))
    stage.add_pool()
    stage.govern()
    stage.uninstall()
    text = " ".join(stage.command("sweep").output.split())
    assert f"ends by itself on {stage.now() + 7 * DAY:%a %Y-%m-%d}" in text
    assert "--unblock-drift" in text


def test_sweep_advises_no_flag_that_keeps_the_users_own_block(stage: Managed) -> None:
    stage.add_pool(budgets=NO_DRIFT["budgets"])
    stage.govern()
    stage.uninstall()
    stage.command("sweep", "--unblock-drift")
    text = " ".join(stage.command("sweep").output.split())
    assert "Drift is still blocked" in text
    assert ("--unblock-drift" in text, "seems to be your own" in text) == (False, True)
