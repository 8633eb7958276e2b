"""Where the searches about the managed budgets start. The real syncs lead up to each beginning."""

from functools import cache

from tests.support.objects import scene
from tests.support.objects.workloads import replica
from tests.support.objects.world import YOUNG, World, node, nodeclaim
from tests.support.search.around import Rules, rules
from tests.support.search.beginnings import state_of
from tests.support.search.clock import LAST, in_next_phase
from tests.support.search.explore import Beginning
from tests.support.search.move_beginnings import SAFETY
from tests.support.search.rest import whole_pass
from tests.support.search.state import BudgetFacts, State


def _rules() -> Rules:
    spec = {"safety": SAFETY, "cooldownAfter": "0s", "strategy": "MoveFirst", "rotateDrifted": True}
    releasing = rules(manageBudgets=False, **spec).normal
    return rules(manageBudgets=True, **spec)._replace(without_budgets=releasing)


def _state_of(world: World, policies: Rules) -> State:
    return state_of(world, policies.normal)._replace(budgets=BudgetFacts())


def _quiet() -> World:
    return World(claims=[nodeclaim("young", created=YOUNG)], nodes=[node("young", created=YOUNG)])


def _after_a_rotation(policies: Rules) -> State:
    """Return a state in which the pause after the last rotation is over, and the block is due for renewal."""
    world = _quiet()
    scene.mark(world.pool, last_rotation_at=scene.DELETED)
    return whole_pass(_state_of(world, policies))._replace(phase=LAST)


def _between_rotations(policies: Rules) -> State:
    """Return a state in which the pause after the last rotation is over, and the next node has become due."""
    world = World()
    scene.mark(world.pool, last_rotation_at="2026-11-29T19:03:00Z")
    paused = whole_pass(_state_of(world, policies))
    assert paused.pool is not None
    due = World(paused.pool.copy(), claims=[nodeclaim("old")], nodes=[node("old")])
    due.pods.append(replica("cart", "old"))
    return in_next_phase(state_of(due, policies.normal)._replace(budgets=paused.budgets))


def _before_a_move(policies: Rules) -> State:
    """Return a state in which a successor is up, and the budgets have not been written yet."""
    world = scene.running()
    scene.drop(world.claims, "young")
    scene.drop(world.nodes, "node-young")
    world.pods.append(replica("cart", "old"))
    return _state_of(world, policies)


@cache
def budget_beginnings() -> tuple[Beginning, ...]:
    """Return all beginnings about the managed budgets."""
    policies = _rules()
    return (
        Beginning("a NodePool has no budgets yet", _state_of(_quiet(), policies), policies),
        Beginning("a pause is over", _after_a_rotation(policies), policies),
        Beginning("a pause ends before a move", _between_rotations(policies), policies),
        Beginning("a move needs a pause", _before_a_move(policies), policies),
    )
