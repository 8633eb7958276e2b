"""Where the searches about a shared workload start. The real syncs lead up to each beginning.

The Deployment has eight Pods, of which three may be on nodes in rotation, and two may be missing. Two Pods
run on ``east``, one on ``west``, and one on ``north``, which therefore has to wait.
"""

from collections.abc import Callable
from functools import cache
from typing import Final

from hooks import names
from tests.support.objects.workloads import is_ready
from tests.support.objects.world import DUE, World, node, nodeclaim
from tests.support.search import passes
from tests.support.search.apps import node_of, reports_error, unready
from tests.support.search.around import HEAD_START, Rules, helpful, rules
from tests.support.search.beginnings import LATER, state_of
from tests.support.search.clock import in_next_phase
from tests.support.search.deployments import store, store_pods
from tests.support.search.explore import Beginning
from tests.support.search.move_beginnings import SAFETY
from tests.support.search.rest import core, whole_pass
from tests.support.search.state import SharedFacts, State, shown

LONGEST: Final = 60
"""The most steps that may lead up to a beginning."""


def _idle(policies: Rules, *due: str) -> State:
    world = World()
    for name in due:
        created = LATER if name == "north" else DUE
        world.claims.append(nodeclaim(name, created=created))
        world.nodes.append(node(name, created=created))
        world.pods += store_pods(name, 2 if name == "east" else 1)
    world.pods += store_pods("far", 8 - len(world.pods))
    return state_of(world, policies.normal)._replace(deployment=store(8), shared=SharedFacts())


def _until(state: State, is_reached: Callable[[State], bool], *delayed: str) -> State:
    """Return the first state that fits. The surroundings go first, so that the lanes keep in step.

    Nothing happens whose name ends with one of ``delayed``.
    """
    for _ in range(LONGEST):
        if is_reached(state):
            return state
        free = (move for move in helpful(state) if move.cost == 0)
        move = next((each for each in free if not each.name.endswith(delayed)), None)
        state = whole_pass(state) if move is None else core(move.happens())
    raise AssertionError("The syncs do not lead to the beginning.")


def _are_both_decided(state: State) -> bool:
    assert state.pool is not None
    return sum(key.endswith(names.ACTIVE_ROTATION_STATE) for key in state.pool.notes) == 2


def _are_both_moving(state: State) -> bool:
    return sum(claim.note(names.MOVE) is not None for claim in state.claims) == 2


def _has_scout_arrived(state: State) -> bool:
    return any(is_ready(pod.obj) and node_of(pod).startswith("node-new") for pod in state.apps)


def _has_pull_failed(state: State) -> bool:
    return any(map(reports_error, state.apps))


def _are_two_starting(state: State) -> bool:
    return sum(bool(node_of(pod)) for pod in unready(state)) == 2


def _moving(policies: Rules, *due: str) -> State:
    """Return a state in which two moves have begun, and no Pod has been evicted."""
    # No Pod is evicted until the placeholder is gone.
    state = _until(_idle(policies, *due), _are_both_decided, "is gone")
    return _until(state._replace(seconds=HEAD_START), _are_both_moving, "is gone")


def _starting(state: State) -> State:
    """Return the state after each move has evicted its last Pod, and both replacements have a node."""
    scouted = _until(state, _has_scout_arrived)
    # The last sync begins the wait for them.
    return whole_pass(_until(scouted, _are_two_starting, "becomes Ready"))


def _with_one_pod_evicted(state: State) -> State:
    """Return the state after a sync in which the hook server has died after the first eviction."""
    state = passes.begin(state, shown(state))
    while not any(unready(state)):
        assert state.flight is not None
        state = passes.write_on(state, state.flight)
    return core(state)


@cache
def shared_beginnings() -> tuple[Beginning, ...]:
    """Return all beginnings about a shared workload."""
    policies = rules(
        safety=SAFETY, cooldownAfter="0s", strategy="MoveFirst", parallelism=3, maxUnavailable="40%"
    )
    moving = _moving(policies, "east", "west")
    scouted = _until(moving, _has_scout_arrived)
    starting = _starting(moving)
    full = _starting(_moving(policies, "east", "west", "north"))
    failing = _with_one_pod_evicted(scouted)._replace(has_bad_image=True, is_registry_down=True)
    failed = whole_pass(_until(failing, _has_pull_failed))
    # Beside a healthy Pod, a Pod without an error has three times `recoveryTimeout`.
    late = in_next_phase(in_next_phase(starting))
    return (
        Beginning("two moves share a workload", scouted, policies),
        Beginning("a shared scout cannot start", moving._replace(has_bad_image=True), policies),
        Beginning("two shared Pods are starting", starting, policies),
        Beginning("a share is full", full, policies),
        Beginning("a shared workload cannot pull", failing, policies),
        Beginning("a shared Pod goes back", in_next_phase(failed), policies),
        Beginning("two shared Pods are slow", late, policies),
        Beginning("two shared Pods are late", late._replace(has_bad_image=True), policies),
    )
