"""Where the searches about dead Pods start. Without a halt, only the NodeClaim ``new`` is not Drifted."""

from dataclasses import replace
from typing import Final

from tests.support.api.live import Json
from tests.support.objects import scene
from tests.support.objects.workloads import recreate, replica, set_drifted
from tests.support.objects.world import YOUNG, World, node, nodeclaim
from tests.support.search.around import rules
from tests.support.search.beginnings import state_of
from tests.support.search.clock import LAST
from tests.support.search.deployments import store, store_pods
from tests.support.search.explore import Beginning
from tests.support.search.safety_beginnings import SAFETY, corrected

DIED: Final = "2026-11-29T19:00:00Z"
DRIFTED: Final = "2026-11-29T19:30:00Z"
RELAPSED: Final = "2026-11-29T22:00:00Z"
HEALS_BY_DAY: Final[Json] = {"rotateDrifted": True, "drift": {"repairOutsideWindows": True}}


def _never_ready(pod: Json) -> Json:
    recreate(pod, pod["spec"]["nodeName"], DIED)
    return pod


def _relapsed(pod: Json) -> Json:
    """Return the Pod as one that has worked until hours after the drift, so that nothing blames its node."""
    pod["status"]["startTime"] = DIED
    pod["status"]["conditions"] = [
        {"type": "Ready", "status": "False", "lastTransitionTime": RELAPSED}
    ]
    return pod


def _beginning(
    name: str, phase: int, drifted: tuple[str, ...], *pods: Json, detaches: bool = False
) -> Beginning:
    world = World()
    for each in (*drifted, "new"):
        world.claims.append(nodeclaim(each, created=YOUNG))
        world.nodes.append(node(each, created=YOUNG))
    for each in drifted:
        set_drifted(scene.named(world.claims, each), DRIFTED)
    world.pods += pods
    safety = SAFETY | {"detachPods": detaches}
    spec = HEALS_BY_DAY | {"cooldownAfter": "0s"}
    holding = safety | {"holdWhile": [{"name": "alerts", "query": "ALERTS"}]}
    policies = rules(safety=safety, **spec)._replace(
        on_hold=rules(safety=holding, **spec).normal, forges_healing=True
    )
    # No Pod has ever worked on the current node.
    state = state_of(world, policies.normal, phase)._replace(unproven=True)
    return Beginning(name, state, policies)


def _of_store(
    name: str, *pods: Json, min_available: int = 0, has_bad_image: bool = False
) -> Beginning:
    """Return a beginning by day, in which these are all Pods of the Deployment."""
    made = _beginning(name, LAST, ("third",), *pods, detaches=True)
    state = made.state._replace(
        deployment=store(len(pods)), min_available=min_available, has_bad_image=has_bad_image
    )
    return replace(made, state=state)


def _halted() -> Beginning:
    made = corrected("a halt blames a dead Pod's node", **HEALS_BY_DAY)
    return replace(made, state=made.state._replace(phase=LAST))


def healing_beginnings() -> tuple[Beginning, ...]:
    """Return all beginnings with a dead Pod."""
    dead = _never_ready(replica("cart", "third"))
    relapsed = _relapsed(*store_pods("third", 1))
    hung = map(_never_ready, store_pods("third", 2))
    return (
        _beginning("a Pod is dead by day", LAST, ("third", "other"), dead),
        _beginning("a Pod is dead in a window", 0, ("third",), dead),
        _of_store("a dead Pod may recover", relapsed),
        _of_store("a dead Pod's replacement fails too", relapsed, has_bad_image=True),
        _of_store("a PDB keeps two dead Pods", *hung, min_available=1),
        _halted(),
    )
