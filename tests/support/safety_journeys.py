"""The journeys through the states of workload safety, each with the Events that it must emit.

Their Pods have a Ready condition and a ReplicaSet, so their rotations are verified. The policies have
short times, because a NodePool that verifies a rotation is synced every few seconds.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from hooks import names
from hooks.rotation.model.lane import lane_key
from hooks.rotation.model.reasons import Reason
from tests.support import scene
from tests.support.happenings import (
    DECIDED,
    DRAINING,
    always,
    announced,
    both,
    bound,
    gets_ready,
    has,
    lacks,
    on,
    suspend,
    wait,
)
from tests.support.journeys import NO_DELETE
from tests.support.live import CLAIM, NODE
from tests.support.mishaps import Journey, Run
from tests.support.workloads import give_old_image, replica, set_drifted, with_replicas
from tests.support.world import YOUNG, World, node, nodeclaim, policy

LATER: Final = "2026-11-16T21:00:00Z"
"""A NodeClaim that was created at this time is due, but after the NodeClaim ``old``."""
TIMES: Final = {"recoveryTimeout": "1m", "canarySoak": "30s"}
SECOND_LANE: Final = lane_key(2, names.ACTIVE_ROTATION)

# --- Beginnings. ---


def _verified(world: World, **spec: Any) -> World:
    """Return the world with a Ready Pod as the only workload of the NodeClaim ``old``."""
    scene.drop(world.pods, "web-1")
    world.policies = [policy(**{"cooldownAfter": "20s", "safety": TIMES} | spec)]
    return with_replicas(world, replica("web", "old"))


def _with_second_node(world: World) -> World:
    world.claims.append(nodeclaim("other", created=LATER))
    world.nodes.append(node("other", created=LATER))
    world.pods.append(replica("shop", "other"))
    return world


def one_node() -> World:
    """Return a world in which the successor of the only due node is up."""
    return _verified(scene.running())


def two_nodes() -> World:
    """Return a world in which a second node waits for the only lane."""
    return _with_second_node(one_node())


def two_lanes() -> World:
    """Return a world in which the second node can start beside the first."""
    return _with_second_node(_verified(scene.running(), parallelism=2))


def new_image() -> World:
    """Return a world with two idle lanes, in which new nodes have an image that has run no Pod yet."""
    world = _with_second_node(_verified(scene.idle(), parallelism=2))
    give_old_image(world.claims[0], world.claims[-1])
    return world


def tolerant() -> World:
    """Return a world whose NodePool is halted only by a second failure."""
    return _with_second_node(_verified(scene.running(), safety=TIMES | {"failureThreshold": 2}))


def protected_and_late() -> World:
    """Return a world in which a Pod has ``do-not-disrupt``, and its node expires in ten minutes."""
    world = _verified(scene.idle())
    world.claims[0] = nodeclaim("old", created="2026-11-15T20:10:00Z")
    world.pods[-1]["metadata"]["annotations"] = {names.DO_NOT_DISRUPT: names.TRUE}
    return world


def protected_queue() -> World:
    """Return a world with two protected nodes. The first must start now, or the second would expire."""
    world = _with_second_node(protected_and_late())
    world.claims[0] = nodeclaim("old", created="2026-11-15T20:20:00Z")
    world.claims[-1] = nodeclaim("other", created="2026-11-15T20:20:30Z")
    world.pods[-1]["metadata"]["annotations"] = {names.DO_NOT_DISRUPT: names.TRUE}
    return world


def drifted(since: str = scene.FAILED_AT) -> World:
    """Return a world in which the NodeClaim ``old`` is due only because it drifted at the time ``since``."""
    world = _verified(scene.idle(), rotateDrifted=True)
    world.claims[0] = nodeclaim("old", created=YOUNG)
    set_drifted(world.claims[0], since)
    return world


# --- What there is to wait for, and what happens. ---

VERIFYING: Final = has(names.VERIFYING)
HALT_IS_REPORTED: Final = announced(names.ROTATION_HALTED)


def pods_start(*, wanted: bool) -> Callable[[Run], None]:
    """Return the change after which the Pods that a drain has moved become Ready, or never do."""

    def change(run: Run) -> None:
        run.around.pods_start = wanted

    return change


def successor_is(status: str) -> Callable[[Run], None]:
    """Return the change that sets the status of the first successor's Ready condition."""

    def change(run: Run) -> None:
        host = run.cluster.objects[NODE]["node-new"]
        ready = next(each for each in host["status"]["conditions"] if each["type"] == "Ready")
        ready |= {"status": status, "lastTransitionTime": run.cluster.now}
        run.cluster.touch(host)

    return change


def resume(run: Run) -> None:
    """Remove the record of the halt, as `noderotation resume` does."""
    del run.cluster.notes()[names.VERIFICATION_FAILED]
    run.cluster.touch(run.cluster.pool)


def change_template(run: Run) -> None:
    """Change the hash that Karpenter computes from the NodePool's template."""
    run.cluster.notes()[names.NODEPOOL_HASH_ANNOTATION] = "changed"
    run.cluster.touch(run.cluster.pool)


def end_drift(run: Run) -> None:
    """Remove the Drifted condition of the NodeClaim ``old``."""
    claim = run.cluster.objects[CLAIM]["old"]
    set_drifted(claim, None)
    run.cluster.touch(claim)


def new_nodes_drift(run: Run) -> None:
    """Make each new NodeClaim Drifted from its creation."""
    run.around.born_drifted = True


# --- The journeys. ---

BREAK_PODS: Final = on(DECIDED, pods_start(wanted=False))
COMPLETED, POSTPONED = names.ROTATION_COMPLETED, names.ROTATION_POSTPONED
FAILED, HALTED, RESUMED = (
    names.VERIFICATION_HAS_FAILED,
    names.ROTATION_HALTED,
    names.ROTATION_RESUMED,
)
OUTCOMES: Final = frozenset(
    {COMPLETED, POSTPONED, FAILED, HALTED, RESUMED}
    | {names.LAST_CHANCE_TAKEN, names.WORKLOAD_NOT_RECOVERED}
    | {Reason.DRIFT_LOOP, Reason.ROTATION_FAILED, Reason.ROTATION_EXPIRED}
)
"""The reasons of the Events by which the course of a journey is compared."""

SAFETY_JOURNEYS: Final[dict[Journey, tuple[str, ...]]] = {
    Journey(
        "the halt ends when the workloads recover",
        one_node,
        (*BREAK_PODS, *on(HALT_IS_REPORTED, pods_start(wanted=True))),
    ): (COMPLETED, FAILED, HALTED, RESUMED),
    Journey(
        "the halt ends when the template changes",
        one_node,
        (*BREAK_PODS, *on(HALT_IS_REPORTED, change_template, suspend)),
    ): (COMPLETED, FAILED, HALTED, RESUMED),
    Journey(
        "the successor turns NotReady and Ready again",
        one_node,
        (*on(VERIFYING, successor_is("False")), *on(HALT_IS_REPORTED, successor_is("True"))),
    ): (COMPLETED, FAILED, HALTED, RESUMED),
    Journey(
        "the second failure reaches the threshold",
        tolerant,
        (*BREAK_PODS, *on(HALT_IS_REPORTED, resume)),
    ): (COMPLETED, FAILED, COMPLETED, FAILED, HALTED),
    Journey(
        "the halt rolls a surge back, and the user resumes",
        two_lanes,
        (
            *BREAK_PODS,
            *on(both(HALT_IS_REPORTED, lacks(SECOND_LANE)), resume),
            *on(always, gets_ready, pods_start(wanted=True)),
        ),
        ready=False,
    ): (COMPLETED, FAILED, HALTED, POSTPONED, COMPLETED),
    Journey(
        "the queue causes a last chance",
        protected_queue,
        (*on(VERIFYING, suspend), *on(has(names.LAST_VERIFIED), wait(16))),
    ): (names.LAST_CHANCE_TAKEN, COMPLETED),
    Journey("the last chance, with a crash before the delete", protected_and_late, (NO_DELETE,)): (
        names.LAST_CHANCE_TAKEN,
        COMPLETED,
    ),
    Journey("the drift vanishes during the surge", drifted, on(bound, end_drift)): (POSTPONED,),
    Journey(
        "the drift vanishes after a crash before the delete",
        drifted,
        (NO_DELETE, *on(DRAINING, end_drift)),
    ): (POSTPONED,),
    Journey(
        "every new node drifts", lambda: drifted(YOUNG), on(has(names.DRIFT_PROBE), new_nodes_drift)
    ): (Reason.DRIFT_LOOP, POSTPONED),
    # The long journeys come last, so that the syncs that they share with others are struck in a short one.
    Journey("the workloads recover", two_nodes): (COMPLETED, COMPLETED),
    Journey("a canary soaks before the second lane starts", new_image): (COMPLETED, COMPLETED),
}
"""Each journey, with the reasons of its Events that are in ``OUTCOMES``, in the order of their creation."""
