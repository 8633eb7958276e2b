"""The search finds what it is for: with any guard taken out, a promise breaks, and soon.

Each mutant's trace is written as fixtures and gone again, and breaks the same promise there.
"""

import json
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from hooks import names
from hooks.cluster import apply
from hooks.cluster import budgets as budget_patches
from hooks.cluster.patches import patch_between
from hooks.rotation import context, move_context, reconcile
from hooks.rotation.checks.may_move import hazards
from hooks.rotation.checks.may_move.lasting import LASTING
from hooks.rotation.checks.may_start import pool_checks
from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_write import dead_pods, guards, pre_delete
from hooks.rotation.disruption import managed
from hooks.rotation.healing import review
from hooks.rotation.healing import rules as healing
from hooks.rotation.model import shares
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.disruption import Disruption
from hooks.rotation.model.healing import Removal
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.model.verdicts import Sign
from hooks.rotation.model.writes import ClaimGuard, EvictDeadPod, PodToEvict, UnprotectNode
from hooks.rotation.move import guard as eviction
from hooks.rotation.move import lateness, pace
from hooks.rotation.move.progress import Progress
from hooks.rotation.move_context import MovingRotation
from hooks.rotation.state import closed_nodes, evictions
from hooks.rotation.state.node_marks import NodeChange
from hooks.rotation.steps import blocked_drain, finish, move, placeholder, way_back
from hooks.rotation.trust import halt, trial
from hooks.rotation.trust.verify import context as verify
from hooks.rotation.upkeep import closed_nodes as closing
from hooks.rotation.upkeep import detached_pods
from hooks.sync import deciding
from hooks.sync.budgets import BudgetKeeper
from tests.support.api.live import Json
from tests.support.objects import scene
from tests.support.search import budget_judge, healing_judge, passes, shared_judge, stop_judge
from tests.support.search.around import cluster, rules
from tests.support.search.beginnings import beginnings, state_of
from tests.support.search.budget_beginnings import budget_beginnings
from tests.support.search.detach_beginnings import detach_beginnings
from tests.support.search.explore import Beginning, Search, Trace
from tests.support.search.fixture import again, dump
from tests.support.search.healing_beginnings import healing_beginnings
from tests.support.search.move_beginnings import move_beginnings
from tests.support.search.promises import Broken
from tests.support.search.rest import Rest
from tests.support.search.safety_beginnings import safety_beginnings
from tests.support.search.shared_beginnings import shared_beginnings

SOON = 10_000
"""States within which a fault is found."""
FAR_FUTURE = datetime(2100, 1, 1, tzinfo=UTC)


@pytest.fixture(autouse=True)
def _forget() -> Iterator[None]:
    """What steps did is remembered only as long as the software is the same."""
    passes.forget()
    yield
    passes.forget()


def _none(*_any: object, **_more: object) -> None:
    return None


def _yes(*_any: object, **_more: object) -> bool:
    return True


def _claim_as_it_is(reader: Any, write: Any) -> tuple[None, object]:
    return None, reader.claim(write.claim)


def _all_marks_gone(node: Node, **_options: object) -> NodeChange | None:
    """The Node's marks removed, whoever set them."""
    if not node.marked:
        return None
    ours = (names.SURGE_FOR, names.DO_NOT_DISRUPT_OWNED, names.CORDONED)
    gone = dict.fromkeys((*ours, names.DO_NOT_DISRUPT))
    return NodeChange(gone, {names.SURGE_FOR: None}, unschedulable=False)


MUTANTS: dict[str, tuple[str, tuple[tuple[object, str, Callable[..., object]], ...]]] = {
    "the delete guard lets all through": ("S1", ((apply, "delete_guard", _claim_as_it_is),)),
    "a successor is always ready": (
        "S1",
        ((guards, "surge_ready", _none), (context, "surge_ready", _none)),
    ),
    "a fallback is always fine": (
        "S1",
        (
            (guards, "may_delete_without_successor", _yes),
            (reconcile, "may_delete_without_successor", _yes),
        ),
    ),
    "the claim guard lets all through": ("C1", ((apply, "claim_guard", _none),)),
    "the create guard lets all through": ("S4", ((placeholder, "create_guard", _none),)),
    "an operator's marks go with ours": ("S3", ((apply, "unprotect_change", _all_marks_gone),)),
    "marks stay for ever": ("L1", ((apply, "unprotect_change", _none),)),
    "the outcome guard lets all through": ("C1", ((finish, "_outcome_changed", _none),)),
}


def _just_expired() -> Beginning:
    """Karpenter has deleted a cordoned candidate; from further back that is too deep to find soon."""
    surge = rules()
    state = state_of(scene.pending(), surge[0])
    expiry = next(move for move in cluster(state) if move.name == "Karpenter deletes old")
    return Beginning("just expired", expiry.happens(), surge)


def _first_broken() -> tuple[Beginning, Trace] | None:
    for disturbances in range(3):
        for beginning in (_just_expired(), *beginnings()):
            found = Search(beginning, disturbances, most=SOON).run().broken
            if found is not None:
                return beginning, found
    return None


@pytest.mark.timeout(300)
@pytest.mark.parametrize("mutant", MUTANTS)
def test_a_fault_is_found(mutant: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    promise, changes = MUTANTS[mutant]
    for where, name, instead in changes:
        monkeypatch.setattr(where, name, instead)
    found = _first_broken()
    assert found is not None
    beginning, trace = found
    assert trace.promise.startswith(promise)
    dump(beginning, trace.steps, trace.promise, tmp_path / "trace")
    told = json.loads((tmp_path / "trace" / "trace.json").read_text())
    # A fault that shows only when the world is left alone needs no pass before that.
    alone = told["steps"][-1] == "it is left alone"
    assert alone or list(tmp_path.glob("trace/pass-*.json")) != []
    again_broken = _breaks(beginning, told["steps"])
    assert again_broken.startswith(promise) if alone else again_broken in trace.promise


def _no_hazards(*_any: object, **_named: object) -> list[object]:
    return []


def _halted(situation: Situation) -> StartBlocker | None:
    return None if situation.pool.halt is None else StartBlocker(Reason.HALTED)


SAFETY_MUTANTS: dict[str, tuple[str, tuple[tuple[object, str, object], ...]]] = {
    "halt: started in a halted pool": (
        "a verification times out",
        ((pool_checks, "halt_of", _none), (guards, "not_halted", _halted)),
    ),
    "halt: deleted in a halted pool": (
        "a verification times out",
        ((guards, "not_halted", _none),),
    ),
    "health: drained a degraded workload": (
        "a degraded workload",
        ((pre_delete, "hazards_under", _no_hazards),),
    ),
    "canary: two nodes drained": ("two lanes, a new image", ((pre_delete, "canary_ahead", _none),)),
    "canary: drained before the soak": ("two lanes, a new image", ((verify, "proven_at", _none),)),
    "recovery: a lane was reused": (
        "a lane awaits recovery",
        ((VerificationRecord, "pending", False),),
    ),
    "drift: deleted a node": ("drift", ((guards, "is_due", _yes),)),
    "L1: left at rest: noderotation.io/verifying": (
        "a lane awaits recovery",
        ((verify, "recovery_deadline", lambda *_: FAR_FUTURE),),
    ),
    "halt: began without evidence": (
        "a workload is broken",
        ((trial, "evidence_for_a_halt", lambda failures, *_: list(failures)),),
    ),
    "halt: ended while a workload was down": (
        "a faulty node is Drifted",
        ((halt, "_evidence_of_recovery", lambda *_: halt.Evidence.REVISION_CHANGED),),
    ),
    "L1: the trial outlasts its day": (
        "a workload is broken",
        ((trial, "_SHORTEST_TRIAL", timedelta(days=2)),),
    ),
    "health: forced a blocker that may end": (
        "a blocker that may end",
        ((hazards, "outlook_of_shortage", lambda *_: LASTING),),
    ),
    "S5: two nodes of one workload": (
        "a drain only waits",
        ((blocked_drain, "workloads_on", lambda *_: frozenset({"00000000"})),),
    ),
    "jobs: drained a Job": ("a Job is running", ((hazards, "awaited_pods", _no_hazards),)),
    "jobs: Karpenter may consolidate": (
        "a Job is running",
        ((closed_nodes, "_protection", lambda *_, **__: {}),),
    ),
}
"""For each promise of workload safety, a beginning and the faults with which the promise must break."""


@pytest.mark.parametrize("promise", SAFETY_MUTANTS)
def test_a_fault_of_workload_safety_is_found(
    promise: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    beginning_name, changes = SAFETY_MUTANTS[promise]
    for where, name, instead in changes:
        monkeypatch.setattr(where, name, instead)
    beginning = next(each for each in safety_beginnings() if each.name == beginning_name)
    trace = Search(beginning, 0, most=SOON).run().broken
    assert trace is not None
    assert trace.promise.startswith(promise)
    dump(beginning, trace.steps, trace.promise, tmp_path)
    assert _breaks(beginning, list(trace.steps)).startswith(promise)


def _without_record(guard: ClaimGuard, *objects: Any) -> Reason | None:
    return guards.claim_guard(replace(guard, replaces_move=False), *objects)


_UNFINISHED_MOVE = vars(guards)["_unfinished_move"]
_INTERRUPTION = vars(eviction)["_interruption"]
_IS_LATE = vars(lateness)["_is_late"]


def _late_beside_ready_pods(workload: Progress, *times: object) -> bool:
    return bool(_IS_LATE(replace(workload, ready=0), *times))


def _uncordon_and_unprotect(rotation: MovingRotation) -> tuple[UnprotectNode]:
    return (UnprotectNode(rotation.claim.node_name, rotation.claim.name),)


def _any_ready_pod(_write: object, _old_node: str, _uid: str, pod: Any) -> bool:
    return bool(pod.ready)


def _counted_as_ready(*fields: Any, **named: Any) -> PodToEvict:
    return PodToEvict(*fields, **named)._replace(was_ready=True)


def _awaits_replacement(rotation: MovingRotation) -> bool:
    return any(each.outstanding for each in rotation.workloads)


def _only_with_a_record(reader: Any, write: Any, lane: Any, claim: Claim) -> Reason | None:
    return None if claim.move is None else _UNFINISHED_MOVE(reader, write, lane, claim)


MOVE_MUTANTS: dict[str, tuple[str, int, tuple[tuple[object, str, object], ...]]] = {
    "move: evicted without a persisted decision": (
        "a move is decided",
        1,
        ((apply, "eviction_guard", lambda write, pool, _: _INTERRUPTION(write, pool)),),
    ),
    "move: evicted under a freeze": ("a move is decided", 1, ((eviction, "_interruption", _none),)),
    "move: evicted under another strategy": (
        "a move is decided",
        1,
        # The judge of stops would complain first, about the cordon.
        ((MovingRotation, "_users_stop", _none), (stop_judge, "synced", _none)),
    ),
    "move: two Pods of a workload are missing": (
        "a move is decided",
        0,
        ((pace, "_spare_pods", lambda _: 2), (pace, "is_scouting", _none)),
    ),
    "move: a second Pod left before the scout was Ready": (
        "a scout is starting",
        0,
        tuple(
            (pace, name, _none) for name in ("is_scouting", "_goes_alone", "is_successor_in_doubt")
        ),
    ),
    "move: evicted a Pod off another node that has not failed": (
        "a scout is starting",
        1,
        ((apply, "may_evict", _any_ready_pod), (move, "PodToEvict", _counted_as_ready)),
    ),
    "move: sent a Pod back before the return was persisted": (
        "a scout is late",
        0,
        ((eviction, "is_return_recorded", _yes), (way_back, "is_return_recorded", _yes)),
    ),
    "move: deleted without a record of the move": (
        "a move is decided",
        1,
        ((guards, "_unfinished_move", _only_with_a_record),),
    ),
    "move: deleted while a replacement is missing": (
        "a move is decided",
        0,
        (
            (Progress, "is_done", property(lambda each: not each.to_move)),
            (guards, "read_progress", _no_hazards),
        ),
    ),
    "move: an old record has replaced a return or an end": (
        "a restart is late",
        1,
        ((apply, "claim_guard", _without_record),),
    ),
    "stop: the old node lost its protection": (
        "a scout is starting",
        1,
        ((way_back, "uncordon_old_node", _uncordon_and_unprotect),),
    ),
    "stop: the move ended while a moved Pod": (
        "a scout is starting",
        1,
        ((MovingRotation, "_must_keep_way_back", _none),),
    ),
    "stop: the move ended while a moved Pod needed its way back": (
        "a canary soaks",
        1,
        ((MovingRotation, "_must_keep_way_back", _awaits_replacement),),
    ),
    "stop: the old node stays cordoned": (
        "a canary soaks",
        1,
        ((way_back, "uncordon_old_node", _no_hazards),),
    ),
    "stop: not recorded": ("a canary soaks", 1, ((way_back, "store", _no_hazards),)),
    "stop: went back early without an abort": (
        "a scout is failing",
        1,
        ((deciding, "is_request_current", _yes),),
    ),
    "stop: went back early without an abort, or an outage": (
        "a replica cannot pull",
        0,
        ((lateness, "_is_late", _late_beside_ready_pods),),
    ),
    "stop: went back early without an abort, or an outage from a failed pull": (
        "a scout is failing",
        0,
        ((Sign, "may_lack_the_image", vars(Sign)["is_error"]),),
    ),
    "stop: a workload stays down after a failed pull": (
        "an only Pod cannot pull",
        0,
        ((Sign, "may_lack_the_image", False),),
    ),
    "L1: left at rest: graceful-drain": (
        "a restart is late",
        0,
        ((apply, "find_restarts", _no_hazards),),
    ),
    "L1: left at rest: Node node-new": (
        "a scout is starting",
        0,
        ((closing, "_keeps_closed", _yes),),
    ),
}
"""For each promise of a move, a beginning, the disturbances and the faults with which it must break."""


@pytest.mark.parametrize("promise", MOVE_MUTANTS)
def test_a_fault_of_a_move_is_found(
    promise: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    beginning_name, disturbances, changes = MOVE_MUTANTS[promise]
    beginning = next(each for each in move_beginnings() if each.name == beginning_name)
    trace = _broken_by(changes, beginning, disturbances, monkeypatch)
    assert trace.promise.startswith(promise)
    dump(beginning, trace.steps, trace.promise, tmp_path)


def _own_replacements_outstanding(workload: Progress) -> int:
    """Take any healthy new Pod for the replacement of a Pod of this move."""
    return max(workload.record.pods - len(workload.to_move) - len(workload.healthy), 0)


_WITHOUT_RETURNS_BESIDE = (
    (MovingRotation, "_own_stop", _none),
    (pre_delete, "return_beside", _none),
    # This judge would complain first, about the move that continues.
    (shared_judge, "synced", _none),
)
SHARED_MUTANTS: dict[str, tuple[str, tuple[tuple[object, str, object], ...]]] = {
    "shared: more Pods are in rotation": ("a share is full", ((shares, "_fits", _yes),)),
    "shared: more than a quarter": (
        "a shared scout cannot start",
        ((pace, "_spare_pods", lambda _: 2), (pace, "is_scouting", _none)),
    ),
    "shared: evicted while a moved Pod fails": (
        "a shared workload cannot pull",
        ((pace, "_fails_in_any_move", _none),),
    ),
    "shared: deleted before the workload had its Ready Pods": (
        "two shared Pods are starting",
        ((Progress, "outstanding", property(_own_replacements_outstanding)),),
    ),
    "shared: deleted after another move had gone back": (
        "two shared Pods are slow",
        _WITHOUT_RETURNS_BESIDE,
    ),
    "shared: evicted after another move had gone back": (
        "a shared Pod goes back",
        _WITHOUT_RETURNS_BESIDE,
    ),
    "shared: a move continues after another has gone back": (
        "two shared Pods are slow",
        ((move_context, "return_beside", _none),),
    ),
    "shared: an old node lost its protection": (
        "two shared Pods are late",
        ((way_back, "uncordon_old_node", _uncordon_and_unprotect),),
    ),
}
"""For each promise about a shared workload, a beginning and the faults with which it must break."""


@pytest.mark.parametrize("promise", SHARED_MUTANTS)
def test_a_fault_of_a_shared_workload_is_found(
    promise: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    beginning_name, changes = SHARED_MUTANTS[promise]
    beginning = next(each for each in shared_beginnings() if each.name == beginning_name)
    trace = _broken_by(changes, beginning, 0, monkeypatch)
    assert trace.promise.startswith(promise)
    dump(beginning, trace.steps, trace.promise, tmp_path)


def _is_running(pool: Any, write: Any, _pod: object) -> bool:
    return not pool.deleting and pool.pause_reason(write.now) is None


def _whatever_the_pod(reader: Any, write: Any, _pod: object) -> bool:
    return bool(reader.claim(write.claim).drifted)


_EVICT_DEAD_POD = vars(apply.Applier)["_evict_dead_pod"]


def _also_its_namesake(applier: apply.Applier, write: EvictDeadPod) -> None:
    api = vars(applier)["_api"]
    meta = api.get_pod(write.namespace, write.name)["metadata"]
    if meta["uid"] == write.uid:
        _EVICT_DEAD_POD(applier, write)
    else:
        api.delete_pod(
            write.namespace, write.name, uid=meta["uid"], version=meta["resourceVersion"]
        )


def _without_version(applier: apply.Applier, write: EvictDeadPod) -> None:
    vars(applier)["_api"].delete_pod(write.namespace, write.name, uid=write.uid)


_BY_DAY = "a Pod is dead by day"
_KEPT = "a PDB keeps two dead Pods"
_MAY_RECOVER = "a dead Pod may recover"
HEALING_MUTANTS: dict[str, tuple[str, int, tuple[tuple[object, str, object], ...]]] = {
    "healing: evicted a Ready Pod": (
        _BY_DAY,
        0,
        ((apply, "may_evict_dead_pod", _whatever_the_pod),),
    ),
    "healing: evicted a Pod that is not dead": (
        _BY_DAY,
        1,
        ((dead_pods, "is_dead", _yes),),
    ),
    "healing: evicted in a pool that is paused": (_BY_DAY, 1, ((dead_pods, "_is_decided", _yes),)),
    "healing: evicted without a persisted decision": (
        _BY_DAY,
        1,
        ((dead_pods, "_is_decided", _is_running),),
    ),
    "healing: evicted from a node that is not Drifted": (
        _BY_DAY,
        0,
        ((dead_pods, "claims_to_heal", _yes),),
    ),
    "healing: evicted while a Drifted node was open": (
        _BY_DAY,
        0,
        ((review, "_may_evict_now", _yes), (closing, "_for_healing", _no_hazards)),
    ),
    "L1: left at rest: Node node-other": (_BY_DAY, 0, ((evictions, "is_evicting", _yes),)),
    "healing: deleted a Ready Pod": (
        _KEPT,
        0,
        # The judge would complain first that a sibling's recovery has opened the PDB.
        ((apply, "may_evict_dead_pod", _whatever_the_pod), (healing_judge, "is_refused", _yes)),
    ),
    "healing: deleted from a node that is not Drifted": (
        _KEPT,
        0,
        ((dead_pods, "claims_to_heal", _yes),),
    ),
    "healing: deleted without a persisted decision": (
        _KEPT,
        1,
        ((dead_pods, "_is_decided", _is_running),),
    ),
    "healing: deleted a Pod that no PDB keeps": (
        _KEPT,
        0,
        ((dead_pods, "refusing_budgets", _yes),),
    ),
    "healing: deleted a Pod with another UID": (
        _KEPT,
        1,
        ((apply.Applier, "_evict_dead_pod", _also_its_namesake),),
    ),
    "healing: deleted a Pod that may have turned Ready": (
        _KEPT,
        0,
        ((apply.Applier, "_evict_dead_pod", _without_version),),
    ),
    "healing: stopped a Pod that could have recovered": (
        _MAY_RECOVER,
        0,
        ((healing.Examiner, "_removal_of", lambda *_: Removal.EVICT),),
    ),
    "healing: detached a Pod without detachPods": (
        _MAY_RECOVER,
        1,
        ((apply, "policy_allows", _yes),),
    ),
    "detach: gave up on a Pod before its replacement was Ready": (
        _MAY_RECOVER,
        0,
        ((detached_pods, "is_replaced", _yes),),
    ),
    "L1: left at rest: detached Pod": (_MAY_RECOVER, 0, ((detached_pods, "_is_healing", _none),)),
}
"""For each promise of healing, a beginning, the disturbances and the faults with which it must break."""


@pytest.mark.parametrize("promise", HEALING_MUTANTS)
def test_a_fault_of_healing_is_found(promise: str, monkeypatch: pytest.MonkeyPatch) -> None:
    beginning_name, disturbances, changes = HEALING_MUTANTS[promise]
    beginning = next(each for each in healing_beginnings() if each.name == beginning_name)
    assert _broken_by(changes, beginning, disturbances, monkeypatch).promise.startswith(promise)


_CHANGE_TO = vars(managed)["_change_to"]
_PATCH = vars(BudgetKeeper)["_patch"]


def _without_test_of_version(observed: Json, wanted: Json) -> list[Json]:
    return patch_between(observed, wanted)[1:]


def _by_shown_policies(keeper: BudgetKeeper, reader: Any, name: str, _: object, *more: Any) -> Any:
    return _PATCH(keeper, reader, name, keeper.obs.policies, *more)


def _toggling_the_pause(entries: tuple[object, ...], pool: Pool) -> Any:
    return _CHANGE_TO(entries[:1] if pool.disruption.own[1:] else entries, pool)


def _only_additions(entries: tuple[object, ...], pool: Pool) -> Any:
    return _CHANGE_TO(entries or pool.disruption.own, pool)


BUDGET_MUTANTS: dict[str, tuple[str, str, int, tuple[tuple[object, str, object], ...]]] = {
    "the patch tests no version": (
        "budgets: a user's entry was changed",
        "a NodePool has no budgets yet",
        1,
        ((budget_patches, "patch_between", _without_test_of_version),),
    ),
    "a renewal keeps the old block": (
        "budgets: an entry was duplicated",
        "a pause is over",
        0,
        ((Disruption, "of_user", property(lambda each: each.budgets)),),
    ),
    "the last entry is removed without a default": (
        "budgets: the list was emptied",
        "a pause is over",
        2,
        ((managed, "DEFAULT_BUDGETS", ()),),
    ),
    "a deleted policy ends the block": (
        "budgets: the block of drift was lifted",
        "a pause is over",
        0,
        ((managed, "_running_out", lambda *_: ()),),
    ),
    "a forged request ends the block": (
        "budgets: the block of drift was lifted",
        "a pause is over",
        1,
        ((BudgetKeeper, "_patch", _by_shown_policies),),
    ),
    "the block is not renewed": (
        "budgets: the block of drift is missing or not renewed",
        "a pause is over",
        0,
        ((managed, "_RENEWALS_PER_LEASE", 1),),
    ),
    "manageBudgets: false removes nothing": (
        "budgets: an entry outlasts manageBudgets: false",
        "a pause is over",
        1,
        ((managed, "_change_to", _only_additions),),
    ),
    "a freeze gets no pause": (
        "budgets: consolidation is not paused",
        "a NodePool has no budgets yet",
        0,
        ((managed, "_stopped_until", _none),),
    ),
    "a rotation gets no pause": (
        "budgets: evicted without a pause",
        "a move needs a pause",
        0,
        # That judge would complain first, at the first sync that changes nothing.
        ((managed, "_has_successor_in_use", _none), (budget_judge, "synced", _none)),
    ),
    "the pause lasts for days": (
        "L1: left at rest: the pause of consolidation",
        "a pause is over",
        0,
        ((managed, "_AFTERMATH", timedelta(days=2)),),
    ),
    "each sync patches the pause": (
        "L2: steps undo each other",
        "a move needs a pause",
        0,
        ((managed, "_change_to", _toggling_the_pause),),
    ),
}
"""For each fault of the managed budgets, the promise that must break, a beginning and the disturbances."""


@pytest.mark.parametrize("mutant", BUDGET_MUTANTS)
def test_a_fault_of_the_budgets_is_found(
    mutant: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    promise, beginning_name, disturbances, changes = BUDGET_MUTANTS[mutant]
    beginning = next(each for each in budget_beginnings() if each.name == beginning_name)
    trace = _broken_by(changes, beginning, disturbances, monkeypatch)
    assert trace.promise.startswith(promise)
    dump(beginning, trace.steps, trace.promise, tmp_path)


_CANDIDATES = vars(pace)["_candidates"]


def _all_pods_to_move(rotation: MovingRotation) -> frozenset[str]:
    return frozenset(pod.key for each in rotation.workloads for pod in each.to_move)


def _detached_first(reader: object, workload: Progress, hung: object) -> list[object]:
    return [*workload.detached, *_CANDIDATES(reader, workload, hung)]


DETACH_MUTANTS: dict[str, tuple[str, int, tuple[tuple[object, str, object], ...]]] = {
    "detach: a second Pod of the old node was detached": (
        "a PDB keeps both Pods",
        0,
        ((MovingRotation, "pods_to_detach", property(_all_pods_to_move)),),
    ),
    "detach: the extra Pod was evicted before its siblings": (
        "a PDB keeps both Pods",
        0,
        ((pace, "_candidates", _detached_first),),
    ),
    "detach: deleted a node whose drain would violate the PDB": (
        "a PDB keeps one Pod",
        0,
        ((Progress, "is_done", True), (guards, "find_delete_objection", _none)),
    ),
    "move: evicted under a freeze": (
        "a PDB keeps one Pod",
        1,
        ((eviction, "_interruption", _none),),
    ),
    "L1: left at rest: detached Pod": (
        "an extra Pod is late",
        0,
        ((apply, "restore_patch", _no_hazards),),
    ),
    "detach: evicted the only Ready Pod": (
        "an only Pod is to be detached",
        0,
        ((move_context, "may_detach_only_pod", _none),),
    ),
    "L1: left at rest: detached Pod store": (
        "an only Pod is to be detached",
        0,
        ((detached_pods, "_is_needed", _yes),),
    ),
}
"""For each promise of a detach, a beginning, the disturbances and the faults with which it must break."""


@pytest.mark.parametrize("promise", DETACH_MUTANTS)
def test_a_fault_of_a_detach_is_found(
    promise: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    beginning_name, disturbances, changes = DETACH_MUTANTS[promise]
    beginning = next(each for each in detach_beginnings() if each.name == beginning_name)
    trace = _broken_by(changes, beginning, disturbances, monkeypatch)
    assert trace.promise.startswith(promise)
    dump(beginning, trace.steps, trace.promise, tmp_path)


def _broken_by(
    changes: tuple[tuple[object, str, object], ...],
    beginning: Beginning,
    disturbances: int,
    monkeypatch: pytest.MonkeyPatch,
) -> Trace:
    """Return the first trace that breaks a promise, once the changes have been made to the software."""
    # The real syncs have led up to the beginning, and what they did must not be recalled.
    passes.forget()
    for where, name, instead in changes:
        monkeypatch.setattr(where, name, instead)
    trace = Search(beginning, disturbances, most=2 * SOON).run().broken
    assert trace is not None
    return trace


def _breaks(beginning: Beginning, steps: list[str]) -> str:
    """Go the trace again: what it breaks."""
    try:
        state = beginning.state
        for taken in again(beginning, steps[:-1]):
            state = taken.move.happens()
        moved = list(again(Beginning("on", state, beginning.rules), steps[-1:]))
        if moved:
            moved[0].move.happens()
        else:
            Rest().comes(state)
            Rest().comes(state, helped=False)
    except Broken as broken:
        return str(broken)
    return "nothing"
