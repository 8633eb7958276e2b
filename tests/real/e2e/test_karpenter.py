"""What differs between Karpenter's versions: the NodePool's fields, the traces of a deletion, and repair."""

import json
from collections.abc import Callable, Iterator

import pytest

from hooks import names
from hooks.protocol.karpenter import parse_nodeclaim
from hooks.protocol.manifests.nodepool_file import _FIELDS
from hooks.rotation.disruption.budgets import budget_for
from hooks.rotation.policy.consolidation import ALWAYS_PAUSED
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.programs import OLDEST_KARPENTER
from tests.support.real.e2e.stage import HookServer, RealStage, is_long_run
from tests.support.repository.manifest_files import metacontroller_affinity
from tests.support.scenarios.drifted_fleets import (
    MINUTE,
    assert_agreement,
    build_fleet,
    compare,
    draw_fleet,
)
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object

long = pytest.mark.skipif(
    not (is_long_run() or OLDEST_KARPENTER), reason="runs in make e2e-long and make e2e-oldest"
)
repairs = pytest.mark.skipif(OLDEST_KARPENTER, reason="Karpenter 1.0 has no node repair")
ONE_NODE = Shape(stateful=0, stateless=1)
ADVISED_BUDGETS = [
    {"nodes": "10%"},
    {"nodes": "0", "reasons": ["Drifted"]},
    budget_for(ALWAYS_PAUSED),
]


@pytest.fixture
def stage(plane: ControlPlane, history: Recorder, server: HookServer) -> Iterator[RealStage]:
    made = RealStage("versions", plane, history, server, crowded=True)
    yield made
    made.clear()


def recorded_cause(driver: RotationDriver, claim: str) -> tuple[str, str | None]:
    """Wait for the record of the NodeClaim's end, and return its outcome and reason."""

    def records() -> list[Object]:
        found = (one["spec"] for one in driver.stage.api.find("RotationRecord"))
        return [one for one in found if one["node"]["nodeClaim"] == claim]

    driver.stage.wait_until(f"{claim} is recorded", lambda: bool(records()))
    (record,) = records()
    return record["outcome"], record.get("reason")


def set_condition(stage: RealStage, node: str, kind: str, status: str) -> None:
    """Report or clear one of the faults that Karpenter's KWOK provider repairs after 30 seconds."""
    others = [c for c in stage.api.get("Node", node)["status"]["conditions"] if c["type"] != kind]
    new = {
        "type": kind,
        "status": status,
        "reason": "Test",
        "lastTransitionTime": stamp(stage.now()),
    }
    stage.api.patch("Node", node, {"status": {"conditions": [*others, new]}}, subresource="status")


def test_check_knows_every_field_of_a_nodepool(plane: ControlPlane) -> None:
    crd = json.loads(plane.api.kubectl("get", "crd/nodepools.karpenter.sh", "--output=json"))
    (version,) = (one for one in crd["spec"]["versions"] if one["name"] == "v1")
    for path, known in _FIELDS.items():
        schema = version["schema"]["openAPIV3Schema"]
        for part in filter(None, path.split(".")):
            schema = schema["properties"][part]
        assert set(schema["properties"]) - known == set(), path


def test_the_metacontroller_of_the_chart_gets_a_node(stage: RealStage) -> None:
    """Each Pod has an empty NodePool of its own. The one that Karpenter ignores is created first."""
    unmanaged = {"matchExpressions": [{"key": names.NODEPOOL_LABEL, "operator": "DoesNotExist"}]}
    alone = [{"weight": 100, "preference": unmanaged}]
    ignored = f"{stage.name}-ignored"
    shipped = f"{stage.name}-shipped"
    affinities = {
        ignored: {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": alone}},
        shipped: metacontroller_affinity(),
    }
    for pool, affinity in affinities.items():
        stage.api.apply_objects(node_class(pool), node_pool(pool, ONE_NODE))
        stage.api.apply_objects(lodgers(pool, "metacontroller", "100m", affinity=affinity))

    def phases(pool: str) -> list[str]:
        return [
            one["status"]["phase"] for one in stage.api.find("Pod", labelSelector=f"pool={pool}")
        ]

    stage.wait_until("the chart's Pod runs", lambda: phases(shipped) == ["Running"])
    assert phases(ignored) == ["Pending"]
    assert stage.api.find("NodeClaim", labelSelector=f"{names.NODEPOOL_LABEL}={ignored}") == []


@pytest.mark.skipif(not is_long_run(), reason="runs in make e2e-long")
def test_drift_follows_the_forecast(stage: RealStage, say: Callable[[str], None]) -> None:
    """The fleet has two NodePools, a scheduled pause, a budget with reasons, and a protected Pod."""
    build_fleet(stage, draw_fleet(60))
    assert_agreement(compare(stage, 5.5 * MINUTE), say)


@long
def test_a_rotation_and_a_consolidation_are_recorded(stage: RealStage) -> None:
    driver = begin(stage, ONE_NODE, "-empty")
    driver.renew()
    assert recorded_cause(driver, driver.originals[0]) == ("Rotated", "Requested")
    successor = driver.world.claims()[0]
    disruption = {"consolidateAfter": "0s", "budgets": ADVISED_BUDGETS}
    stage.api.patch("NodePool", driver.pool, {"spec": {"disruption": disruption}})
    for one in stage.api.find("Deployment"):
        if one["metadata"]["name"].startswith(driver.pool):
            stage.api.delete("Deployment", one["metadata"]["name"], NAMESPACE)
    assert recorded_cause(driver, successor) == ("Consolidated", "Empty")


@long
@repairs
def test_the_advised_budgets_allow_a_repair_and_it_is_recorded(stage: RealStage) -> None:
    driver = begin(stage, ONE_NODE, "-repair")
    driver.govern()
    (claim,) = driver.originals
    node = driver.world.node_of(claim)["metadata"]["name"]
    driver.world.annotate_node(node, {names.DO_NOT_DISRUPT: "true"})
    no_repairs = [{"nodes": "0"}, {"nodes": "0", "reasons": [names.UNHEALTHY_DISRUPTION]}]
    stage.api.patch("NodePool", driver.pool, {"spec": {"disruption": {"budgets": no_repairs}}})
    set_condition(stage, node, "KWOKUnhealthy", "True")
    driver.stays("a budget of 0 for Unhealthy blocks the repair", driver.kept(claim), 55)
    stage.api.patch("NodePool", driver.pool, {"spec": {"disruption": {"budgets": ADVISED_BUDGETS}}})
    assert parse_nodeclaim(driver.deleted(claim).object).disruption == names.UNHEALTHY_DISRUPTION
    assert recorded_cause(driver, claim) == ("Interrupted", "NodeRepair")


@long
@repairs
def test_a_node_that_is_being_rebooted_is_no_successor(stage: RealStage) -> None:
    driver = begin(stage, ONE_NODE, "-reboot")
    host = driver.hold_with_a_successor()
    driver.up()
    (claim,) = set(driver.world.claims()) - set(driver.originals)
    stage.wait_until("it is Ready", lambda: parse_nodeclaim(driver.world.claim(claim)).ready)
    set_condition(stage, host, "KWOKRebootRequired", "True")
    stage.api.patch("NodePool", driver.pool, {"spec": {"disruption": {"budgets": ADVISED_BUDGETS}}})
    began = stage.wait_for(
        "Karpenter taints the Node",
        lambda change: (
            change.name == host and names.REBOOTING_TAINT in str(change.object.get("spec"))
        ),
    )
    set_condition(stage, host, "KWOKRebootRequired", "False")
    driver.thaw()
    ended = stage.wait_for(
        "the NodeClaim no longer shows a repair",
        lambda change: (
            driver.is_claim(change, claim) and not parse_nodeclaim(change.object).disruption
        ),
        after=began.revision,
    )
    deleted = driver.deleted(driver.originals[0])
    driver.finish()
    assert driver.rotations()[-1].host != claim or deleted.revision > ended.revision
    added = [c.name for c in stage.changes if (c.kind, c.type) == ("Pod", "ADDED")]
    assert added.count(driver.placeholder().name) <= 3, "the placeholder is not recreated in a loop"
    stage.api.delete("NodeClaim", claim)
    assert recorded_cause(driver, claim) == ("Deleted", None)
