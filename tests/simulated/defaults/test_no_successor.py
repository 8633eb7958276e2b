"""Nodes get their patches even if their own NodePool, or the placeholder Pod, cannot serve."""

from datetime import timedelta

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.images import UNREACHABLE_REGISTRIES
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, REJECTED_IMAGES
from tests.support.scenarios.managed_budgets import DAY, EVENING, HOUR
from tests.support.scenarios.stage import Object
from tests.support.scenarios.windows_only import WindowsOnly, is_in_window

pytestmark = pytest.mark.long

FULL: Object = {"limits": {"cpu": "4"}}
RETIRED: Object = {"limits": {"cpu": "0"}}
TAINTED: Object = {"template": {"spec": {"taints": [{"key": "gpu", "effect": "NoSchedule"}]}}}
OBSTACLES = pytest.mark.parametrize(
    "obstacle", [FULL, RETIRED, TAINTED], ids=["full", "retired", "tainted"]
)
NO_PODS: Object = {
    "apiVersion": "v1",
    "kind": "ResourceQuota",
    "metadata": {"name": "none", "namespace": names.NAMESPACE},
    "spec": {"hard": {"pods": "0"}},
}


def one_app(stage: WindowsOnly, end: str = "23:00") -> set[str]:
    """Create an app that may run in any NodePool, and return the names of its NodeClaims."""
    stage.create_pool()
    stage.deploy("web", nodeSelector={})
    stage.write_policy(maintenanceWindows=[EVENING | {"end": end}])
    return stage.claims()


@OBSTACLES
def test_another_nodepool_takes_the_pods(stage: WindowsOnly, obstacle: Object) -> None:
    claims = one_app(stage)
    stage.create_pool("fallback")
    stage.api.patch("NodePool", "pa", {"spec": obstacle})
    stage.release_image()
    stage.play(DAY)
    assert (set(stage.rotated), stage.claims(), len(stage.claims("fallback"))) == (claims, set(), 1)
    assert all(is_in_window(at) for at, _ in stage.drains)
    assert stage.outage == timedelta(0)


def test_a_rotation_in_its_own_nodepool_neither_uses_nor_reads_another(stage: WindowsOnly) -> None:
    claims = one_app(stage)
    stage.create_pool("preferred")
    stage.api.patch("NodePool", "preferred", {"spec": {"weight": 100}})
    stage.release_image()
    stage.calls.clear()
    stage.play(DAY)
    assert (set(stage.rotated), stage.claims("preferred")) == (claims, set())
    assert "GET /nodeclaims" not in stage.calls


def test_a_move_begins_if_the_placeholder_lacks_only_its_image(stage: WindowsOnly) -> None:
    claims = one_app(stage)
    stage.mark_new_nodes(UNREACHABLE_REGISTRIES, "registry.k8s.io")
    stage.release_image()
    stage.play(DAY)
    assert (set(stage.rotated), stage.images(), stage.outage) == (claims, {"second"}, timedelta(0))


@pytest.mark.parametrize(
    ("key", "value"), [(UNREACHABLE_REGISTRIES, "registry.k8s.io,work"), (READY_AFTER, "never")]
)
def test_failed_attempts_never_hand_a_bad_image_to_karpenter(
    stage: WindowsOnly, key: str, value: str
) -> None:
    claims = one_app(stage, end="20:10")
    stage.mark_new_nodes(key, value)
    stage.release_image()
    stage.play(7 * DAY)
    assert names.NO_SUCCESSOR not in stage.marks()
    assert stage.blocks("Drifted", stage.now() + 5 * DAY)
    assert claims <= stage.claims()
    assert stage.outage == timedelta(0)


@OBSTACLES
def test_drift_is_handed_back_with_a_page_if_no_attempt_can_start(
    stage: WindowsOnly, obstacle: Object
) -> None:
    one_app(stage)
    stage.api.patch("NodePool", "pa", {"spec": obstacle})
    stage.release_image()
    stage.play(5 * DAY - HOUR)
    assert stage.gauge("drift_handing_back") == 0
    stage.play(DAY)
    assert (stage.gauge("drift_handing_back"), stage.blocks("Drifted")) == (1, True)
    assert (stage.unprotected() or {})["reason"] == "CannotRotate"
    stage.play(7 * DAY)
    # Karpenter's drift may exceed the limits by one node. The block returns once no node is Drifted.
    is_patched = obstacle is FULL
    assert (stage.images() == {"second"}, stage.blocks("Drifted")) == (is_patched, is_patched)
    assert stage.gauge("drift_handing_back") != is_patched


def test_a_fix_during_the_page_keeps_the_block(stage: WindowsOnly) -> None:
    claims = one_app(stage)
    stage.api.patch("NodePool", "pa", {"spec": FULL})
    stage.release_image()
    stage.play(6 * DAY)
    assert stage.gauge("drift_handing_back") == 1
    stage.limit(None)
    stage.play(DAY)
    assert (set(stage.rotated), stage.gauge("drift_handing_back")) == (claims, 0)
    assert stage.blocks("Drifted", stage.now() + 5 * DAY)


def test_karpenter_patches_the_nodes_if_admission_refuses_the_placeholder(
    stage: WindowsOnly,
) -> None:
    one_app(stage, end="20:10")
    stage.api.apply_objects(NO_PODS)
    stage.release_image()
    stage.play(6 * DAY)
    assert (stage.gauge("drift_handing_back"), stage.images()) == (1, {"first"})
    stage.play(8 * DAY)
    assert (stage.rotated, stage.images(), stage.outage) == ([], {"second"}, timedelta(0))
    assert stage.blocks("Drifted", stage.now() + 5 * DAY)


def test_a_nodepool_that_fills_up_after_its_canary_is_handed_back(stage: WindowsOnly) -> None:
    stage.create_pool()
    for name in "abc":
        stage.deploy(name)
    stage.limit("13")
    stage.write_policy(maintenanceWindows=[EVENING | {"end": "20:10"}])
    stage.release_image()
    stage.play(DAY + 6 * HOUR)
    stage.deploy("d")
    stage.play(5 * DAY)
    assert (len(stage.rotated), stage.gauge("drift_handing_back")) == (1, 1)


def test_an_empty_node_is_replaced_although_the_placeholder_lacks_its_image(
    stage: WindowsOnly,
) -> None:
    stage.create_pool()
    stage.api.patch("NodePool", "pa", {"spec": {"disruption": {"consolidateAfter": "Never"}}})
    stage.deploy("gone")
    stage.api.delete("Deployment", "pa-gone", "default")
    claims = stage.claims()
    stage.write_policy()
    stage.mark_new_nodes(UNREACHABLE_REGISTRIES, "registry.k8s.io")
    stage.release_image()
    stage.play(DAY)
    assert set(stage.rotated) == claims


@pytest.mark.parametrize("lists_budgets", [False, True])
def test_a_full_nodepool_heals_after_the_pin(stage: WindowsOnly, lists_budgets: bool) -> None:
    stage.create_pool()
    stage.limit("8")
    if lists_budgets:
        stage.list_budgets_in_manifest()
    stage.deploy_image("first", "3500m", "work")
    stage.write_policy()
    stage.play(6 * HOUR)
    recall = stage.mark_new_nodes(REJECTED_IMAGES, "old")
    stage.release_image("bad")
    stage.deploy_image("victim", "2500m", "old")
    stage.pause(1800)
    recall()
    stage.release_image("first")
    stage.pause(1800)
    assert stage.api.get("Deployment", "pa-victim", "default")["status"].get("readyReplicas") == 1
