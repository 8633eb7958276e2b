"""Where the searches about workload safety start. Each world has Pods whose health the search follows."""

import json
from dataclasses import replace
from typing import Any, Final

from hooks import names
from tests.support.api.live import POD, Json
from tests.support.objects import scene
from tests.support.objects.job_worlds import job_pod
from tests.support.objects.workloads import give_old_image, recreate, replica, set_drifted
from tests.support.objects.world import DUE, YOUNG, World, node, nodeclaim, uid_of
from tests.support.search.around import rules
from tests.support.search.beginnings import LATER, side_by_side, state_of
from tests.support.search.explore import Beginning
from tests.support.search.things import thing

SAFETY: Final = {"recoveryTimeout": "5m", "canarySoak": "5m"}
"""With these times, the next phase of the clock ends both a verification and a soak."""
TIMED_OUT: Final = "2026-11-29T19:54:00Z"
"""The ``recoveryTimeout`` of a rotation that completed at this time is over when the search begins."""
CANARY: Final = {"canary": True, "old": ["image-old"]}
WEB: Final = "bb2bd496"
"""The hash by which a rotation reserves the ReplicaSet ``web``."""


def _beginning(name: str, world: World, *pods: Json, **spec: Any) -> Beginning:
    # Without a cooldown, only the verification keeps a lane from being reused.
    policies = rules(safety=SAFETY, cooldownAfter="0s", **spec)
    world.pods += pods
    return Beginning(name, state_of(world, policies[0]), policies)


def _one_surge() -> World:
    """Return a world with only the NodeClaim ``old`` and its successor, on which the placeholder runs."""
    world = scene.running()
    scene.drop(world.claims, "young")
    scene.drop(world.nodes, "node-young")
    return world


def _verifying(
    name: str, world: World, completed: str, more: Json | None = None, **spec: Any
) -> Beginning:
    """Return a beginning in which ``old`` has been rotated, and its Pod is not Ready on the successor.

    ``more`` has further members of the rotation's record.
    """
    scene.drop(world.claims, "old")
    scene.drop(world.nodes, "node-old")
    scene.drop(world.pods, names.PLACEHOLDER_PREFIX + "old")
    template = world.pool["metadata"]["annotations"][names.NODEPOOL_HASH_ANNOTATION]
    record = {
        "claim": "old",
        "started": "2026-11-29T19:50:00Z",
        "workloads": [["default", "ReplicaSet", "cart", 1]],
        "old": ["", template],
        "new": ["", template],
        "successor": "node-new",
        "template": template,
        "completed": completed,
        **(more or {}),
    }
    scene.mark(world.pool, active_rotation=None, active_rotation_uid=None)
    scene.mark(world.pool, verifying=json.dumps(record), last_rotation_at=completed)
    starting = _recreated("cart", "new", completed)
    made = _beginning(name, world, starting, replica("mail", "third"), **spec)
    moved = frozenset({("", starting["metadata"]["name"])})
    return replace(made, state=made.state._replace(moved=moved, unproven="canary" in record))


def _recreated(app: str, on: str, at: str) -> Json:
    pod = replica(app, on)
    recreate(pod, f"node-{on}", at)
    return pod


def _with_due(world: World, *claims: str) -> World:
    world.claims += [nodeclaim(name, created=LATER) for name in claims]
    world.nodes += [node(name, created=LATER) for name in claims]
    return world


def _awaits(name: str, completed: str, **record: Any) -> Beginning:
    """Return a beginning in which the NodeClaim ``third`` waits for the only lane's verification."""
    return _verifying(name, _with_due(_one_surge(), "third"), completed, record)


def corrected(name: str, **spec: Any) -> Beginning:
    """Return a beginning in which a canary is about to fail, and the image has changed again since."""
    world = _with_due(_one_surge(), "third")
    set_drifted(scene.named(world.claims, "new"), scene.DELETED)
    # The healthy node is due, so only the halt keeps it from being rotated.
    return _verifying(name, world, TIMED_OUT, CANARY, **spec)


def _blocked_drain() -> Beginning:
    """Return a beginning in which a Pod has not left ``old``. Only ``other`` shares that Pod's workload."""
    world = _with_due(scene.without_pods(_one_surge()), "other", "third")
    world.claims[0] = nodeclaim("old", scene.DRAINING, deleted=scene.DECIDED)
    scene.mark(world.pool, **scene.SURGE_DECISION, workloads=WEB)
    made = _beginning("a drain only waits", world)
    return replace(made, state=made.state._replace(ours=frozenset({uid_of("old")})))


def _busy() -> Beginning:
    made = _beginning("a Job is running", _with_due(World(), "old"))
    return replace(made, state=made.state._replace(jobs=(thing(POD, job_pod("old")),)))


def _last_window(name: str, down_since: str) -> Beginning:
    """Return a beginning with a degraded workload, whose node expires 10 hours after its last window."""
    world = _one_surge()
    world.claims[0] = nodeclaim("old", scene.INDUCED, created="2026-11-16T06:10:00Z")
    scene.mark(world.pool, last_chance="old")
    return _beginning(name, world, replica("cart", "old"), _recreated("cart", "far", down_since))


def _times_out() -> Beginning:
    """Return a beginning whose first lane is about to fail verification beside a surge in the second."""
    world = side_by_side("third")
    return _verifying("a verification times out", world, TIMED_OUT, CANARY, parallelism=2)


def _two_canaries() -> Beginning:
    world = side_by_side("third")
    give_old_image(scene.named(world.claims, "old"), scene.named(world.claims, "third"))
    pods = replica("cart", "old"), replica("mail", "third")
    # The second lane's surge outlasts one step of the clock, so that the lane can wait for the soak.
    return _beginning("two lanes, a new image", world, *pods, parallelism=2, readyTimeout="10m")


def _degraded() -> Beginning:
    """Return a beginning in which the only Ready Pod of a workload of two is on the old node."""
    world = _one_surge()
    world.claims[0] = nodeclaim("old", scene.INDUCED)
    pods = replica("cart", "old"), replica("cart", "far", ready=False)
    return _beginning("a degraded workload", world, *pods)


def _last_minutes() -> Beginning:
    """Return a beginning with a workload that has long been degraded, whose node is about to expire."""
    world = _one_surge()
    world.claims[0] = nodeclaim("old", scene.INDUCED, created="2026-11-15T20:10:00Z")
    pods = replica("cart", "old"), _recreated("cart", "far", DUE)
    return _beginning("the last chance", world, *pods)


def _drifted() -> Beginning:
    world = _one_surge()
    world.claims[0] = nodeclaim("old", scene.INDUCED, created=YOUNG)
    set_drifted(world.claims[0], scene.FAILED_AT)
    scene.mark(world.pool, for_drift="old")
    return _beginning("drift", world, rotateDrifted=True)


def safety_beginnings() -> tuple[Beginning, ...]:
    """Return all beginnings about workload safety."""
    return (
        _awaits("a lane awaits recovery", scene.DELETED),
        _awaits("a workload is broken", TIMED_OUT),
        _awaits("a workload is slow", TIMED_OUT, startups=[["ReplicaSet default/cart", 600]]),
        corrected("a faulty node is Drifted"),
        _blocked_drain(),
        _busy(),
        _last_window("a lasting blocker", DUE),
        _last_window("a blocker that may end", YOUNG),
        _times_out(),
        _two_canaries(),
        _degraded(),
        _last_minutes(),
        _drifted(),
    )
