"""Where the searches about workload safety start. Each world has Pods whose health the search follows."""

from __future__ import annotations

import json
from typing import Any, Final

from hooks import names
from tests.search.around import rules
from tests.search.beginnings import LATER, side_by_side, state_of
from tests.search.explore import Beginning
from tests.support import scene
from tests.support.live import Json
from tests.support.workloads import give_old_image, replica, set_drifted
from tests.support.world import YOUNG, World, node, nodeclaim

SAFETY: Final = {"recoveryTimeout": "5m", "canarySoak": "5m"}
"""With these times, the next phase of the clock ends both a verification and a soak."""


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


def _verifying(name: str, world: World, completed: str, **spec: Any) -> Beginning:
    """Return a beginning in which ``old`` has been rotated, and its Pod is not Ready on the successor."""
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
    }
    scene.mark(world.pool, active_rotation=None, active_rotation_uid=None)
    scene.mark(world.pool, verifying=json.dumps(record), last_rotation_at=completed)
    starting = replica("cart", "new", ready=False)
    made = _beginning(name, world, starting, replica("mail", "third"), **spec)
    moved = frozenset({("", starting["metadata"]["name"])})
    return Beginning(name, made.state._replace(moved=moved), made.rules)


def _awaits_recovery() -> Beginning:
    world = _one_surge()
    world.claims.append(nodeclaim("third", created=LATER))
    world.nodes.append(node("third", created=LATER))
    return _verifying("a lane awaits recovery", world, scene.DELETED)


def _times_out() -> Beginning:
    """Return a beginning whose first lane is about to fail verification beside a surge in the second."""
    world, long_ago = side_by_side("third"), "2026-11-29T19:54:00Z"
    return _verifying("a verification times out", world, long_ago, parallelism=2)


def _two_canaries() -> Beginning:
    world = side_by_side("third")
    give_old_image(scene.named(world.claims, "old"), scene.named(world.claims, "third"))
    pods = replica("cart", "old"), replica("mail", "third")
    # The second lane's surge outlasts one step of the clock, so that the lane can wait for the soak.
    return _beginning("two lanes, a new image", world, *pods, parallelism=2, readyTimeout="10m")


def _degraded(name: str, **claim: Any) -> Beginning:
    """Return a beginning in which the only Ready Pod of a workload of two is on the old node."""
    world = _one_surge()
    world.claims[0] = nodeclaim("old", scene.INDUCED, **claim)
    return _beginning(name, world, replica("cart", "old"), replica("cart", "far", ready=False))


def _drifted() -> Beginning:
    world = _one_surge()
    world.claims[0] = nodeclaim("old", scene.INDUCED, created=YOUNG)
    set_drifted(world.claims[0], scene.FAILED_AT)
    scene.mark(world.pool, for_drift="old")
    return _beginning("drift", world, rotateDrifted=True)


def safety_beginnings() -> tuple[Beginning, ...]:
    """Return all beginnings about workload safety."""
    return (
        _awaits_recovery(),
        _times_out(),
        _two_canaries(),
        _degraded("a degraded workload"),
        _degraded("the last chance", created="2026-11-15T20:10:00Z"),
        _drifted(),
    )
