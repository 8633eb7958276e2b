"""A pass in steps, each by the real software: decide, one write, the parts of the answer.

What `NodePoolSync.decide_and_apply` does in one go is cut here between any two of its calls, so that
anything can come between. The hook's own `decide_lane` and `stop_remaining_lanes` decide, with the lists that
earlier lanes have read and the results that earlier passes have left. Each write goes through an `Applier`
of its own, which keeps nothing between writes but the names of the Events that it counted.
Then Metacontroller's part, in its order. What a step did is remembered by all
that it rests on. The Events that follow all writes are left out: nothing rests on them, and
tests/unit/hooks/rotation/test_crash_points.py strikes at each.
"""

import copy
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from hooks import names
from hooks.cluster.apply import Applier
from hooks.cluster.events import EventCache, EventRecorder
from hooks.cluster.lists import SharedLists
from hooks.rotation.context import stop
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.holds import HoldQuery, QueryResult
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import DeleteRotatedClaim, EvictDeadPod, EvictPods, Write
from hooks.rotation.state.annotations import merge_lane_changes
from hooks.rotation.state.lanes import lanes_to_sync
from hooks.sync.deciding import decide_lane, stop_remaining_lanes
from tests.support.api.live import POD, Json
from tests.support.search import (
    budget_judge,
    detach_judge,
    healing_judge,
    judge,
    move_judge,
    shared_judge,
    stop_judge,
)
from tests.support.search.apps import is_detached
from tests.support.search.around import removed
from tests.support.search.budget_keeper import Fault, budget_reads, keep
from tests.support.search.clock import now_of
from tests.support.search.evictions import is_denied
from tests.support.search.hands import Effect, Reads
from tests.support.search.memo import Memo
from tests.support.search.observations import observation
from tests.support.search.promises import expect
from tests.support.search.state import (
    ANSWERED,
    ATTACHING,
    NO_RESULTS,
    WRITING,
    Flight,
    Groups,
    Job,
    PatchBudgets,
    Plan,
    Results,
    Seen,
    State,
    after,
    find,
    put,
    results_of,
)
from tests.support.search.things import Thing, noted, thing, with_meta

_JOBS: dict[str, Job] = {}
_PLANS: dict[str, Plan] = {}
_BEGUN = Memo["Decided"]()
_DONE = Memo[tuple[Reason | None, Effect | None]]()
_MADE: dict[object, Made] = {}


def forget() -> None:
    """Forget what steps did: the software has been changed (by a mutant)."""
    for memory in (_JOBS, _PLANS, _BEGUN, _DONE, _MADE):
        memory.clear()
    keep.cache_clear()


# --- the hook ---


def begin(state: State, request: Groups, *, remembers: bool = False) -> State:
    """A request arrives, and the hook decides. Unless it ``remembers``, its earlier results have expired."""
    known = state.remembered if remembers else NO_RESULTS
    if state.remembered != known:
        state = state._replace(remembered=known)
    reads = budget_reads(state, request, state.policy)
    if (flight := _before_budget_patch(state, reads)) is not None:
        return state.flying(flight)
    notes = () if state.budgets is None else keep(reads, state.pool).annotations
    state, flight = _begin_lanes(state, request, state.policy)
    return _turn(state, flight._replace(current=request.pool is state.pool, budget_notes=notes))


def _begin_lanes(state: State, request: Groups, policy: Thing | None) -> tuple[State, Flight]:
    found = _first_lane(state, request, policy, state.remembered)
    move_judge.decided(state, found.jobs)
    detach_judge.decided(state, found.jobs)
    healing_judge.decided(state, request, found.jobs)
    state = shared_judge.read(stop_judge.read(state))
    flight = Flight(WRITING, found.jobs, found.plan)
    if state.budgets is not None:
        flight = flight._replace(policy=policy)
    if state.shared is not None:
        flight = flight._replace(seen=Seen(state.pool, state.apps))
        shared_judge.decided(state, flight)
    return _remembering(state, found), flight


def begin_forged(state: State, request: Groups, policy: Thing) -> State:
    """A forged request arrives beside the real ones. Like a pass that has timed out, it only writes."""
    if (flight := _before_budget_patch(state, budget_reads(state, request, policy))) is not None:
        return state._replace(old=flight)
    found = _first_lane(state, request, policy, NO_RESULTS)
    if not found.jobs:
        return state
    return stop_judge.read(state)._replace(old=Flight(WRITING, found.jobs, found.plan))


def _before_budget_patch(state: State, reads: PatchBudgets) -> Flight | None:
    """The pass that is about to patch the budgets, and then to stop all lanes; None if it needs no patch."""
    if state.budgets is None or keep(reads, state.pool).stored is None:
        return None
    request = reads.request
    lanes = lanes_to_sync(observation(state._replace(policy=reads.shown_policy), request))
    *earlier, last = (stop(lane, Reason.STATE_CHANGED) for lane in lanes)
    plan = _plan(request, lanes, last, tuple(earlier), SharedLists())
    return Flight(WRITING, (_job(reads),), plan, current=request.pool is state.pool)


def _patch_budgets(
    state: State, flight: Flight, reads: PatchBudgets, fault: Fault | None
) -> tuple[State, Flight]:
    """The patch of the budgets goes out. The lanes decide unless the pass learns that it has landed."""
    kept = keep(reads, state.pool, fault)
    current = flight.current and kept.stored is None
    if kept.stored is not None:
        state = after(budget_judge.patched(state, reads.policy, kept.stored), pool=kept.stored)
    elif fault is Fault.REFUSED:
        state = budget_judge.refused(state)
    if kept.ends_sync:
        return state, flight._replace(jobs=(), current=current)
    state, flight = _begin_lanes(state, reads.request, reads.shown_policy)
    return state, flight._replace(current=current, budget_notes=kept.annotations)


def _first_lane(state: State, request: Groups, policy: Thing | None, known: Results) -> Decided:
    def decide(reader: Reads) -> Decided:
        obs = replace(observation(state._replace(policy=policy), request), examined=known.examined)
        return _decided(request, (), lanes_to_sync(obs), SharedLists(), frozenset(), reader)

    return _BEGUN.recalled((request, policy, now_of(state), known), state, decide)


class Decided(NamedTuple):
    """What one lane has decided."""

    jobs: tuple[Job, ...]
    plan: Plan
    examined: Mapping[str, NodeCheckResult]


def _remembering(state: State, found: Decided) -> State:
    if not found.examined:
        return state
    return state._replace(remembered=results_of({**state.remembered.examined, **found.examined}))


def _decided(
    request: Groups,
    earlier: tuple[Decision, ...],
    lanes: Sequence[Observation],
    lists: SharedLists,
    evicted: frozenset[str],
    reader: Reads,
) -> Decided:
    lists = copy.deepcopy(lists)
    lists.forget_evicted(evicted)
    decision = decide_lane(lanes[len(earlier)], reader, lists, firing_queries)
    plan = _plan(request, lanes, decision, earlier, lists)
    return Decided(tuple(map(_job, decision.writes)), plan, decision.examined)


def _next_lane(state: State, flight: Flight) -> tuple[State, Flight]:
    """One lane's writes are over, and the next decides."""
    plan = flight.plan
    earlier = (*plan.earlier, flight.stopped or plan.decision)
    if stopped := stop_remaining_lanes(plan.lanes, earlier):
        *others, last = stopped
        ended = _plan(plan.request, plan.lanes, last, (*earlier, *others), plan.lists)
        return state, flight._replace(jobs=(), plan=ended, stopped=None)
    decide_next_lane = partial(
        _decided, plan.request, earlier, plan.lanes, plan.lists, flight.evicted
    )
    found = _BEGUN.recalled((plan, flight.stopped is None, flight.evicted), state, decide_next_lane)
    flight = flight._replace(jobs=found.jobs, plan=found.plan, stopped=None)
    if state.shared is not None:
        shared_judge.decided(state, flight)
    return _remembering(state, found), flight


def _turn(state: State, flight: Flight) -> State:
    return state.flying(flight) if flight.jobs else _written(state, flight)


def _job(write: Write | PatchBudgets) -> Job:
    key = repr(write)
    found = _JOBS.get(key)
    if found is None:
        found = _JOBS[key] = Job(key, write)
    return found


def _update(request: Groups, decisions: Sequence[Decision]) -> tuple[tuple[str, str | None], ...]:
    assert request.pool is not None
    changes = sorted(merge_lane_changes(each.annotations for each in decisions).items())
    return tuple((key, value) for key, value in changes if request.pool.note(key) != value)


def _plan(
    request: Groups,
    lanes: Sequence[Observation],
    decision: Decision,
    earlier: tuple[Decision, ...],
    lists: SharedLists,
) -> Plan:
    obs, *later = lanes[len(earlier) :]
    update = _update(request, (*earlier, decision))
    observed = tuple((pod.name, pod.uid) for pod in request.pods)
    # The judge of a start reads the plan's policies, so equal plans under different policies must differ.
    starts = any(key.endswith(names.ACTIVE_ROTATION) and value for key, value in update)
    rests_on = (
        obs.policies if starts else None,
        decision.claim, update, decision.placeholder, observed,
        tuple(pod.name for pod in request.pods if not pod.deleting),
        obs.lane.anchor, obs.lane.anchor_uid, obs.pool.deleting,
        _update(request, earlier), [each.placeholder for each in earlier],
        (
            hash(request), obs.now, obs.policies, obs.examined, len(later), vars(lists),
            len(stop_remaining_lanes(lanes, (*earlier, decision))),
        ) if later else None,
    )  # fmt: skip
    key = repr(rests_on)
    found = _PLANS.get(key)
    if found is None:
        found = _PLANS[key] = Plan(
            key,
            decision,
            obs,
            observed,
            update,
            request=request,
            earlier=earlier,
            lanes=tuple(lanes),
            lists=lists,
        )
    return found


def _write(state: State, flight: Flight, fault: Fault | None = None) -> tuple[State, Flight]:
    """The next write of a pass goes out; a guard may stop the pass there.

    No write of a lane changes the NodePool, so that its version is still what it was to the pass.
    """
    job = flight.jobs[0]
    if isinstance(job.write, PatchBudgets):
        return _patch_budgets(state, flight, job.write, fault)
    refusal, effect = _DONE.recalled(job, state, partial(_sent, job.write))
    if effect is not None:
        state = _landed(state, flight, job, effect)
    if effect is not None and flight.plan.later:
        accepted = {pod.uid for pod in effect.evicted_pods if not is_denied(pod)}
        flight = flight._replace(evicted=flight.evicted | accepted)
    if refusal is not None:
        stopped = stop(flight.plan.obs, refusal)
        return state, flight._replace(jobs=(), stopped=stopped)
    return state, flight._replace(jobs=flight.jobs[1:])


def _sent(write: Write, reader: Reads) -> tuple[Reason | None, Effect | None]:
    recorder = EventRecorder(reader.api, EventCache())
    return Applier(reader.api, reader, recorder).apply((write,)), reader.api.effect


def write_on(state: State, flight: Flight, fault: Fault | None = None) -> State:
    """The pass in flight sends its next write. A ``fault`` befalls only a patch of the budgets."""
    return _turn(*_write(state, flight, fault))


def write_old(state: State, flight: Flight) -> State:
    """The pass that timed out sends its next write; nobody waits for its answer."""
    state, flight = _write(state, flight)
    while not flight.jobs and flight.plan.later:
        state, flight = _next_lane(state, flight)
    return state._replace(old=flight if flight.jobs else None)


def _written(state: State, flight: Flight) -> State:
    """All writes have landed, or one was refused: the answer leaves."""
    plan = flight.plan
    key = (plan, flight.stopped is None)
    made = _MADE.get(key)
    if made is None:
        made = _MADE[key] = _made(plan, flight.stopped or plan.decision)
    held = flight.held | {pod.name for pod in made.fresh if judge.may_create(state, pod)}
    if plan.later:
        return _turn(*_next_lane(state, flight._replace(held=held)))
    update = made.update + flight.budget_notes
    done = Flight(ANSWERED, (), plan, update, flight.current, made.listed, made.fresh, held)
    return state.flying(_next(done))


class Made(NamedTuple):
    """What an answer asks for."""

    update: tuple[tuple[str, str | None], ...]
    listed: tuple[str, ...]
    fresh: tuple[Thing, ...]


def _made(plan: Plan, decision: Decision) -> Made:
    observed = {name for name, _ in plan.observed}
    decisions = (*plan.earlier, decision)
    manifests = [each.placeholder for each in decisions if each.placeholder is not None]
    fresh = tuple(_fresh(each) for each in manifests if _name(each) not in observed)
    return Made(_update(plan.request, decisions), tuple(map(_name, manifests)), fresh)


def _name(manifest: Any) -> str:
    name: str = manifest["metadata"]["name"]
    return name


def _fresh(manifest: Any) -> Thing:
    made: Json = {**manifest, "metadata": {**manifest["metadata"], "uid": "pod-0"}}
    made["status"] = {"phase": "Pending", "conditions": []}
    return thing(POD, made)


def _landed(state: State, flight: Flight, job: Job, effect: Effect) -> State:
    judge_of_moves = judge.judge_of_moves(state)
    if isinstance(job.write, DeleteRotatedClaim | EvictPods):
        budget_judge.disrupted(state, flight)
    if effect.deletes and effect.claim is not None:
        state = judge.deleted(state, job, effect.claim)
    if effect.event is not None:
        state = judge.counted(state, flight, effect.event)
    if effect.claim is not None:
        stop_judge.claim_patched(state, effect.claim)
        state = judge_of_moves.patched(judge.begun(state, effect.claim), effect.claim)
        state = after(state, claims=put(state.claims, effect.claim))
    if effect.node is not None:
        stop_judge.node_patched(state, effect.node)
        shared_judge.node_patched(state, effect.node)
        state = after(state, nodes=put(state.nodes, effect.node))
        judge.protected(state, effect.node)
    state = _with_pods(state, job, effect)
    if effect.deployment is not None:
        state = state._replace(deployment=effect.deployment)
    if effect.deleted_pod is not None:
        state = after(state, pods=removed(state.pods, effect.deleted_pod, now_of(state)))
    return state


def _with_pods(state: State, job: Job, effect: Effect) -> State:
    """Judge what the write has done to the workloads' Pods, and return the state after it."""
    if isinstance(job.write, EvictDeadPod):
        return healing_judge.removed(state, job.write, effect)
    expect(holds=effect.deleted_app is None, promise="deleted a Pod, although only healing may")
    for pod in effect.evicted_pods:
        detach_judge.keeps_serving(state, pod)
        state = (detach_judge if is_detached(pod) else judge.judge_of_moves(state)).evicted(
            state, pod
        )
    for pod in effect.patched_pods:
        state = detach_judge.patched(state, pod)
    return state


# --- Metacontroller ---


def _next(flight: Flight) -> Flight | None:
    """The answer's next part that changes anything; None when there is none."""
    if flight.update and flight.stage is ANSWERED:
        return flight
    kept = {name for name, _ in flight.plan.observed} <= set(flight.listed)
    if (kept and not flight.fresh) or flight.plan.obs.pool.deleting:
        return None
    return flight._replace(stage=ATTACHING, update=())


def update(state: State, flight: Flight) -> State:
    """The parent is updated, or its update conflicts and all of the answer is dropped."""
    if not flight.current or state.pool is None:
        return state.flying(None)
    new = noted(state.pool, flight.update)
    state = judge.updated(state, flight, new)
    rest = _next(flight._replace(update=(), stage=ATTACHING))
    return after(state.flying(rest), pool=new)


def attach(state: State, flight: Flight) -> State:
    """Attachments are deleted and created."""
    pods = state.pods
    for name, uid in flight.plan.observed:
        there = find(pods, name)
        if name not in flight.listed and there is not None and there.uid == uid:
            pods = removed(pods, there, now_of(state))
    for fresh in [each for each in flight.fresh if find(pods, each.name) is None]:
        judge.created(state, flight, fresh)
        pods = put(pods, _with_uid(state, fresh))
    return after(state.flying(None), pods=pods)


def _with_uid(state: State, pod: Thing) -> Thing:
    known = {one.uid for one in (*state.pods, *state.before.pods)}
    for flight in (state.flight, state.old):
        if flight is not None:
            known |= {uid for _, uid in flight.plan.observed}
    uid = next(f"pod-{n}" for n in range(1, 9) if f"pod-{n}" not in known)
    now = now_of(state)
    return with_meta(pod, uid=uid, creationTimestamp=now)


def firing_queries(queries: Sequence[HoldQuery]) -> list[QueryResult]:
    """Stands for Prometheus. A policy of the search has a query only while that query holds."""
    return [QueryResult(series="{}") for _ in queries]
