"""What goes on around the passes: Karpenter, the scheduler, kubelets, operators and the clock.

Each move has a name, a cost, and the state that it leads to.
"""

from collections.abc import Callable, Iterator
from functools import cache, partial
from typing import Any, Final, NamedTuple

from hooks import names
from tests.support.api.live import CLAIM, NODE
from tests.support.journeys.metamodel import POLICY
from tests.support.objects.workloads import is_ready
from tests.support.objects.world import node, nodeclaim, policy
from tests.support.search import apps, budget_edits, detaching, evictions, safety_judge
from tests.support.search.clock import CLOCK, LAST, in_next_phase, now_of
from tests.support.search.deployments import REPLICA_SET
from tests.support.search.judge import FROZEN
from tests.support.search.move_judge import waits_for_the_scheduler
from tests.support.search.promises import LANES, ready
from tests.support.search.state import State, after, drop, find, put
from tests.support.search.things import (
    Thing,
    going,
    noted,
    tainted,
    thing,
    with_condition,
    with_spec,
    with_status,
)

BORN: Final = tuple(text[:-2] + "9Z" for text in CLOCK)
"""When a fresh node is born: some seconds into the phase."""
MOST_BORN: Final = 2
FRESH: Final = "node-new"
SCHEDULER_DELAY: Final = 3
"""The seconds that pass between a failure and the eviction that sends the failed Pod back."""
HEAD_START: Final = 20
"""The seconds after which no move waits for another lane to place its Pods."""


class Rules(NamedTuple):
    """The policy, and what a user may turn it into."""

    normal: Thing
    suspended: Thing
    other_strategies: tuple[Thing, ...] = ()
    """Only a search that has these also damages the records of a move, and forges requests."""
    on_hold: Thing | None = None
    """The policy with a query that holds."""
    forges_healing: bool = False
    without_budgets: Thing | None = None
    """The policy with ``manageBudgets: false``. A search that has it also edits the budgets."""


class Move(NamedTuple):
    """One thing that can happen."""

    name: str
    cost: int
    happens: Callable[[], State]


# --- what helps ---


def helpful(state: State) -> Iterator[Move]:
    """What Karpenter, the scheduler and kubelets do sooner or later."""
    for pod in state.pods:
        if pod.deleting:
            yield Move(f"{pod.name} is gone", 0, partial(_bury, state, pod))
        elif "nodeName" not in pod.obj["spec"]:
            yield from _scheduled(state, pod)
        elif pod.obj["status"]["phase"] == "Pending":
            yield Move(f"{pod.name} runs", 0, partial(_phase, state, pod, "Running"))
    for claim in state.claims:
        if claim.deleting:
            yield Move(f"{claim.name} is gone", 0, partial(_vanish, state, claim))
    yield from _workloads(state)
    for pod in state.jobs:
        rest = drop(state.jobs, pod.name)
        yield Move(f"{pod.name} finishes", 0, partial(state._replace, jobs=rest))


def _workloads(state: State) -> Iterator[Move]:
    for pod in apps.unready(state):
        if apps.can_start(state, pod):
            started = apps.ready_since(pod, now_of(state))
            yield Move(f"{pod.name} becomes Ready", 0, partial(_app, state, started))
        elif state.is_registry_down and apps.node_of(pod) and not apps.reports_error(pod):
            failing = apps.with_failed_pull(pod)
            yield Move(f"the pull of {pod.name} fails", 0, partial(_app, state, failing))
    for steps in (detaching.scale_downs, evictions.placements, evictions.rollout_steps):
        for name, new in steps(state):
            yield Move(name, 0, new._replace)
    if state.flight is None and waits_for_the_scheduler(state):
        seconds = state.seconds + SCHEDULER_DELAY
        yield Move("some seconds pass", 0, partial(state._replace, seconds=seconds))
    elif state.flight is None and _may_await_another_lane(state):
        seconds = state.seconds + HEAD_START
        yield Move("some seconds pass", 0, partial(state._replace, seconds=seconds))


def _may_await_another_lane(state: State) -> bool:
    """Return whether a shared Pod has become Ready in this very second, on a successor that is closed."""
    if state.shared is None:
        return False
    closed = {host.name for host in state.nodes if host.note(names.CLOSED_FOR)}
    arrived = (pod for pod in state.apps if apps.ready_at(pod) == now_of(state))
    return any(apps.node_of(pod) in closed for pod in arrived)


def _app(state: State, pod: Thing) -> State:
    return state._replace(apps=put(state.apps, pod))


def _bury(state: State, pod: Thing) -> State:
    return after(state, pods=drop(state.pods, pod.name))


def _phase(state: State, pod: Thing, phase: str) -> State:
    return after(state, pods=put(state.pods, with_status(pod, "phase", phase)))


def _scheduled(state: State, pod: Thing) -> Iterator[Move]:
    free = [host for host in state.nodes if _takes(state, host)]
    good = {host.name for host in free if _stays(state, host) and _is_free(state, pod, host)}
    for host in free:
        cost = 0 if host.name in good else 1
        yield Move(f"{pod.name} is bound to {host.name}", cost, partial(_bind, state, pod, host))
    born = sum(1 for claim in state.claims if claim.name.startswith("new-"))
    if not good and born < MOST_BORN:
        yield Move("Karpenter brings a node", 0, partial(_bring, state))


def _takes(state: State, host: Thing) -> bool:
    spec = host.obj["spec"]
    shut = spec.get("unschedulable") or spec.get("taints")
    full = host.name in state.lived_on or any(apps.node_of(pod) == host.name for pod in state.apps)
    return not shut and not full and host.name != "node-old"


def _is_free(state: State, pod: Thing, host: Thing) -> bool:
    """Whether the terms that keep lanes apart let it go there; a stale scheduler may not mind."""
    if "podAntiAffinity" not in pod.obj["spec"].get("affinity", {}):
        return True
    taken = any(other.obj["spec"].get("nodeName") == host.name for other in state.pods)
    return not taken and host.note(names.SURGE_FOR) in {None, pod.note(names.SURGE_FOR)}


def _stays(state: State, host: Thing) -> bool:
    """Whether a Node is a fresh one, and not one that goes: Karpenter taints those soon."""
    claim = find(state.claims, host.name.removeprefix("node-"))
    return host.name.startswith(FRESH) and claim is not None and not claim.deleting


def _bind(state: State, pod: Thing, host: Thing) -> State:
    bound = with_condition(with_spec(pod, "nodeName", host.name), "PodScheduled", "True")
    return after(state, pods=put(state.pods, bound))


@cache
def _born(name: str, created: str) -> tuple[Thing, Thing]:
    return thing(CLAIM, nodeclaim(name, created=created)), thing(NODE, node(name, created=created))


def _bring(state: State) -> State:
    everything = (*state.claims, *state.nodes, *state.before.claims, *state.before.nodes,
                  *state.pods)  # fmt: skip
    number = next(n for n in range(1, 9) if not any(f"new-{n}" in one.key for one in everything))
    claim, host = _born(f"new-{number}", BORN[state.phase])
    return after(state, claims=put(state.claims, claim), nodes=put(state.nodes, host))


def _vanish(state: State, claim: Thing) -> State:
    """A claim is gone, with its Node; a placeholder there terminates for a while."""
    where = claim.obj["status"]["nodeName"]
    there = [pod for pod in state.pods if pod.obj["spec"].get("nodeName") == where]
    return after(
        state,
        claims=drop(state.claims, claim.name),
        nodes=drop(state.nodes, where),
        pods=put(state.pods, *(going(pod, now_of(state)) for pod in there)),
        apps=apps.moved_off(state, claim),
        moved=safety_judge.without_recovered(state, where),
        unproven=safety_judge.may_be_unproven(state, claim),
        lived_on=state.lived_on - {where},
        planted=frozenset(pair for pair in state.planted if pair[0] != where),
    )


# --- what doesn't ---


def cluster(state: State) -> Iterator[Move]:
    """What Karpenter, the scheduler and kubelets may do at the wrong moment."""
    for claim in state.claims:
        if not claim.deleting:
            yield Move(f"Karpenter deletes {claim.name}", 1, partial(_expire, state, claim))
    for pod in state.pods:
        if not pod.deleting:
            yield Move(f"{pod.name} is preempted", 1, partial(_preempt, state, pod))
            if pod.obj["status"]["phase"] == "Running":
                yield Move(f"{pod.name} fails", 1, partial(_phase, state, pod, "Failed"))
    for host in state.nodes:
        if host.name.startswith(FRESH):
            yield from _host(state, host)
    yield from _crashes(state)
    if state.flight is None and state.old is None and state.phase < LAST:
        yield Move("time passes", 1, partial(in_next_phase, state))


def _crashes(state: State) -> Iterator[Move]:
    for pod in state.apps:
        # The Deployment's Pods outside the NodePool are alike, so the first stands for all.
        is_alike = pod.name.startswith(f"{REPLICA_SET}-far") and not pod.name.endswith("-1")
        if is_ready(pod.obj) and not is_alike:
            yield Move(f"{pod.name} crashes", 1, partial(_app, state, apps.crashed(pod)))


def reprieves(state: State) -> Iterator[Move]:
    """Yield the moves that end a drift or a halt. They cost nothing, but nothing depends on them."""
    for claim in state.claims:
        if claim.value.drifted:
            claims = put(state.claims, apps.without_drift(claim))
            yield Move(f"the drift of {claim.name} ends", 0, partial(after, state, claims=claims))
    if state.pool is not None and state.pool.note(names.VERIFICATION_FAILED):
        resume = partial(_note, state, state.pool, names.VERIFICATION_FAILED, None)
        yield Move("an operator resumes", 0, resume)


def _expire(state: State, claim: Thing) -> State:
    return after(state, claims=put(state.claims, going(claim, now_of(state))))


def removed(pods: tuple[Thing, ...], pod: Thing, now: str) -> tuple[Thing, ...]:
    """The Pods after one is deleted: a bound one terminates, another is gone."""
    return put(pods, going(pod, now)) if "nodeName" in pod.obj["spec"] else drop(pods, pod.name)


def _preempt(state: State, pod: Thing) -> State:
    return after(state, pods=removed(state.pods, pod, now_of(state)))


def _host(state: State, host: Thing) -> Iterator[Move]:
    word, status, cost = ("unready", "False", 1) if ready(host) else ("ready", "True", 0)
    changed = with_condition(host, "Ready", status)
    yield Move(f"{host.name} becomes {word}", cost, partial(_node, state, changed))
    if not host.obj["spec"].get("taints"):
        bad = tainted(host, names.DISRUPTED_TAINT)
        yield Move(f"Karpenter taints {host.name}", 1, partial(_node, state, bad))
    if host.name not in state.lived_on and not host.obj["spec"].get("unschedulable"):
        lived_on = state.lived_on | {host.name}
        yield Move(f"a workload lands on {host.name}", 1,
                   partial(state._replace, lived_on=lived_on))  # fmt: skip


def _node(state: State, host: Thing) -> State:
    return after(state, nodes=put(state.nodes, host))


# --- operators ---


def operators(state: State, rules: Rules) -> Iterator[Move]:
    """What people do, and undo; undoing costs nothing."""
    yield from _policy(state, rules)
    yield from _marks(state)
    pool = state.pool
    if pool is None:
        return
    if pool.note(names.FREEZE) is None:
        yield Move("an operator freezes", 1, partial(_note, state, pool, names.FREEZE, FROZEN))
    else:
        yield Move("the freeze is lifted", 0, partial(_note, state, pool, names.FREEZE, None))
    for lane in LANES:
        anchor, key = pool.note(lane + names.ACTIVE_ROTATION), lane + names.ABORT
        if anchor is not None and pool.note(key) is None:
            yield Move(
                f"an operator aborts {lane}".rstrip(". "),
                1,
                partial(_note, state, pool, key, anchor),
            )
    if rules.other_strategies:
        yield from _damages(state, pool)
    if rules.without_budgets is not None:
        for name, edited in budget_edits.edits(pool):
            yield Move(name, 1, partial(after, state, pool=edited))
    if not pool.deleting:
        yield Move("the NodePool is deleted", 1, partial(delete_pool, state, pool))


def _note(state: State, pool: Thing, key: str, value: str | None) -> State:
    return after(state, pool=noted(pool, ((key, value),)))


def delete_pool(state: State, pool: Thing) -> State:
    """Somebody deletes the NodePool."""
    return after(state, pool=going(pool, now_of(state)))


def rules(**spec: Any) -> Rules:
    """A policy, and the same suspended."""
    suspended: dict[str, Any] = spec | {"suspend": True}
    return Rules(thing(POLICY, policy(**spec)), thing(POLICY, policy(**suspended)))


def _policy(state: State, rules: Rules) -> Iterator[Move]:
    normal, suspended, other_strategies, on_hold, _, without_budgets = rules
    if state.policy is not normal:
        yield Move("the policy is as it was", 0, partial(state._replace, policy=normal))
    else:
        yield Move("the policy is deleted", 1, partial(state._replace, policy=None))
        yield Move("the policy is suspended", 1, partial(state._replace, policy=suspended))
        if on_hold is not None:
            yield Move("a query holds", 1, partial(state._replace, policy=on_hold))
        if without_budgets is not None:
            yield Move(
                "manageBudgets becomes false", 1, partial(state._replace, policy=without_budgets)
            )
        for other in other_strategies:
            name = f"the strategy becomes {other.obj['spec']['strategy']}"
            yield Move(name, 1, partial(state._replace, policy=other))


def _damages(state: State, pool: Thing) -> Iterator[Move]:
    """Yield the edits with which a user or a tool can damage the records of a move."""
    claim = find(state.claims, "old")
    if claim is None or claim.deleting or claim.note(names.MOVE) is None:
        return
    state = state._replace(move=state.move._replace(is_damaged=True))
    for key in (names.MOVE, names.STATE):
        for word, value in (("removed", None), ("garbled", "?")):
            claims = put(state.claims, noted(claim, ((key, value),)))
            yield Move(f"{key} is {word}", 1, partial(after, state, claims=claims))
    wiped = noted(pool, tuple((key, None) for key in pool.notes if key.startswith(names.PREFIX)))
    yield Move("the NodePool's annotations are wiped", 1, partial(after, state, pool=wiped))


def _marks(state: State) -> Iterator[Move]:
    for host in state.nodes:
        if host.name == "node-other":
            continue
        if host.note(names.DO_NOT_DISRUPT) is None:
            marked = noted(host, ((names.DO_NOT_DISRUPT, names.TRUE),))
            yield Move(f"an operator protects {host.name}", 1,
                       partial(_plant, state, marked, "protect"))  # fmt: skip
        if not host.obj["spec"].get("unschedulable") and host.note(names.CORDONED) is None:
            marked = with_spec(host, "unschedulable", value=True)
            yield Move(f"an operator cordons {host.name}", 1,
                       partial(_plant, state, marked, "cordon"))  # fmt: skip


def _plant(state: State, host: Thing, mark: str) -> State:
    new = after(state, nodes=put(state.nodes, host))
    return new._replace(planted=state.planted | {(host.name, mark)})
