"""Several rotations of a pool at once, nodes that have drifted, and pools without a spare node."""

from noderotation.simulator.cluster.controllers import kubelets
from noderotation.simulator.verdict.queries import anchors, has_condition
from noderotation.simulator.verdict.rotations import most_at_once
from tests.support.scenarios.apps import RACES, begin_apps, most_missing
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.manifests import NAMESPACE, READY_AFTER, Shape
from tests.support.scenarios.policies import ALWAYS_OPEN, closed_window, policy
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage


def _each_went_at_the_first_try(driver: RotationDriver, at_once: int | None = None) -> None:
    driver.finish()
    assert sorted(one.claim for one in driver.rotations()) == driver.originals
    assert at_once in {None, most_at_once(driver.rotations())}
    assert driver.complaints(without=RACES if driver.stage.crowded else ()) == []


def _await_machines(driver: RotationDriver, more: int) -> None:
    wanted = len(driver.originals) + more
    driver.stage.wait_until("machines are coming", lambda: len(driver.world.claims()) >= wanted)


@scenario(takes=60, long=True)
def lanes_among_half_empty_nodes(stage: Stage) -> None:
    """Each placeholder would fit on each old node, and all on one: each gets a new one of its own."""
    driver = begin_apps(stage, (1, 1, 1))
    for number, claim in enumerate(driver.originals):
        host = driver.world.node_of(claim)["metadata"]["labels"]["kubernetes.io/hostname"]
        there = {"key": "kubernetes.io/hostname", "operator": "In", "values": [host]}
        liked = [{"weight": 100, "preference": {"matchExpressions": [there]}}]
        affinity = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": liked}}
        driver.world.lodge(f"small{number}", "500m", affinity=affinity)
    for number in range(3):
        stage.api.delete("Deployment", f"{driver.pool}-{number}", NAMESPACE)
    stage.wait_until("the large Pods are gone", lambda: len(driver.world.pods()) == 3)
    driver.world.register_after("8s")
    driver.govern({"parallelism": 3})
    driver.ask()
    _each_went_at_the_first_try(driver, at_once=3)
    assert len({one.host for one in driver.rotations()} - set(driver.originals)) == 3


@scenario(takes=90, long=True)
def lanes_under_tight_limits(stage: Stage) -> None:
    """With room for two more nodes and slow machines, two of four lanes surge, and none fails."""
    driver = begin_apps(stage, (1, 1, 1, 1))
    # KWOK's nodes count towards the limits with what was asked of them: 10 CPUs together.
    stage.api.patch("NodePool", driver.pool, {"spec": {"limits": {"cpu": "18"}}})
    driver.world.register_after("10s")
    driver.govern({"parallelism": 4})
    driver.ask()
    _each_went_at_the_first_try(driver)
    _, second, third, _ = driver.rotations()
    assert second.anchored.revision < driver.deleted().revision < third.anchored.revision


@scenario(takes=60, own_server=True)
def lanes_outlive_their_server(stage: Stage) -> None:
    """A hook server that starts beside three surges takes none of them apart."""
    driver = begin_apps(stage, (1, 1, 1))
    driver.world.register_after("10s")
    driver.govern({"parallelism": 3})
    driver.ask()
    _await_machines(driver, 3)
    stage.hooks.kill()
    stage.hooks.start()
    _each_went_at_the_first_try(driver, at_once=3)
    assert {one for claim in driver.originals for one in driver.states(claim)} == {
        "pending",
        "draining",
    }


@scenario(takes=120, long=True)
def lanes_wait_for_slow_pods(stage: Stage) -> None:
    """Without any budget, no workload is short of two Pods, though lanes are free."""
    slow = dict.fromkeys((READY_AFTER, kubelets.READY_AFTER), "20s")
    driver = begin_apps(stage, (2, 2), Shape(pod_annotations=slow))
    driver.govern({"parallelism": 4, "cooldownAfter": "25s"})
    driver.ask()
    _each_went_at_the_first_try(driver, at_once=2)
    assert most_missing(driver) == {f"{driver.pool}-0": 1, f"{driver.pool}-1": 1}


@scenario(takes=70, long=True)
def one_lane_is_aborted(stage: Stage) -> None:
    """``abort --claim`` takes back one surge; the other goes on, and the spare machine is used later."""
    driver = begin_apps(stage, (1, 1))
    driver.world.register_after("30s")
    driver.govern({"parallelism": 2})
    driver.ask()
    _await_machines(driver, 2)
    lanes = anchors(driver.world.pool())
    ran = stage.command("abort", driver.pool, "--claim", lanes[2])
    assert ran.status == 0, ran.output
    driver.finish([lanes[1]])
    assert [one.gone is not None for one in driver.rotations()] == [True, False]
    assert driver.states(lanes[2]) == ["pending", "failed"]
    assert not driver.world.node_of(lanes[2])["spec"].get("unschedulable")
    driver.amend(surge={"retryBackoff": "1s"})
    driver.finish()
    assert driver.rotations()[-1].host in driver.brought()[:2]


@scenario(takes=70)
def a_full_pool_is_recreated(stage: Stage) -> None:
    """At its limits a pool is renewed node by node, each when the last one's Pods run again."""
    driver = begin_apps(stage, (1, 1), Shape(limits={"cpu": "8"}))
    driver.world.register_after("3s")
    stage.api.apply_objects(policy(driver.pool, surge={"parallelism": 2}, strategy="Recreate"))
    driver.ask()
    _each_went_at_the_first_try(driver, at_once=1)
    assert [one.placeholder for one in driver.rotations()] == [None, None]


@scenario(takes=70, long=True)
def a_fixed_pool_is_recreated(stage: Stage) -> None:
    """A pool with a fixed number of nodes is renewed, and has that number afterwards."""
    driver = begin(stage, Shape(static=2))
    stage.api.apply_objects(policy(driver.pool, strategy="Recreate"))
    driver.ask()
    _each_went_at_the_first_try(driver, at_once=1)
    assert len(driver.world.claims()) == 2


@scenario(takes=90)
def drift_waits_for_the_window(stage: Stage) -> None:
    """Nodes that Karpenter finds drifted are renewed while the window is open, and only then."""
    driver = begin_apps(stage, (1, 1, 1))
    world, shut = driver.world, [closed_window(stage.now())]
    budgets = [{"nodes": "0", "reasons": ["Drifted"]}, {"nodes": "100%"}]
    stage.api.patch("NodePool", driver.pool, {"spec": {"disruption": {"budgets": budgets}}})
    stage.api.apply_objects(
        policy(driver.pool, surge={"parallelism": 2}, rotateDrifted=True, maintenanceWindows=shut)
    )

    def drifted() -> list[str]:
        return [one for one in world.claims() if has_condition(world.claim(one), "Drifted")]

    changed = {"metadata": {"labels": {"image": "new"}}}
    stage.api.patch("NodePool", driver.pool, {"spec": {"template": changed}})
    stage.wait_until("all have drifted", lambda: drifted() == driver.originals)
    # Karpenter looks for nodes to disrupt every 10 s.
    driver.stays("nobody replaces them", lambda: world.claims() == driver.originals, 12)
    assert driver.rotations() == []
    # The third node is checked again only every 10 s, which is about as long as the second one takes.
    for claim in driver.originals:
        world.hold(claim)
    driver.amend(maintenanceWindows=[ALWAYS_OPEN])
    world.release(driver.deleted().name)
    stage.wait_until("the last rotation has started", lambda: len(driver.rotations()) == 3)
    for rotation in driver.rotations()[1:]:
        world.release(rotation.claim)
    _each_went_at_the_first_try(driver, at_once=2)
    assert drifted() == []
    # The changed template is a new revision, so the first node is rotated alone, as a canary.
    canary, second, _ = driver.rotations()
    assert driver.gone(canary.claim).revision < second.anchored.revision
