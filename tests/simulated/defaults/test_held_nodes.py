"""If a manifest lists the NodePool's budgets, its Drifted Nodes get ``do-not-disrupt`` instead of a block."""

from datetime import timedelta

import pytest

from hooks import names
from hooks.rotation.healing import review
from hooks.rotation.upkeep import held_nodes
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import annotations_of, labels_of, name_of
from tests.support.scenarios.managed_budgets import DAY, DEFAULT, HOUR
from tests.support.scenarios.windows_only import WindowsOnly, is_in_window

pytestmark = pytest.mark.long


def drifted_pool(stage: WindowsOnly, apps: int = 2) -> None:
    stage.create_pool()
    stage.list_budgets_in_manifest()
    for number in range(apps):
        stage.deploy(f"app-{number}")
    stage.write_policy()
    stage.release_image()


def marks_on_nodes(stage: WindowsOnly) -> set[str]:
    keys = {
        key for node in stage.api.find("Node") for key in annotations_of(node) | labels_of(node)
    }
    return {key for key in keys if key.startswith(names.PREFIX) or key == names.DO_NOT_DISRUPT}


def test_the_nodes_wait_for_their_windows(stage: WindowsOnly) -> None:
    drifted_pool(stage)
    assert (len(stage.held_nodes()), stage.budgets()) == (2, [DEFAULT])
    assert "Remove budgets from the manifest" in (stage.unprotected() or {})["message"]
    stage.play(2 * DAY)
    assert (len(stage.rotated), stage.images(), stage.outage) == (2, {"second"}, timedelta(0))
    assert all(is_in_window(at) for at, _ in stage.drains)
    assert marks_on_nodes(stage) == set()


def test_karpenter_removes_a_node_that_has_become_empty(stage: WindowsOnly) -> None:
    drifted_pool(stage)
    stage.api.delete("Deployment", "pa-app-0", "default")
    stage.pause(600)
    assert (len(stage.claims()), len(stage.held_nodes())) == (1, 1)


def test_a_protection_that_was_removed_returns(stage: WindowsOnly) -> None:
    drifted_pool(stage, apps=1)
    (node,) = map(name_of, stage.held_nodes())
    stage.api.patch("Node", node, {"metadata": {"annotations": {names.DO_NOT_DISRUPT: None}}})
    stage.play(HOUR)
    assert stage.drains == []


def test_the_marks_end_with_the_drift_but_not_with_a_typing_error(stage: WindowsOnly) -> None:
    drifted_pool(stage)
    stage.write_policy(maintenanceWindows=[{"timezone": "Europe/Berlni"}])
    stage.pause(120)
    assert len(stage.held_nodes()) == 2
    stage.write_policy()
    stage.release_image("first")
    assert (marks_on_nodes(stage), stage.drains) == (set(), [])


def test_sweep_removes_the_marks_and_keeps_a_users_protection(stage: WindowsOnly) -> None:
    stage.create_pool()
    stage.list_budgets_in_manifest()
    stage.deploy("db")
    (own,) = map(name_of, stage.api.find("Node"))
    stage.api.patch("Node", own, {"metadata": {"annotations": {names.DO_NOT_DISRUPT: "true"}}})
    stage.deploy("web")
    stage.write_policy()
    stage.release_image()
    stage.uninstall()
    stage.api.delete("DecoratorController", names.DRAIN_CONTROLLER)
    assert stage.command_at_once("sweep").status == 0
    protected = [
        name_of(e) for e in stage.api.find("Node") if names.DO_NOT_DISRUPT in annotations_of(e)
    ]
    assert (marks_on_nodes(stage), protected) == ({names.DO_NOT_DISRUPT}, [own])


def test_the_reads_do_not_grow_with_the_nodepool(
    stage: WindowsOnly, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(held_nodes, "MAX_NODES", 1)
    monkeypatch.setattr(review, "MAX_EXAMINED", 1)
    monkeypatch.setattr("hooks.rotation.trust.trial.MAX_SURVEYED", 1)
    drifted_pool(stage, apps=6)
    assert len(stage.held_nodes()) == 6
    stage.calls.clear()
    stage.pause(600)
    # In each minute, one node is read for its hold, and one for dead Pods.
    assert 10 <= stage.calls.count("GET /pods") <= 2 * 11


def test_a_bad_node_goes_once_its_dead_pod_has_been_evicted(stage: WindowsOnly) -> None:
    stage.create_pool()
    stage.list_budgets_in_manifest()
    stage.deploy("web")
    stage.write_policy()
    recall = stage.mark_new_nodes(READY_AFTER, "never")
    stage.release_image("bad")
    stage.deploy("victim")
    stage.pause(1800)
    recall()
    stage.release_image("first")
    stage.pause(1800)
    assert stage.images() == {"first"}
