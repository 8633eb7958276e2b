"""One rotation of the claim ``old``, stage by stage, as worlds to start a case from.

Each stage is what the cluster holds after the passes before it; every
function gives a fresh world. Times: the attempt began at STARTED, the delete was decided at DECIDED.
"""

from collections.abc import Callable
from typing import Any

from hooks import names
from tests.support.objects.world import (
    YOUNG,
    Json,
    World,
    node,
    nodeclaim,
    nodepool,
    placeholder,
    policy,
    uid_of,
    workload,
)

STARTED = "2026-11-29T19:58:00Z"
BROUGHT = "2026-11-29T19:58:10Z"
DECIDED = "2026-11-29T19:59:00Z"
DELETED = "2026-11-29T19:59:10Z"
ANCHOR = {"active-rotation": "old", "active-rotation-uid": uid_of("old")}
DECISION = {"active-rotation-state": "draining", "draining-at": DECIDED}
SURGE_DECISION = DECISION | {"surge-wait": "1m0s"}
PENDING = {"state": "pending", "started-at": STARTED}
INDUCED = PENDING | {"surge-claim": "new"}
DRAINING = INDUCED | {"state": "draining"}
FALLBACK = ANCHOR | DECISION | {"rotation-mode": "forceful-fallback"}
LATE = "2026-11-15T20:05:00Z"
"""Created then, a claim's deadline is five minutes away: less than t_rot."""
FAILED_AT = "2026-11-29T19:00:00Z"
FAILED = {"state": "failed", "failed-at": FAILED_AT, "retry-count": "1"}


def idle(**spec: Any) -> World:
    """No rotation: ``old`` is due, ``young`` is not; ``spec`` goes to the policy."""
    return World(
        policies=[policy(**spec)],
        claims=[nodeclaim("old"), nodeclaim("young", created=YOUNG)],
        nodes=[node("old"), node("young", created=YOUNG)],
        pods=[workload("web-1", "old"), daemon("old")],
    )


def daemon(on: str) -> Json:
    """A Pod of a DaemonSet on the Node of claim ``on``."""
    return workload(f"agent-{on}", on, "100m", "128Mi", kind="DaemonSet", name="agent")


def anchored(**spec: Any) -> World:
    """The anchor is written, and nothing else."""
    world = idle(**spec)
    world.pool = nodepool(ANCHOR)
    return world


def pending(**spec: Any) -> World:
    """The claim is pending, its Node frozen and cordoned; there is no placeholder yet."""
    world = anchored(**spec)
    world.claims[0] = nodeclaim("old", PENDING)
    world.nodes[0] = node("old", frozen_for="old", cordoned=True)
    return world


def bound(phase: str = "Pending", **spec: Any) -> World:
    """Karpenter has brought ``new``, and the placeholder is bound to its Node."""
    world = pending(**spec)
    world.claims.append(nodeclaim("new", created=BROUGHT))
    world.nodes.append(node("new", created=BROUGHT))
    world.pods += [placeholder("old", phase, "new"), daemon("new")]
    return world


def running(**spec: Any) -> World:
    """The placeholder runs; the claim names its host, which is frozen."""
    world = bound("Running", **spec)
    world.claims[0] = nodeclaim("old", INDUCED)
    world.nodes[2] = node("new", frozen_for="old", created=BROUGHT)
    return world


def decided(**spec: Any) -> World:
    """The NodePool says that the delete is decided."""
    world = running(**spec)
    world.pool = nodepool(ANCHOR | SURGE_DECISION)
    return world


def draining(**spec: Any) -> World:
    """The claim says that it drains, and isn't deleted yet."""
    world = decided(**spec)
    world.claims[0] = nodeclaim("old", DRAINING)
    return world


def deleted(**spec: Any) -> World:
    """Karpenter drains the candidate; the placeholder is gone."""
    world = draining(**spec)
    world.claims[0] = nodeclaim("old", DRAINING, deleted=DELETED)
    world.pods = [pod for pod in world.pods if pod["metadata"]["namespace"] != names.NAMESPACE]
    return world


def fallback(**spec: Any) -> World:
    """The anchor and the decision of a rotation without a successor are written."""
    world = idle(**{"forcefulFallback": {"enabled": True}} | spec)
    world.pool = nodepool(FALLBACK)
    world.claims[0] = nodeclaim("old", created=LATE)
    world.nodes[0] = node("old", created=LATE)
    return world


def failed(**spec: Any) -> World:
    """A failed claim, anchored again: its backoff of 30m is over."""
    world = anchored(**spec)
    world.claims[0] = nodeclaim("old", FAILED)
    return world


def without_pods(world: World) -> World:
    """The same with no placeholder."""
    world.pods = [pod for pod in world.pods if pod["metadata"]["namespace"] != names.NAMESPACE]
    return world


def mark(thing: Json, **marks: str | None) -> Json:
    """Sets (or with None removes) annotations of ours; underscores stand for hyphens."""
    notes = thing["metadata"].setdefault("annotations", {})
    for key, value in marks.items():
        full = names.PREFIX + key.replace("_", "-")
        if value is None:
            notes.pop(full, None)
        else:
            notes[full] = value
    return thing


def where(world: World, *changes: Callable[[World], object]) -> World:
    """The world after some changes to it."""
    for change in changes:
        change(world)
    return world


def pool(**marks: str | None) -> Callable[[World], object]:
    """A change of the pool's annotations."""
    return lambda world: mark(world.pool, **marks)


def named(things: list[Json], name: str) -> Json:
    """The object of that name."""
    return next(thing for thing in things if thing["metadata"]["name"] == name)


def drop(things: list[Json], name: str) -> None:
    """Takes an object out of a list."""
    things.remove(named(things, name))
