"""Where the searches start: a pool with two claims that are due, before or amid a rotation."""

from hooks import names
from tests.support.api.live import CLAIM, NODE, POD, POOL
from tests.support.objects import scene
from tests.support.objects.workloads import app_of
from tests.support.objects.world import World, node, nodeclaim, placeholder, uid_of
from tests.support.search.around import rules
from tests.support.search.explore import Beginning
from tests.support.search.state import Groups, State, shown
from tests.support.search.things import Thing, thing

LATER = "2026-11-16T21:00:00Z"
"""Created then, a claim is due, after ``old``."""


def state_of(world: World, policy: Thing, phase: int = 0) -> State:
    """The state of a world, with every cache up to date."""
    empty = Groups(None, (), (), ())
    state = State(
        pool=thing(POOL, world.pool),
        claims=tuple(sorted((thing(CLAIM, c) for c in world.claims), key=lambda t: t.name)),
        nodes=tuple(sorted((thing(NODE, n) for n in world.nodes), key=lambda t: t.name)),
        pods=tuple(thing(POD, p) for p in world.pods
                   if p["metadata"]["namespace"] == names.NAMESPACE),
        policy=policy,
        phase=phase,
        before=empty,
        apps=tuple(sorted((thing(POD, p) for p in world.pods if app_of(p)), key=lambda t: t.name)),
    )  # fmt: skip
    tries = tuple((claim.uid, 1) for claim in state.claims if claim.note(names.STATE) is not None)
    return state._replace(before=shown(state), tries=tries)


def _two(world: World) -> World:
    """Both claims are due; nothing else is there."""
    scene.drop(world.claims, "young")
    scene.drop(world.nodes, "node-young")
    world.claims.append(nodeclaim("other", created=LATER))
    world.nodes.append(node("other", created=LATER))
    return world


def side_by_side(name: str) -> World:
    """A second lane's successor is up as well; the Pods came after both anchors."""
    world = scene.running()
    scene.drop(world.claims, "young")
    scene.drop(world.nodes, "node-young")
    anchor = {names.ACTIVE_ROTATION: name, names.ACTIVE_ROTATION_UID: uid_of(name)}
    world.pool["metadata"]["annotations"] |= {f"lane-2.{k}": v for k, v in anchor.items()}
    world.claims += [
        nodeclaim(name, scene.PENDING | {"surge-claim": "new-1"}, created=LATER),
        nodeclaim("new-1", created=scene.BROUGHT),
    ]
    world.nodes += [node(name, frozen_for=name, cordoned=True), node("new-1", frozen_for=name)]
    world.pods.append(placeholder(name, "Running", "new-1"))
    return world


def beginnings() -> tuple[Beginning, ...]:
    """Return the beginnings whose Pods have no ReplicaSet, so that no rotation is verified."""
    surge, fallback = rules(), rules(forcefulFallback={"enabled": True})
    late = _two(scene.idle())
    late.claims[0] = nodeclaim("old", created=scene.LATE)
    late.nodes[0] = node("old", created=scene.LATE)
    lanes, three = rules(parallelism=2), _two(scene.running())
    three.claims.append(nodeclaim("third", created=LATER))
    three.nodes.append(node("third", created=LATER))
    return (
        Beginning("idle", state_of(_two(scene.idle()), surge[0]), surge),
        Beginning("running", state_of(_two(scene.running()), surge[0]), surge),
        Beginning("a deadline is near", state_of(late, fallback[0]), fallback),
        Beginning("the window closes", state_of(late, fallback[0], phase=3), fallback),
        Beginning("failed", state_of(_two(scene.failed()), surge[0]), surge),
        Beginning("two lanes", state_of(three, lanes[0]), lanes),
        Beginning("two successors", state_of(side_by_side("third"), lanes[0]), lanes),
        Beginning("two lanes, one workload", state_of(side_by_side("other"), lanes[0]), lanes),
    )
