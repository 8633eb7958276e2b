"""Where the searches about the MoveFirst strategy start. The real syncs lead up to each beginning."""

from collections.abc import Callable
from functools import cache
from typing import Final

from hooks import names
from tests.support.api.live import DEPLOYMENT, Json
from tests.support.journeys.way_back import HOLD_WHILE
from tests.support.objects import scene
from tests.support.objects.rollouts import SINGLE, only_pod
from tests.support.objects.workloads import app_of, fail_to_pull, give_old_image, replica, sibling
from tests.support.objects.world import template
from tests.support.search.apps import unready
from tests.support.search.around import Rules, helpful, rules
from tests.support.search.beginnings import state_of
from tests.support.search.clock import in_next_phase
from tests.support.search.explore import Beginning
from tests.support.search.move_judge import record_of
from tests.support.search.rest import core, whole_pass
from tests.support.search.state import State, find, put
from tests.support.search.things import changed, thing

SAFETY: Final = {"recoveryTimeout": "4m", "canarySoak": "5m"}
"""With these times, the next phase of the clock makes a replacement late, and ends a soak."""
LONGEST: Final = 20
"""The most steps that may lead up to a beginning."""


def move_rules(strategy: str, safety: Json = SAFETY) -> Rules:
    """Return the rules of a search that also changes the strategy, damages records and forges requests."""

    def with_strategy(name: str) -> Rules:
        return rules(safety=safety, cooldownAfter="0s", strategy=name)

    others = (name for name in ("MoveFirst", "Surge", "Recreate") if name != strategy)
    return with_strategy(strategy)._replace(
        other_strategies=tuple(with_strategy(name).normal for name in others),
        on_hold=rules(safety=safety | HOLD_WHILE, cooldownAfter="0s", strategy=strategy).normal,
    )


def successor_is_up(policies: Rules, *pods: Json, has_new_image: bool = False) -> State:
    """Return a state with only the NodeClaim ``old``, which runs these Pods, and its successor."""
    world = scene.running()
    scene.drop(world.claims, "young")
    scene.drop(world.nodes, "node-young")
    world.pods += pods
    if has_new_image:
        give_old_image(scene.named(world.claims, "old"))
    state = state_of(world, policies.normal)
    if any(app_of(pod) == SINGLE for pod in pods):
        return state._replace(deployment=thing(DEPLOYMENT, template("deployment")))
    return state


def until(state: State, is_reached: Callable[[State], bool]) -> State:
    """Return the first state that fits, as the syncs and the surroundings go on undisturbed."""
    for _ in range(LONGEST):
        if is_reached(state):
            return state
        synced = whole_pass(state)
        state = synced if synced != state else core(next(helpful(state)).happens())
    raise AssertionError("The syncs do not lead to the beginning.")


def is_decided(state: State) -> bool:
    """Return whether the first lane has decided to delete its node."""
    return state.pool is not None and state.pool.note(names.ACTIVE_ROTATION_STATE) is not None


def _successor_is_closed(state: State) -> bool:
    successor = find(state.nodes, "node-new")
    return successor is not None and successor.note(names.CLOSED_FOR) is not None


def _with_late_scout(policies: Rules, *pods: Json) -> State:
    """Return a state in which the scout has had its time, and in which no Pod starts on a new node."""
    state = successor_is_up(policies, *pods, has_new_image=True)
    return in_next_phase(until(state._replace(has_bad_image=True), _successor_is_closed))


def _with_failing_scout(policies: Rules, *pods: Json) -> State:
    """Return a state in which the scout reports an error, and still has time to recover."""
    state = successor_is_up(policies, *pods, has_new_image=True)
    state = until(state._replace(has_bad_image=True), _successor_is_closed)
    (scout,) = unready(state)
    # The fault is the node's. After a fault of the registry, an only Pod would have no time left.
    failing = changed(scout, lambda pod: fail_to_pull(pod, "no space left"))
    return state._replace(apps=put(state.apps, failing))


def _without_registry(policies: Rules, *pods: Json) -> State:
    """Return a state in which the scout is on the successor, and is about to fail its pull."""
    state = successor_is_up(policies, *pods, has_new_image=True)
    state = until(state._replace(has_bad_image=True), _successor_is_closed)
    return state._replace(is_registry_down=True)


def _is_soaking(state: State) -> bool:
    return "recovered" in record_of(find(state.claims, "old"))


@cache
def move_beginnings() -> tuple[Beginning, ...]:
    """Return all beginnings about moves."""
    move_first, surge = move_rules("MoveFirst"), move_rules("Surge")
    cart, mail = replica("cart", "old"), replica("mail", "old")
    second = sibling(replica("cart", "old"))
    replicas = successor_is_up(move_first, cart, second)
    scouts = successor_is_up(move_first, cart, mail, has_new_image=True)
    canary = successor_is_up(move_first, cart, has_new_image=True)
    return (
        Beginning("a canary soaks", until(canary, _is_soaking), move_first),
        Beginning("a scout is failing", _with_failing_scout(move_first, cart, mail), move_first),
        Beginning("an only Pod cannot pull", _without_registry(move_first, cart, mail), move_first),
        Beginning("a replica cannot pull", _without_registry(move_first, cart, second), move_first),
        Beginning("a move is decided", until(replicas, is_decided), move_first),
        Beginning("a scout is starting", until(scouts, _successor_is_closed), move_first),
        Beginning("a scout is late", _with_late_scout(move_first, cart, mail), move_first),
        Beginning("a restart is late", _with_late_scout(move_first, only_pod("old")), move_first),
        Beginning("a surge is decided", until(successor_is_up(surge, cart), is_decided), surge),
    )
