"""Rotations that never start, or not yet."""

from math import ceil

from noderotation.simulator.verdict.capacity import parse_amount
from noderotation.simulator.verdict.queries import POOL_LABEL, is_ready
from tests.support.scenarios.catalogue.surges import NEVER, ONE_NODE
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, NAMESPACE, ZONES, Shape
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Object, Stage
from tests.support.scenarios.wishes import ZONE, apart_from, mounting, on_any_of, rule, zonal_volume

TOO_LATE = Shape(lifetime="10m", grace="10s")
FALLBACK = {"readyTimeout": "9m", "forcefulFallback": {"enabled": True}}
"""Together: nodes that go without a successor."""


@scenario(takes=15)
def the_pool_has_left_a_volumes_zone(stage: Stage) -> None:
    """A node whose Pod is bound to a zone that the pool no longer allows is refused, with the cure."""
    stage.api.apply_objects(*zonal_volume(stage.name, ZONES[0]))
    driver = begin(stage, Shape(stateful=0, wishes=mounting(stage.name)))
    driver.world.allow(ZONE, ZONES[1])
    told = _refusal(driver, "NoSuccessorPossible")

    (pod,) = driver.world.pods()
    for word in (pod["metadata"]["name"], *ZONES[:2], "spec.template"):
        assert word in told


@scenario(takes=15)
def the_node_class_is_broken(stage: Stage) -> None:
    """A pool that can bring no node gives none up, not even by the fallback."""
    driver = begin(stage, TOO_LATE)
    driver.world.amend_template(expireAfter="720h", nodeClassRef={"name": "missing"})
    stage.wait_until("Karpenter has noticed", lambda: not is_ready(driver.world.pool()))

    assert "NodeClass" in _refusal(driver, "NodePoolNotReady", FALLBACK)


@scenario(takes=50, long=True)
def no_node_comes_after_a_fallback(stage: Stage) -> None:
    """No second node goes without a successor while the first one's replacement isn't up."""
    driver = begin(stage, TOO_LATE)
    first, second = driver.in_turn()
    driver.world.live_for("720h")
    driver.world.register_after(NEVER)
    driver.govern(surge=FALLBACK)
    driver.ask()
    driver.gone(first)
    driver.launched()
    driver.stays("the second node is kept", driver.kept(second), 15.0)


@scenario(takes=20)
def limits_have_room_for_no_instance(stage: Stage) -> None:
    """Limits that leave room for the Pods, but not for a whole instance, start nothing."""
    driver = begin(stage, Shape(stateful=0, extra={"cpu": "1500m"}))

    def used(resource: str) -> int:
        return ceil(parse_amount(driver.world.pool()["status"]["resources"].get(resource, 0)))

    stage.wait_until("the node is counted", lambda: used("cpu") > 0)
    stage.api.patch("NodePool", driver.pool, {"spec": {"limits": {"cpu": str(used("cpu") + 2)}}})

    assert "cpu" in _refusal(driver, "NoHeadroom")


@scenario(takes=15)
def nothing_would_end_the_drain(stage: Stage) -> None:
    """Without a terminationGracePeriod, a node stays whose Pods nothing would ever evict."""
    driver = begin(stage, Shape(stateful=0, grace=None))
    driver.world.require_available(1)
    (held,), (protected,) = driver.world.pods(), driver.world.lodge("protected", "100m")
    name = protected["metadata"]["name"]
    stage.api.patch("Pod", name, {"metadata": {"annotations": {DO_NOT_DISRUPT: "true"}}}, NAMESPACE)

    def is_counted() -> bool:
        budget = stage.api.get("PodDisruptionBudget", driver.pool, NAMESPACE)
        return bool(budget["status"]["desiredHealthy"])

    stage.wait_until("the budget is in force", is_counted)
    told = _refusal(driver, "DrainCannotEnd")

    assert f"{name} ({DO_NOT_DISRUPT})" in told
    assert f"{held['metadata']['name']} (PodDisruptionBudget {driver.pool} " in told


@scenario(takes=80, long=True)
def one_workload_in_two_pools(stage: Stage) -> None:
    """Two pools that each run a replica of one Deployment take turns."""
    one, two = drivers = [begin(stage, ONE_NODE, suffix) for suffix in ("-one", "-two")]
    apart = apart_from({"app": f"{one.pool}-shared"}, POOL_LABEL)["affinity"]
    anywhere = on_any_of(rule("pool", "In", one.pool, two.pool))["affinity"]
    one.world.lodge("shared", "100m", 2, nodeSelector={}, affinity=apart | anywhere)
    for driver in drivers:
        driver.govern()
    one.ask()
    one.anchored()
    two.ask()
    for driver in drivers:
        driver.finish()

    assert one.gone(one.originals[0]).revision < two.anchored().revision
    assert one.complaints() == two.complaints() == []


def _refusal(driver: RotationDriver, reason: str, surge: Object | None = None) -> str:
    driver.govern(surge)
    driver.ask()
    return driver.refused(reason)
