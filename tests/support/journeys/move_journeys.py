"""The journeys of the MoveFirst strategy, each with the outcome that it must have.

Most of them interrupt a move at the moment when it has the most to undo: the old Node is cordoned, the
successor is tainted, and the graceful drain is restarting a Deployment or a Pod has failed.
"""

import json
from collections.abc import Callable
from typing import Final, NamedTuple, override

from hooks import names
from hooks.rotation.model.reasons import Reason
from tests.support.api.live import CLAIM, NODE, POD, REPLICASET, Json
from tests.support.journeys.catalogue import NO_DELETE
from tests.support.journeys.happenings import (
    DRAINING,
    OVER,
    abort,
    always,
    announced,
    both,
    delete_policy,
    delete_pool,
    drains,
    expire,
    freeze,
    has,
    on,
    state,
    wait,
)
from tests.support.journeys.mishaps import Happening, Journey, Run, Strike
from tests.support.journeys.move_surroundings import MoveSurroundings
from tests.support.journeys.safety_journeys import failing, pods_start, unproven
from tests.support.journeys.stage import Stage
from tests.support.objects import scene
from tests.support.objects.rollouts import SINGLE, only_pod, owners
from tests.support.objects.workloads import (
    WorldWithReplicaSets,
    app_of,
    is_ready,
    replica,
    set_drifted,
    sibling,
    with_replicas,
)
from tests.support.objects.world import World, policy

TIMES: Final = {"recoveryTimeout": "1m", "canarySoak": "6s"}

# --- Beginnings. ---


class _WorldWithGracefulDrain(WorldWithReplicaSets):
    @override
    def live(self) -> dict[str, dict[str, Json]]:
        objects, added = super().live(), owners()
        return objects | added | {REPLICASET: objects[REPLICASET] | added[REPLICASET]}


def _moving(*pods: Json) -> World:
    """Return a world in which the successor is up, and the old node has these Pods and a DaemonSet's."""
    world = scene.running(strategy="MoveFirst", cooldownAfter="0s", safety=TIMES)
    scene.drop(world.pods, "web-1")
    for pod in pods:
        pod["spec"]["terminationGracePeriodSeconds"] = 30
    return with_replicas(world, *pods)


def two_workloads() -> World:
    """Return a world whose old node runs both Pods of ``web``, and the only Pod of ``mail``."""
    return _moving(replica("web", "old"), sibling(replica("web", "old")), replica("mail", "old"))


def new_image() -> World:
    """Return a world in which a Pod of ``web`` scouts a new image."""
    return unproven(two_workloads())


def new_image_and_graceful_drain() -> World:
    """Return a world in which the graceful drain restarts a Deployment, whose Pod scouts a new image."""
    world = unproven(_moving(only_pod("old"), replica("mail", "old")))
    return _WorldWithGracefulDrain(**vars(world))


def two_rounds() -> World:
    """Return a world in which each successor has room for one Pod: first ``mail``, and then ``web``."""
    pods = replica("web", "old"), replica("mail", "old")
    for pod in pods:
        pod["spec"]["containers"][0]["resources"]["requests"]["cpu"] = "1500m"
    world = _moving(*pods)
    old = scene.mark(scene.named(world.claims, "old"), round_divisor="2")
    set_drifted(old, scene.FAILED_AT)
    placeholder = scene.named(world.pods, names.PLACEHOLDER_PREFIX + "old")
    placeholder["metadata"]["labels"][names.ROUND_DIVISOR] = "2"
    return world


# --- What there is to wait for. ---


def _record(stage: Stage) -> Json:
    claim = stage.objects[CLAIM].get("old")
    record: Json = json.loads(stage.notes(claim).get(names.MOVE, "{}")) if claim else {}
    return record


def scout_is_starting(stage: Stage) -> bool:
    """Return whether the successor is tainted, which it is while a scout starts there."""
    successor = stage.objects[NODE].get("node-new")
    return successor is not None and bool(successor["spec"].get("taints"))


def is_going_back(stage: Stage) -> bool:
    """Return whether the NodePool records a return that is still under way."""
    return "returned" in _record(stage) and names.RETURNS in stage.notes()


def all_are_scheduled(stage: Stage) -> bool:
    """Return whether the move awaits replacements of both workloads, and these have a node."""
    new = [pod for pod in stage.objects[POD].values() if app_of(pod) and not is_ready(pod)]
    awaited = [each for each in _record(stage).get("workloads", ()) if "awaits_replacement" in each]
    return len(awaited) == 2 and all("nodeName" in pod["spec"] for pod in new)


def web_has_moved(stage: Stage) -> bool:
    """Return whether both Pods of ``web`` are Ready on the successor."""
    pods = (pod for pod in stage.objects[POD].values() if app_of(pod) == "web")
    return all(is_ready(pod) and pod["spec"]["nodeName"] == "node-new" for pod in pods)


def is_awaited_on(app: str, node: str) -> Callable[[Stage], bool]:
    """Return the condition that the app's new Pod is on the Node, and that the move's record awaits it."""

    def holds(stage: Stage) -> bool:
        pod = stage.objects[POD][f"default/{app}-of-old"]
        is_awaited = any(
            "awaits_replacement" in each for each in _record(stage).get("workloads", ())
        )
        return is_awaited and pod["spec"].get("nodeName") == node

    return holds


# --- What happens. ---


def change_to_surge(run: Run) -> None:
    """Give the policy the strategy Surge. From then on, all Pods can start."""
    run.cluster.policies["api"] = policy(cooldownAfter="0s", safety=TIMES)
    run.cluster.touch(run.cluster.policies["api"])
    run.around.failing = frozenset()


def annotate(key: str, value: str | None) -> Callable[[Run], None]:
    """Return the change that sets an annotation of the old NodeClaim, or removes it."""

    def change(run: Run) -> None:
        claim = run.cluster.objects[CLAIM]["old"]
        if value is None:
            del run.cluster.notes(claim)[key]
        else:
            run.cluster.notes(claim)[key] = value
        run.cluster.touch(claim)

    return change


def wipe_pool(run: Run) -> None:
    """Remove all of noderotation's annotations from the NodePool, as `kubectl replace` does."""
    notes = run.cluster.notes()
    for key in [key for key in notes if key.startswith(names.PREFIX)]:
        del notes[key]
    run.cluster.touch(run.cluster.pool)


def may_evict(*, wanted: bool) -> Callable[[Run], None]:
    """Return the change that grants or withdraws the permission to evict Pods."""

    def change(run: Run) -> None:
        run.cluster.may_evict = wanted

    return change


def forget_returns(run: Run) -> None:
    """Remove the record of the returns, as `noderotation resume` does."""
    del run.cluster.notes()[names.RETURNS]
    run.cluster.touch(run.cluster.pool)


def uncordon(run: Run) -> None:
    """Remove the cordon of the old Node, as `kubectl uncordon` does."""
    host = run.cluster.objects[NODE]["node-old"]
    del host["spec"]["unschedulable"]
    run.cluster.touch(host)


def crash_mail(run: Run) -> None:
    """Make the moved Pod of ``mail`` unready."""
    pod = run.cluster.objects[POD]["default/mail-of-old"]
    pod["status"]["conditions"] = [{"type": "Ready", "status": "False"}]
    run.cluster.touch(pod)


# --- The journeys. ---


class Outcome(NamedTuple):
    """How a journey must end."""

    events: tuple[str, ...]
    """The reasons of the Events that are in ``OUTCOMES``, in the order of their creation."""
    claims: tuple[str, ...]
    """Which of the NodeClaims ``old`` and ``new`` still exist."""
    evictions: tuple[str, ...] = ()
    """The accepted evictions in their order. An eviction that the graceful drain denies is not one."""


def _journey(name: str, begins: Callable[[], World], *happens: Happening | Strike) -> Journey:
    return Journey(name, begins, happens, surroundings=MoveSurroundings)


def _in_mid_move(name: str, *what: Callable[[Run], None]) -> Journey:
    """Return a journey on which something happens while the Pod of a restart starts on the successor."""
    happens = (*on(always, failing(SINGLE)), *on(scout_is_starting, *what))
    return _journey(f"{name} in mid-move", new_image_and_graceful_drain, *happens)


def _in_mid_return(name: str, *what: Callable[[Run], None]) -> Journey:
    """Return a journey on which something happens just before a failed Pod is sent back."""
    return _journey(f"{name} in mid-return", new_image, *SCOUT_FAILS, *on(is_going_back, *what))


STARTED, RETURNED = Reason.MOVE_STARTED, Reason.MOVE_RETURNED
COMPLETED, POSTPONED = names.ROTATION_COMPLETED, names.ROTATION_POSTPONED
FAILED, EXPIRED = Reason.ROTATION_FAILED, Reason.ROTATION_EXPIRED
LOST, NOT_PERMITTED = Reason.GOVERNANCE_LOST, Reason.MOVE_NOT_PERMITTED
OUTCOMES: Final = frozenset(
    {STARTED, RETURNED, COMPLETED, POSTPONED, FAILED, EXPIRED, LOST, NOT_PERMITTED}
)
OLD, NEW, BOTH = ("old",), ("new",), ("old", "new")
WEB, WEB_2, MAIL = (f"{pod} from node-old" for pod in ("web-of-old", "web-of-old-2", "mail-of-old"))
WEB_BACK: Final = "web-of-old from node-new"
SCOUT_FAILS: Final = (*on(always, failing("web")), *on(scout_is_starting, wait(2)))
RESTART_FAILS: Final = (*on(always, failing(SINGLE)), *on(scout_is_starting, wait(2)))

MOVE_JOURNEYS: Final[dict[Journey, Outcome]] = {
    _journey("a failed scout is sent back", new_image, *SCOUT_FAILS): Outcome(
        (STARTED, RETURNED), OLD, (WEB, WEB_BACK)
    ),
    _journey("a failed restart is undone", new_image_and_graceful_drain, *RESTART_FAILS): Outcome(
        (STARTED, RETURNED), OLD
    ),
    _journey(
        "one of two workloads is sent back",
        two_workloads,
        *on(always, failing("mail")),
        # Beside healthy Pods, a Pod gets three times recoveryTimeout.
        *on(both(is_awaited_on("mail", "node-new"), web_has_moved), wait(4)),
    ): Outcome((STARTED, RETURNED), BOTH, (WEB, WEB_2, MAIL, "mail-of-old from node-new")),
    _in_mid_move("a freeze", freeze): Outcome((STARTED, POSTPONED), OLD),
    _in_mid_move("an abort", abort): Outcome((STARTED, FAILED), OLD),
    _journey(
        "a change to Surge in mid-move",
        new_image_and_graceful_drain,
        *on(always, failing(SINGLE)),
        # A Pod that could start at once would race with the sync that undoes its restart.
        *on(scout_is_starting, change_to_surge, failing(SINGLE)),
        *on(announced(POSTPONED), failing()),
    ): Outcome((STARTED, POSTPONED, COMPLETED), ()),
    _in_mid_move("the policy is lost", delete_policy): Outcome((STARTED, LOST), BOTH),
    _in_mid_move("no record and no policy", annotate(names.MOVE, None), delete_policy): Outcome(
        (STARTED, LOST), BOTH
    ),
    _in_mid_move("the NodePool is deleted", delete_pool): Outcome((STARTED,), BOTH),
    _in_mid_move("an invalid record", annotate(names.MOVE, "{")): Outcome((STARTED, FAILED), BOTH),
    _in_mid_move("no record", annotate(names.MOVE, None)): Outcome((STARTED, FAILED), BOTH),
    _in_mid_move("an invalid state", annotate(names.STATE, "?")): Outcome((STARTED, FAILED), BOTH),
    _in_mid_move("no state", annotate(names.STATE, None)): Outcome((STARTED, FAILED), BOTH),
    _in_mid_move("a wiped NodePool", wipe_pool): Outcome((STARTED,), BOTH),
    _in_mid_return("a freeze", freeze): Outcome((STARTED, RETURNED), OLD, (WEB, WEB_BACK)),
    _in_mid_return("an abort", abort): Outcome((STARTED, RETURNED), OLD, (WEB, WEB_BACK)),
    _in_mid_return("a change to Surge", change_to_surge): Outcome(
        (STARTED, RETURNED, COMPLETED), NEW, (WEB,)
    ),
    _in_mid_return("a wiped NodePool", wipe_pool): Outcome((STARTED, RETURNED), BOTH, (WEB,)),
    _journey(
        "the node expires in mid-move",
        new_image,
        *on(always, pods_start(wanted=False), drains(wanted=False)),
        *on(scout_is_starting, expire),
        *on(OVER, pods_start(wanted=True), drains(wanted=True)),
    ): Outcome((STARTED, EXPIRED), NEW, (WEB,)),
    _journey("no permission", two_workloads, *on(always, may_evict(wanted=False))): Outcome(
        (NOT_PERMITTED, POSTPONED), OLD
    ),
    _journey(
        "the permission is withdrawn in mid-move",
        two_workloads,
        *on(state("moving"), may_evict(wanted=False)),
    ): Outcome((STARTED, FAILED), OLD),
    _journey(
        "a replacement fails after a crash before the delete",
        two_workloads,
        NO_DELETE,
        *on(DRAINING, failing("mail"), crash_mail),
        *on(state("moving"), failing()),
    ): Outcome((STARTED, COMPLETED), NEW, (WEB, WEB_2, MAIL)),
    # The long journeys come last, so that the syncs that they share with others are struck in a short one.
    _journey("a healthy move", two_workloads): Outcome(
        (STARTED, COMPLETED), NEW, (WEB, WEB_2, MAIL)
    ),
    _journey("two rounds", two_rounds): Outcome((STARTED, STARTED, COMPLETED), NEW, (MAIL, WEB)),
    _journey(
        "the second round goes back",
        two_rounds,
        *on(always, failing("web")),
        *on(is_awaited_on("web", "node-new-1"), wait(2)),
    ): Outcome((STARTED, STARTED, RETURNED), BOTH, (MAIL, WEB, "web-of-old from node-new-1")),
    _journey("a scout and its soak", new_image): Outcome(
        (STARTED, COMPLETED), NEW, (WEB, WEB_2, MAIL)
    ),
    _journey(
        "a user uncordons the old node", two_workloads, *on(state("moving"), uncordon)
    ): Outcome((STARTED, COMPLETED), NEW, (WEB, WEB_2, MAIL)),
    _journey(
        "a second attempt after an undone restart",
        new_image_and_graceful_drain,
        *RESTART_FAILS,
        *on(both(OVER, has(names.RETURNS)), failing(), forget_returns),
    ): Outcome((STARTED, RETURNED, STARTED, COMPLETED), (), (MAIL,)),
}
