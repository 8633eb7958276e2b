"""Scenarios in which workloads must not be worse off than with Karpenter alone."""

from dataclasses import replace
from datetime import timedelta
from functools import partial

from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.podstatus import is_pull_failing
from noderotation.simulator.cluster.objects import name_of, uid_of
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.queries import CLOSED, annotation, is_ready, label, node_of
from tests.support.scenarios.apps import RACES, begin_apps, begin_members, budget_over
from tests.support.scenarios.driver import SETTLED_FOR, RotationDriver
from tests.support.scenarios.faults import PROBED_POD, fail_pod, set_image
from tests.support.scenarios.job_stream import outcome_of, stream
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, NAMESPACE, Shape, job, lodgers
from tests.support.scenarios.policies import ALWAYS_OPEN, DAYS, SAFETY
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.reports import is_report
from tests.support.scenarios.stage import Object, Stage

_EXPIRES_THIS_WEEK = Shape(lifetime="72h", grace="5s")
_SYNCED = "example.com/synced"
"""An annotation in the NodePool's template that has no effect on the nodes."""


@scenario(takes=45)
def a_degraded_quorum_is_not_forced(stage: Stage) -> None:
    """While one of three members is down, the others stay, even in their nodes' last window."""
    driver = begin_members(stage, (3,), _EXPIRES_THIS_WEEK)
    world = driver.world
    down, *healthy = world.pods()
    # A rotation of this node would repair the member.
    world.annotate_node(down["spec"]["nodeName"], {DO_NOT_DISRUPT: "true"})
    fail_pod(world, name_of(down))
    _add_budget(stage, budget_over(driver.pool), healthy=2)
    _open_last_window(driver)
    warning = driver.refused("DisruptionNotAllowed")
    driver.stays("nothing starts", lambda: not driver.rotations())

    assert f"PodDisruptionBudget {driver.pool}, which allows no disruption" in warning
    assert "will not force the drain" in warning
    assert _still_run(stage, healthy)


@scenario(takes=25)
def an_autoscaled_replica_is_not_forced(stage: Stage) -> None:
    """A single replica is not forced through its PDB if an autoscaler can add a second one."""
    driver = begin_apps(stage, (1,), _EXPIRES_THIS_WEEK)
    app = f"{driver.pool}-0"
    _keep_only_replica(stage, app)
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": app}
    stage.api.apply_objects(
        {
            "apiVersion": "autoscaling/v2",
            "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": app, "namespace": NAMESPACE},
            "spec": {"scaleTargetRef": target, "minReplicas": 1, "maxReplicas": 3},
        }
    )
    _open_last_window(driver)

    assert f"HorizontalPodAutoscaler {app} can add a Pod" in driver.refused("DisruptionNotAllowed")


@scenario(takes=300, long=True)
def blocked_drains_take_no_lane(stage: Stage) -> None:
    """While two forced drains wait for a grace period of a day, the only lane rotates the healthy nodes."""
    driver = begin_apps(stage, (1, 1), replace(_EXPIRES_THIS_WEEK, grace="24h"))
    world, blocked, pods = driver.world, driver.originals, driver.world.pods()
    apps = [str(label(pod, "app")) for pod in pods]
    for app in apps:
        _keep_only_replica(stage, app)
    world.live_for("720h")
    healthy = [_claim_of(driver, pod) for pod in world.lodge("healthy", "2500m", 2)]
    _open_last_window(driver, minutes_left=60)
    driver.deleted()
    for claim in healthy:
        driver.ask_for(claim)
    for claim in blocked:
        driver.deleted(claim)
    for claim in healthy:
        driver.reported("RotationCompleted", claim)
    for claim in blocked:
        driver.reported("RotationWaiting", claim)
    assert _still_run(stage, pods)

    for app in apps:
        stage.api.delete("PodDisruptionBudget", app, NAMESPACE)
    _await_end(driver, *blocked)
    assert sorted(driver.reports()) == [("RotationCompleted", c) for c in sorted(blocked + healthy)]
    assert driver.complaints(without=RACES) == []


@scenario(takes=150, long=True)
def a_deleted_image_tag_halts_nothing(stage: Stage) -> None:
    """If one app's image cannot be pulled, a Warning quotes the cause and the other nodes are rotated."""
    driver = begin_apps(stage, (1, 1, 1), Shape(node_annotations={MISSING_IMAGES: "deleted"}))
    world = driver.world
    # The old nodes still have the image.
    for node in world.ready_nodes():
        world.annotate_node(node, {MISSING_IMAGES: None})
    victim = lodgers(driver.pool, "victim", "1")
    victim["spec"]["template"]["metadata"]["annotations"] = PROBED_POD
    victim["spec"]["template"]["spec"]["containers"][0]["image"] = "deleted"

    def only_the_victim_fails() -> bool:
        pods = world.pods()
        return any(map(is_pull_failing, pods)) and sum(map(is_ready, pods)) == 5

    with stage.probing():
        stage.api.apply_objects(victim)
        first = _claim_of(driver, *world.await_lodgers("victim"))
        # Leave no capacity for the victim on the other old nodes.
        world.lodge("filler", "1", 2)
        driver.govern()
        driver.ask_for(first)
        driver.reported("RotationCompleted", first)
        stage.wait_until("the pull fails", only_the_victim_fails)
    _time_out_verification(driver)
    for claim in sorted(set(driver.originals) - {first}):
        driver.ask_for(claim)
    _await_end(driver, *driver.originals)

    warning = driver.reported("WorkloadNotRecovered", driver.pool).object
    assert warning["type"] == "Warning"
    assert f"Deployment {NAMESPACE}/{name_of(victim)} did not recover" in warning["message"]
    assert "ImagePullBackOff" in warning["message"]
    assert not _was_reported(driver, "RotationHalted")
    assert driver.complaints(without=RACES) == []


@scenario(takes=200, long=True)
def template_edits_cost_no_healthy_node(stage: Stage) -> None:
    """A bad image costs one healthy node however often the template is edited, and a fix ends the halt."""

    def fails_on_edit(edit: str) -> bool:
        assert sum(driver.kept(claim)() for claim in driver.originals) >= 2
        failing = (p for p in world.pods() if p["status"]["phase"] == "Running" and not is_ready(p))
        nodes = (stage.api.find_one("Node", pod["spec"]["nodeName"]) for pod in failing)
        return any(annotation(node, _SYNCED) == edit for node in nodes) and driver.unanchored()

    with stage.probing():
        driver = begin_apps(stage, (1, 1, 1), Shape(grace="2m", pod_annotations=PROBED_POD))
        world = driver.world
        set_image(world, "never")
        driver.govern(safety=SAFETY | {"recoveryTimeout": "10s"})
        driver.ask()
        driver.reported("RotationHalted", driver.pool)
        for edit in ("monday", "tuesday"):
            template = {"metadata": {"annotations": {_SYNCED: edit}}}
            stage.api.patch("NodePool", driver.pool, {"spec": {"template": template}})
            stage.wait_until(f"the trial of {edit} fails", partial(fails_on_edit, edit))
            _await_end(driver)
            driver.stays("nothing else starts", partial(fails_on_edit, edit))
        assert not _was_reported(driver, "RotationResumed")

        world.annotate_pool(due_before=None)
        set_image(world, None)
        driver.reported("RotationResumed", driver.pool)
        driver.rest()

    assert len(set(driver.originals) - set(world.claims())) == 1
    assert driver.complaints(without=RACES) == []


@scenario(takes=200, long=True)
def busy_ci_nodes_are_rotated_by_default(stage: Stage) -> None:
    """Nodes that always run protected Jobs are closed and rotated without spec.jobs, and no Job is killed."""
    driver = begin_apps(stage, (1, 1), Shape(grace="5s"))
    # Each node has capacity for two of the four Pods, and no two Pods finish together.
    for seconds in (37, 43, 53, 59):
        runner = stream(driver.pool, f"ci{seconds}", f"{seconds}s", "600m", 1)
        runner["spec"]["template"]["metadata"]["annotations"][DO_NOT_DISRUPT] = "true"
        stage.api.apply_objects(runner)
    driver.world.await_lodgers("job", 4)
    driver.govern()
    driver.ask()
    _await_end(driver, *driver.originals)

    outcome = outcome_of(driver.changes)
    assert (outcome.killed, outcome.most_closed) == (0, 1)
    assert outcome.succeeded >= 4
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]
    assert driver.complaints(without=RACES) == []


@scenario(takes=200, long=True)
def a_closed_node_is_not_consolidated(stage: Stage) -> None:
    """Of two nodes that thin out alike, Karpenter spares the one that is closed and still runs a Job."""
    driver = begin_apps(stage, (1,))
    world, (claim,) = driver.world, driver.originals
    stage.api.apply_objects(job(driver.pool, "1"))
    (pod,) = world.await_lodgers("job")
    # The first two fill a second node. The third one's node has capacity for "small" and for the Job.
    for name, cpu in (("large", "2500m"), ("small", "1"), ("other", "1500m")):
        world.lodge(name, cpu)
    assert len(world.claims()) == 3
    driver.govern(jobs={})
    driver.ask_for(claim)
    driver.reported("NodeClosed", claim)
    for name in ("0", "large"):
        stage.api.delete("Deployment", f"{driver.pool}-{name}", NAMESPACE)
    disruption = {
        "consolidationPolicy": "WhenEmptyOrUnderutilized",
        "consolidateAfter": "0s",
        "budgets": [{"nodes": "0", "reasons": ["Drifted"]}, {"nodes": "100%"}],
    }
    stage.api.patch("NodePool", driver.pool, {"spec": {"disruption": disruption}})
    stage.wait_until("Karpenter consolidates a node", lambda: len(world.claims()) < 3)
    # Karpenter looks for a consolidation every 10 seconds, and validates it for 15.
    driver.stays("the Job runs", lambda: _still_run(stage, [pod]), 40.0)
    assert driver.kept(claim)()
    assert label(world.node_of(claim), CLOSED)

    # Karpenter would race the rotation for the empty node.
    stage.api.patch(
        "NodePool", driver.pool, {"spec": {"disruption": {"budgets": [{"nodes": "0"}]}}}
    )
    stage.api.patch("Pod", name_of(pod), {"status": {"phase": "Succeeded"}}, NAMESPACE, "status")
    _await_end(driver, claim)
    assert driver.reports() == [("RotationCompleted", claim)]


def _open_last_window(driver: RotationDriver, minutes_left: int = 8) -> None:
    """Apply a policy whose weekly window is about to end. It is the last one of the original nodes."""
    driver.world.live_for("720h")
    start, end = (driver.stage.now() + timedelta(minutes=offset) for offset in (-240, minutes_left))
    window = {"days": [DAYS[start.weekday()]], "start": f"{start:%H:%M}", "end": f"{end:%H:%M}"}
    driver.govern(maintenanceWindows=[ALWAYS_OPEN | window])
    # A node does not become due by itself in the window in which it was created.
    for claim in driver.originals:
        driver.ask_for(claim)


def _add_budget(stage: Stage, budget: Object, *, healthy: int) -> None:
    def has_counted() -> bool:
        status = stage.api.get("PodDisruptionBudget", name_of(budget), NAMESPACE).get("status", {})
        return bool(status.get("currentHealthy") == healthy)

    stage.api.apply_objects(budget)
    stage.wait_until("the PDB has counted its Pods", has_counted)


def _keep_only_replica(stage: Stage, app: str) -> None:
    spec = {"minAvailable": 1, "selector": {"matchLabels": {"app": app}}}
    _add_budget(stage, budget_over(app) | {"spec": spec}, healthy=1)


def _time_out_verification(driver: RotationDriver) -> None:
    """Shorten recoveryTimeout only for the current verification, so that no healthy Pod can miss it."""
    driver.amend(safety={"recoveryTimeout": "10s"})
    _await_end(driver)
    driver.amend(safety={"recoveryTimeout": None})


def _await_end(driver: RotationDriver, *claims: str) -> None:
    """Wait until the NodeClaims are rotated and nothing is in progress, even if some Pods are not Ready."""
    for claim in claims:
        driver.reported("RotationCompleted", claim)
    driver.stage.wait_until(f"{driver.pool} is idle", driver.is_idle)
    driver.stage.pause(SETTLED_FOR)
    driver.stage.catch_up(driver.pool)


def _claim_of(driver: RotationDriver, pod: Object) -> str:
    def names_the_node(change: Change) -> bool:
        return driver.is_claim(change, None) and node_of(change.object) == pod["spec"]["nodeName"]

    return driver.stage.wait_for(f"the NodeClaim of {name_of(pod)}", names_the_node).name


def _still_run(stage: Stage, pods: list[Object]) -> bool:
    found = (stage.api.find_one("Pod", name_of(pod), NAMESPACE) for pod in pods)
    return [uid_of(pod) for pod in found if pod and is_ready(pod)] == list(map(uid_of, pods))


def _was_reported(driver: RotationDriver, reason: str) -> bool:
    return any(is_report(change, reason) for change in driver.changes)
