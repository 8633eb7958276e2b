"""Where the searches about dead Pods start. ``third`` and ``other`` are Drifted, and ``new`` is current."""

from typing import Final

from tests.support.objects import scene
from tests.support.objects.workloads import recreate, replica, set_drifted
from tests.support.objects.world import YOUNG, World, node, nodeclaim
from tests.support.search.around import rules
from tests.support.search.beginnings import state_of
from tests.support.search.clock import LAST
from tests.support.search.explore import Beginning
from tests.support.search.safety_beginnings import SAFETY

DIED: Final = "2026-11-29T19:00:00Z"
DRIFTED: Final = "2026-11-29T19:30:00Z"


def _beginning(name: str, phase: int, *drifted: str) -> Beginning:
    world = World()
    for each in (*drifted, "new"):
        world.claims.append(nodeclaim(each, created=YOUNG))
        world.nodes.append(node(each, created=YOUNG))
    for each in drifted:
        set_drifted(scene.named(world.claims, each), DRIFTED)
    dead = replica("cart", "third")
    recreate(dead, "node-third", DIED)
    world.pods.append(dead)
    spec = {"cooldownAfter": "0s", "rotateDrifted": True, "drift": {"repairOutsideWindows": True}}
    holding = SAFETY | {"holdWhile": [{"name": "alerts", "query": "ALERTS"}]}
    policies = rules(safety=SAFETY, **spec)._replace(
        on_hold=rules(safety=holding, **spec).normal, forges_repairs=True
    )
    # No Pod has ever worked on the current node.
    state = state_of(world, policies.normal, phase)._replace(unproven=True)
    return Beginning(name, state, policies)


def repair_beginnings() -> tuple[Beginning, ...]:
    """Return all beginnings with a dead Pod."""
    return (
        _beginning("a Pod is dead by day", LAST, "third", "other"),
        _beginning("a Pod is dead in a window", 0, "third"),
    )
