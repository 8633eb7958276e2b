"""Keeps the record of the evictions of dead Pods, and finds out what each has shown."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import Final

from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_start.closing import can_spare_node, stranded_follower
from hooks.rotation.context import View
from hooks.rotation.healing.rules import Examiner
from hooks.rotation.health.controllers import read_health
from hooks.rotation.health.sampling import share_of
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.healing import TIME_TO_JUDGE, Eviction, KeptPod
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.policy import Jobs
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.model.verdicts import Verdict
from hooks.rotation.state.evictions import is_evicting

_MAX_JUDGED: Final = 10
"""How many evictions one sync judges."""
_MAX_OF_EACH_KIND: Final = 100
"""How many Nodes and how many workloads the record keeps, so that the annotation stays small."""


def judged(
    view: View, situation: Situation, reader: Reader, examiner: Examiner, turn: int
) -> list[Eviction]:
    """Return the stored evictions, with what a few of them have shown."""
    stored = view.pool.evictions
    # The replacements have yet to find their nodes.
    if is_evicting(view.obs):
        return list(stored)
    outcomes: dict[Eviction, Eviction | None] = {}
    with suppress(ReadError):
        for eviction in share_of([e for e in stored if not e.in_vain], _MAX_JUDGED, turn):
            outcomes[eviction] = _outcome(view, situation, reader, examiner, eviction)
    return list(filter(None, (outcomes.get(each, each) for each in stored)))


def _outcome(
    view: View, situation: Situation, reader: Reader, examiner: Examiner, eviction: Eviction
) -> Eviction | None:
    """Return the eviction as it should be stored, or None if nothing needs to be remembered."""
    claim = view.claim_named(eviction.claim)
    origin = None if claim is None else claim.node_name
    if eviction.is_undecided(view.now):
        siblings = examiner.siblings_of(eviction.workload)
        replacements = [each for each in siblings if each.pod.is_newer(eviction.at)]
        # The Pod has recovered in time, or its eviction was refused. One that still stops is not listed.
        has_stayed = not replacements and any(each.pod.node_name == origin for each in siblings)
        if has_stayed and len(siblings) >= read_health(reader, eviction.workload).size:
            return None
        if _has_not_helped(view, examiner, replacements, eviction):
            return replace(eviction, in_vain=True)
    return None if _is_needed(view, situation, reader, eviction) else eviction


def _has_not_helped(
    view: View, examiner: Examiner, replacements: Sequence[Verdict], eviction: Eviction
) -> bool:
    """Return whether a replacement has found no node, or has failed where it should have worked."""
    # An autoscaler may have added a Pod a moment ago, for which a node is about to be launched.
    unscheduled = (each for each in replacements if not each.pod.node_name)
    if not view.obs.starting_claims and any(
        view.now - each.since > timedelta(minutes=1) for each in unscheduled
    ):
        return True
    # A replacement on another Drifted node shows nothing, and is evicted in its turn. A node that was
    # launched for it counts even if it is Drifted by now.
    tried = {
        c.node_name for c in view.obs.claims if c.name == eviction.claim or c.created >= eviction.at
    } - {""}
    telling = [
        each
        for each in replacements
        if each.pod.node_name in tried or examiner.is_current(each.pod.node_name)
    ]
    if any(each.is_healthy for each in telling):
        return False
    return any(each.deadline <= view.now for each in telling)


def _is_needed(view: View, situation: Situation, reader: Reader, eviction: Eviction) -> bool:
    """Return whether other Pods would stay Pending if the Node were closed."""
    claim = view.claim_named(eviction.claim)
    if claim is None:
        return False
    candidate = situation.candidate(reader, claim, Mode.SURGE)
    return not can_spare_node(candidate) or bool(stranded_follower(candidate, Jobs()))


def with_needed_nodes(
    view: View, situation: Situation, reader: Reader, kept: Iterable[KeptPod]
) -> Iterator[KeptPod]:
    """Yield the kept Pods. The eviction counts as in vain where other Pods need the Node to stay open."""
    for each in kept:
        is_needed = True
        with suppress(ReadError):
            is_needed = _is_needed(view, situation, reader, each.eviction)
        yield replace(each, eviction=replace(each.eviction, in_vain=is_needed))


def worth_keeping(view: View, evictions: Iterable[Eviction]) -> tuple[Eviction, ...]:
    """Return the latest evictions of each Node and of each workload, while they can still matter."""
    drifted = {c.name: c.drifted_at for c in view.obs.drifted_claims}
    first_drift = min(drifted.values(), default=NEVER)
    kept = []
    for each in sorted(evictions, key=lambda e: (e.at, e.claim, e.workload.identity)):
        # The node may be deleted as soon as it is empty, long before the eviction has shown anything.
        is_recent = abs(view.now - each.at) < TIME_TO_JUDGE
        has_peers = first_drift <= each.at
        if each.claim in drifted or is_recent or (each.in_vain and has_peers):
            kept.append(each)
    by_node = {each.claim: each for each in kept if not each.in_vain}
    by_workload = {each.workload.identity: each for each in kept}
    latest = {each for each in kept if each.at == kept[-1].at}
    for group in (by_node, by_workload):
        latest.update(sorted(group.values(), key=lambda each: each.at)[-_MAX_OF_EACH_KIND:])
    return tuple(each for each in dict.fromkeys(kept) if each in latest)
