"""Orders drifted nodes so that parallel rotations finish early, as long as no node's age is pressing.

The nodes of one workload are rotated one after the other. If the workloads with the most nodes were left for
last, most lanes would be idle at the end. So the nodes of those workloads go first.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from itertools import accumulate, islice
from typing import Final

from hooks.rotation.checks.may_start.candidate import Candidate, Situation
from hooks.rotation.health.drift import is_newer_than_drift
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.shares import reserved_whole
from hooks.rotation.policy.capacity import Priority
from hooks.rotation.policy.schedule import multiply_duration
from hooks.rotation.policy.timetable import last_start
from hooks.rotation.selection.candidates import is_eligible
from hooks.rotation.selection.early_rotations import priority_of

MAX_QUEUE: Final = 50
"""The longest queue that is reordered. This limits the reads, and lanes fall idle mostly towards the end."""
DRIFT_DELAY: Final = timedelta(seconds=2)
"""How long Karpenter has to mark the other nodes as Drifted, after it has marked the selected one."""


def _reorders(policy: Policy) -> bool:
    # Nodes that are closed ahead for their Jobs rely on the order of expiry.
    return policy.rotate_drifted and policy.parallelism > 1 and not policy.closes_ahead


def fresh_drift_blocker(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if the NodePool is at rest and the selected node has only just drifted, else None.

    Karpenter marks the nodes one by one. Without this wait, chance would decide which is rotated first.
    """
    situation = candidate.situation
    if not _reorders(situation.policy) or situation.pool.active_lanes or not candidate.only_drifted:
        return None
    at = candidate.claim.drifted_at
    if not ZERO <= situation.now - at < DRIFT_DELAY:
        return None
    detail = "The rotation starts in a moment, unless Karpenter marks a node as Drifted that should go first"
    return StartBlocker(Reason.OTHER_SURGES_FIRST, at + DRIFT_DELAY, detail)


def unhurried_claims(situation: Situation, queue: Iterable[Claim]) -> list[Claim]:
    """Return the NodeClaims of ``queue`` that may be rotated in any order.

    These are the NodeClaims that have only drifted, provided that even a single lane could work through the
    whole queue before the first of them is due for its age.
    """
    if not _reorders(situation.policy):
        return []
    queued = list(islice(queue, MAX_QUEUE + 1))
    drifted = [
        claim
        for claim in (queued if len(queued) <= MAX_QUEUE else ())
        if claim.drifted
        and claim.name not in situation.pool.suspect_nodes
        and priority_of(situation, claim) is Priority.DRIFTED
        and is_eligible(situation, claim)
    ]
    # The nodes that have been Drifted the longest stay ahead of the others.
    drifted = [claim for claim in drifted if not is_newer_than_drift(claim, drifted[0])]
    return drifted if len(drifted) > 1 and _fit_before_due(situation, len(queued), drifted) else []


def _fit_before_due(situation: Situation, rotations: int, claims: Iterable[Claim]) -> bool:
    """Return whether one lane has time for so many rotations before any of the NodeClaims is due."""
    timetable = situation.timetable
    now = situation.now
    due = min(min(timetable.due_at(c, now), last_start(situation.policy, c)) for c in claims)
    spans = (min(p.end, due) - max(p.start, now) for p in timetable.calendar.between(now, due))
    needed = multiply_duration(rotations, situation.schedule.start_interval)
    return any(open_time >= needed for open_time in accumulate(spans))


def widest_workloads_first(
    queue: Sequence[Claim], workloads: Mapping[str, frozenset[str]]
) -> list[Claim]:
    """Return ``queue`` with the NodeClaims named in ``workloads`` reordered among themselves.

    A node comes first if one of its workloads runs on more of those nodes. Its other workloads break a
    tie, and then its place in the queue.
    """
    nodes: defaultdict[str, tuple[str, ...]] = defaultdict(tuple)
    for name, on_node in workloads.items():
        for workload in reserved_whole(on_node):
            nodes[workload] += (name,)

    def widths(claim: Claim) -> list[int]:
        # Workloads on the same nodes, such as a Deployment and its PodDisruptionBudget, count once.
        own = reserved_whole(workloads[claim.name])
        return sorted(map(len, {nodes[each] for each in own}), reverse=True)

    reordered = iter(sorted((c for c in queue if c.name in workloads), key=widths, reverse=True))
    return [next(reordered) if claim.name in workloads else claim for claim in queue]
