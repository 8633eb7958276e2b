"""The journeys through the states of workload safety, each with the Events that it must emit.

Their Pods have a Ready condition and a ReplicaSet, so their rotations are verified. The policies have
short times, because a NodePool that verifies a rotation is synced every few seconds.
"""

from collections.abc import Callable
from typing import Any, Final

from hooks import names
from hooks.rotation.model.lane import lane_key
from hooks.rotation.model.reasons import Reason
from tests.support.api.live import CLAIM, NODE, POD
from tests.support.journeys.catalogue import NO_DELETE
from tests.support.journeys.happenings import (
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
from tests.support.journeys.mishaps import Journey, Run
from tests.support.journeys.stage import Stage
from tests.support.journeys.surroundings import edit_template, later
from tests.support.objects import scene
from tests.support.objects.workloads import (
    give_old_image,
    protected,
    replica,
    set_drifted,
    set_ready,
    with_replicas,
)
from tests.support.objects.world import DUE, YOUNG, World, node, nodeclaim, policy

LATER: Final = "2026-11-16T21:00:00Z"
"""A NodeClaim that was created at this time is due, but after the NodeClaim ``old``."""
TIMES: Final = {"recoveryTimeout": "1m", "canarySoak": "30s"}
SECOND_LANE: Final = lane_key(2, names.ACTIVE_ROTATION)

# --- Beginnings. ---


def _verified(world: World, **spec: Any) -> World:
    """Return the world with a Ready Pod as the only workload of the NodeClaim ``old``."""
    scene.drop(world.pods, "web-1")
    defaults: dict[str, Any] = {"cooldownAfter": "20s", "safety": TIMES}
    world.policies = [policy(**defaults | spec)]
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


def patient() -> World:
    """Return a world with two nodes, in which the minute that a lost response costs makes no Pod late."""
    safety = TIMES | {"recoveryTimeout": "90s"}
    return _with_second_node(_verified(scene.running(), safety=safety))


def unproven(world: World) -> World:
    """Return the world with another image on all nodes but the successor, so that a rotation is a canary."""
    give_old_image(*(claim for claim in world.claims if claim["metadata"]["name"] != "new"))
    return world


def one_canary() -> World:
    """Return a world in which the successor of the only due node is up, and has a new image."""
    return unproven(one_node())


def two_lanes() -> World:
    """Return a world in which the second node can start beside the first, which runs two workloads."""
    world = _with_second_node(_verified(scene.running(), parallelism=2))
    world.pods.append(replica("mail", "old"))
    # The second node has proven the successor's image, so the first rotation is no canary.
    give_old_image(world.claims[0])
    return world


def slow_starter() -> World:
    """Return a world with two nodes and one lane. The first node's Pod needed ten minutes to start."""
    world = two_nodes()
    set_ready(scene.named(world.pods, "web-of-old"), later(DUE, 600))
    return world


def long_drain(world: World) -> World:
    """Return the world with a Pod of ``db`` on the NodeClaim ``old``, whose drain may take an hour."""
    world.claims[0]["spec"]["terminationGracePeriod"] = "1h"
    world.pods.append(replica("db", "old"))
    return world


def new_image() -> World:
    """Return a world with two idle lanes, in which new nodes have an image that has run no Pod yet."""
    world = _with_second_node(_verified(scene.idle(), parallelism=2))
    give_old_image(world.claims[0], world.claims[-1])
    return world


def tolerant() -> World:
    """Return a world whose NodePool is halted only by a second failure."""
    safety = TIMES | {"failureThreshold": 2}
    return unproven(_with_second_node(_verified(scene.running(), safety=safety)))


def protected_and_late() -> World:
    """Return a world in which a Pod has ``do-not-disrupt``, and its node expires in ten minutes."""
    world = _verified(scene.idle())
    world.claims[0] = nodeclaim("old", created="2026-11-15T20:10:00Z")
    protected(world.pods[-1])
    return world


def last_window(protection: str) -> World:
    """Return a world with a protected Pod, whose node's last window ends 10 hours before the node expires."""
    world = _verified(scene.idle())
    world.policies[0]["spec"]["maintenanceWindows"][0]["end"] = "20:10"
    world.claims[0] = nodeclaim("old", created="2026-11-16T06:10:00Z")
    protected(world.pods[-1], protection)
    return world


def protected_queue() -> World:
    """Return a world with two protected nodes. The first must start now, or the second would expire."""
    world = _with_second_node(protected_and_late())
    world.claims[0] = nodeclaim("old", created="2026-11-15T20:20:00Z")
    world.claims[-1] = nodeclaim("other", created="2026-11-15T20:20:30Z")
    protected(world.pods[-1])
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


def closes(count: int) -> Callable[[Stage], bool]:
    """Return the condition that the halt is reported, and so is the closing of that many faulty Nodes."""
    return both(
        HALT_IS_REPORTED,
        lambda stage: sum(e["reason"] == names.NODE_CLOSED for e in stage.events.values()) == count,
    )


def is_verified(stage: Stage) -> bool:
    """Return whether the first lane awaits no workload."""
    return '"workloads"' not in stage.notes().get(names.VERIFYING, "")


def pods_start(*, wanted: bool) -> Callable[[Run], None]:
    """Return the change after which the Pods that a drain has moved become Ready, or never do."""

    def change(run: Run) -> None:
        run.around.pods_start = wanted

    return change


def failing(*apps: str) -> Callable[[Run], None]:
    """Return the change after which only the moved Pods of these ReplicaSets do not become Ready."""

    def change(run: Run) -> None:
        run.around.failing = frozenset(apps)

    return change


def blocked(*apps: str) -> Callable[[Run], None]:
    """Return the change after which a drain evicts all Pods but those of these ReplicaSets."""

    def change(run: Run) -> None:
        run.around.blocked = frozenset(apps)

    return change


def rotated(claim: str) -> Callable[[Stage], bool]:
    """Return the condition that the NodeClaim's rotation has completed, and that no lane records it."""
    return lambda stage: (
        any(
            event["reason"] == COMPLETED and f"NodeClaim {claim} " in str(event["note"])
            for event in stage.events.values()
        )
        and not any(
            value == claim or (key.endswith(names.VERIFYING) and f'"claim":"{claim}"' in value)
            for key, value in stage.notes().items()
        )
    )


def successor_is(status: str) -> Callable[[Run], None]:
    """Return the change that sets the status of the first successor's Ready condition."""

    def change(run: Run) -> None:
        host = run.cluster.objects[NODE]["node-new"]
        ready = next(each for each in host["status"]["conditions"] if each["type"] == "Ready")
        ready |= {"status": status, "lastTransitionTime": run.cluster.now}
        run.cluster.touch(host)

    return change


def mail_lands_on_the_successor(run: Run) -> None:
    """Put the moved Pod of ``mail`` beside that of ``web``, so that both fail on the new node."""
    pod = run.cluster.objects[POD]["default/mail-of-old"]
    pod["spec"]["nodeName"] = "node-new"
    run.cluster.touch(pod)


def resume(run: Run) -> None:
    """Remove the record of the halt, as `noderotation resume` does."""
    del run.cluster.notes()[names.VERIFICATION_FAILED]
    run.cluster.touch(run.cluster.pool)


def change_template(run: Run) -> None:
    """Edit the NodePool's template."""
    edit_template(run.cluster)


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
BROKEN, WAITS = names.WORKLOAD_NOT_RECOVERED, names.ROTATION_WAITING
OUTCOMES: Final = frozenset(
    {COMPLETED, POSTPONED, FAILED, HALTED, RESUMED}
    | {names.LAST_CHANCE_TAKEN, BROKEN, WAITS}
    | {Reason.DRIFT_LOOP, Reason.ROTATION_FAILED, Reason.ROTATION_EXPIRED}
)
"""The reasons of the Events by which the course of a journey is compared."""

SAFETY_JOURNEYS: Final[dict[Journey, tuple[str, ...]]] = {
    Journey(
        "the halt ends when the workloads recover",
        one_canary,
        (*BREAK_PODS, *on(closes(1), pods_start(wanted=True))),
    ): (COMPLETED, FAILED, HALTED, RESUMED),
    Journey(
        "one broken workload does not stop the next node",
        patient,
        (*on(always, failing("web")), *on(rotated("other"), failing())),
    ): (COMPLETED, BROKEN, COMPLETED),
    Journey(
        "the second broken workload halts",
        two_nodes,
        (*BREAK_PODS, *on(closes(2), pods_start(wanted=True))),
    ): (COMPLETED, BROKEN, COMPLETED, FAILED, HALTED, RESUMED),
    Journey(
        "a slow workload frees its lane",
        slow_starter,
        (*on(always, failing("web")), *on(rotated("other"), failing())),
    ): (COMPLETED, WAITS, COMPLETED),
    Journey(
        "a blocked drain frees its lane",
        lambda: long_drain(two_nodes()),
        (*on(always, blocked("db")), *on(rotated("other"), blocked())),
    ): (WAITS, COMPLETED, COMPLETED),
    Journey(
        "a blocked drain without a successor frees its lane",
        lambda: long_drain(_with_second_node(_verified(scene.idle(), strategy="Recreate"))),
        (*on(always, blocked("db")), *on(rotated("other"), blocked())),
    ): (WAITS, COMPLETED, COMPLETED),
    Journey(
        "the blocked drain of a canary halts",
        lambda: long_drain(one_canary()),
        (
            *on(always, blocked("db"), failing("web")),
            *on(has(names.WAITING), wait(1)),
            *on(HALT_IS_REPORTED, blocked()),
            *on(rotated("old"), failing()),
        ),
    ): (WAITS, FAILED, HALTED, COMPLETED, RESUMED),
    Journey("a lasting blocker is forced in the last window", lambda: last_window(names.TRUE)): (
        names.LAST_CHANCE_TAKEN,
        COMPLETED,
    ),
    Journey("a blocker that ends before the expiry is not forced", lambda: last_window("316h")): (),
    Journey(
        "the successor turns NotReady and Ready again",
        one_canary,
        (*on(VERIFYING, successor_is("False")), *on(HALT_IS_REPORTED, successor_is("True"))),
    ): (COMPLETED, FAILED, HALTED, RESUMED),
    Journey(
        "the second failure reaches the threshold",
        tolerant,
        (*BREAK_PODS, *on(HALT_IS_REPORTED, resume, pods_start(wanted=True))),
    ): (COMPLETED, FAILED, COMPLETED, FAILED, HALTED),
    Journey(
        "the halt rolls a surge back, and the user resumes",
        two_lanes,
        (
            *BREAK_PODS,
            *on(VERIFYING, mail_lands_on_the_successor),
            *on(both(closes(1), lacks(SECOND_LANE)), resume),
            *on(always, gets_ready, pods_start(wanted=True)),
        ),
        ready=False,
    ): (COMPLETED, FAILED, HALTED, POSTPONED, COMPLETED),
    Journey(
        "the queue causes a last chance",
        protected_queue,
        (*on(VERIFYING, suspend), *on(is_verified, wait(16))),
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
