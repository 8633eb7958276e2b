"""Group the requested nodes that are late or blocked by their cause, and describe each group."""

import sys
from collections.abc import Sequence
from datetime import tzinfo
from enum import StrEnum
from typing import Final, NamedTuple

from hooks.rotation.checks.may_move.hazards import HAZARD_REASONS
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.events import with_period
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.simulated_node import Cause
from noderotation.forecast.model.requests.estimate import RequestEstimate
from noderotation.forecast.model.requests.outcomes import (
    QUEUE_CAUSES,
    Outcome,
    last_end,
)
from noderotation.forecast.wording import all_named, local

_MEANINGS: Final = {
    causes.WINDOWS_FULL: "too few rotations fit into the time that is left",
    causes.NO_WINDOW: "no maintenance window opens in time",
    causes.UNFINISHED: "the replacement starts in time, but ends after the deadline",
    causes.KARPENTER_ALONE: "no RotationPolicy selects POOLS",
    Reason.WORKLOAD_BUSY: "nodes that run the same workload wait for each other",
    Reason.FROZEN: "rotations are paused in POOLS",
    Reason.NO_HEADROOM: "the limits of POOLS leave no room for a new node",
    Reason.STATIC_NODE_POOL: "noderotation cannot add a node to POOLS, because spec.replicas is set",
}
"""The explanations that differ from those of a plan, in which a node's only deadline is its expiry."""
_ADVICE: Final[dict[str, str]] = {
    Reason.DISRUPTION_NOT_ALLOWED: "Add a Ready replica, or relax the PodDisruptionBudget.",
    Reason.JOB_PROTECTED: "",
    Reason.OPTED_OUT: "To remove it, run `kubectl annotate node NAME karpenter.sh/do-not-disrupt-`.",
}
_EVICTION_REFUSED: Final = frozenset(
    {Reason.DISRUPTION_NOT_ALLOWED, Reason.POD_PROTECTED, causes.DRAIN_BLOCKED}
)
ABOUT_PODS: Final = frozenset({*HAZARD_REASONS, Reason.DRAIN_CANNOT_END, causes.DRAIN_BLOCKED})
_DETAIL_SUFFICES: Final = ABOUT_PODS | {causes.KARPENTER_ALONE, Reason.SUSPENDED}
_MEANING_SUFFICES: Final = frozenset(
    {Reason.OPTED_OUT, Reason.STATIC_NODE_POOL, Reason.NO_HEADROOM, Reason.HALTED}
)
POOL_WIDE: Final = frozenset(
    {
        causes.KARPENTER_ALONE,
        Reason.POLICY_CONFLICT,
        Reason.POLICY_INVALID,
        Reason.HALTED,
        Reason.FATAL_FINDING,
    }
)
"""The causes that an obstacle of the whole NodePool describes in full."""
_MAX_NAMES_BEFORE_CAUSE: Final = 10


class State(StrEnum):
    """What happens to a node, from the worst to the mildest."""

    LATE = "will be late"
    STUCK = "will not be replaced"
    FORCED = "will be drained by force"
    EXPIRES = "will expire before being rotated"
    WAITS = "must wait"


class Group(NamedTuple):
    """The nodes that have the same problem."""

    state: State
    code: str
    outcomes: list[Outcome]
    causes: list[Cause]

    @property
    def names(self) -> list[str]:
        """The names of the NodeClaims."""
        return [each.claim.name for each in self.outcomes]

    @property
    def pools(self) -> list[str]:
        """The names of the NodePools."""
        return sorted({each.claim.pool for each in self.outcomes})

    def describe(self, max_names: int = sys.maxsize, max_details: int = sys.maxsize) -> str:
        """Return the names of the NodeClaims and their cause. A long list of names comes last."""
        names, why = self.names, explain(self.causes, self.pools, max_details)
        if len(names) == 1:
            return f"NodeClaim {names[0]} {self.state}. {why}"
        nodes, listed = f"{len(names):,} nodes {self.state}", format_name_list(names, max_names)
        if min(len(names), max_names) > _MAX_NAMES_BEFORE_CAUSE:
            return f"{nodes}. {why} Nodes: {listed}."
        return f"{nodes}: {listed}. {why}"

    def advice(self) -> str:
        """Return what the user can do about the nodes' blocker, or ""."""
        first, *others = self.outcomes
        if self.code in QUEUE_CAUSES | POOL_WIDE or not first.blocker:
            return ""
        pool = "POOL" if self.pools[1:] else first.claim.pool
        advice = _ADVICE.get(self.code, causes.advice_for(self.causes[0], pool))
        return advice if others else advice.replace("node NAME", f"node {first.claim.node_name}")

    def ending(self, zone: tzinfo) -> str:
        """Return when and how the nodes end if the user does nothing, or "" if one of them stays."""
        if (end := last_end(self.outcomes)) is None:
            return ""
        last, when = max(self.outcomes, key=lambda each: each.gone_at == end), local(end, zone)
        node = "the last node" if self.outcomes[1:] else "the node"
        if last.is_guess:
            return f"If the Jobs end as estimated, {node} is gone at about {when}."
        if self.code in _EVICTION_REFUSED and (last.is_forced or last.how == "expired"):
            return f"If nothing changes, the blocking Pods are force-deleted by {when}."
        return f"If nothing changes, {node} is gone at about {when}."


def explain(found: Sequence[Cause], pools: Sequence[str], max_details: int = sys.maxsize) -> str:
    """Return the sentences that explain causes with the same code."""
    code = found[0].code
    details = list(dict.fromkeys(with_period(each.detail) for each in found if each.detail))
    why = [] if code in _MEANING_SUFFICES else details[:max_details]
    if why and why != details:
        why.insert(0, "For example:")
    if not why or code not in _DETAIL_SUFFICES:
        meaning = _MEANINGS.get(code) or causes.meaning(code)
        why.insert(0, causes.as_sentence(meaning.replace("POOLS", all_named("NodePool", pools))))
    return " ".join(why)


def groups_of(estimate: RequestEstimate) -> list[Group]:
    """Return the nodes that are late, blocked or expire, with the late ones first."""
    groups: dict[tuple[int, str], Group] = {}
    for each in estimate.outcomes:
        if (cause := each.cause(estimate.by)) is None:
            continue
        if each.is_late(estimate.by):
            state = State.LATE if estimate.by else State.STUCK
        elif each.is_forced:
            state = State.FORCED
        else:
            state = State.EXPIRES if each.how == "expired" else State.WAITS
        key = list(State).index(state), cause.code
        group = groups.setdefault(key, Group(state, cause.code, [], []))
        group.outcomes.append(each)
        group.causes.append(cause)
    return [groups[key] for key in sorted(groups)]
