"""What Karpenter asks about a Pod.

Owns the predicates of ``pkg/utils/pod/scheduling.go`` and ``pkg/utils/pdb/pdb.go``: which Pods bring
nodes, which are moved, which are evicted and which hold a drain up.
"""

from collections.abc import Callable, Iterable
from datetime import datetime, timedelta
from typing import Final

from noderotation.simulator.cluster.controllers.conditions import condition_of
from noderotation.simulator.cluster.controllers.podfacts import is_active, priority_of
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.times import deleted_at, span_of
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    metadata_of,
    namespace_of,
)
from noderotation.simulator.cluster.scheduling.nodeaffinity import heaviest_preference, node_terms
from noderotation.simulator.cluster.scheduling.snapshot import is_finished, node_name_of
from noderotation.simulator.cluster.scheduling.taints import tolerates
from noderotation.simulator.cluster.selectors import selector_from

STUCK_AFTER: Final = timedelta(minutes=1)
"""How long after its grace a terminating Pod still holds a drain up."""
_CRITICAL: Final = frozenset({"system-cluster-critical", "system-node-critical"})


def is_of_daemon_set(pod: Obj) -> bool:
    """Tell whether a DaemonSet owns it."""
    return _is_owned_by(pod, "apps/v1", "DaemonSet")


def is_critical(pod: Obj) -> bool:
    """Tell whether it is one of those that a drain leaves for last."""
    return (pod.get("spec") or {}).get("priorityClassName") in _CRITICAL


def is_provisionable(pod: Obj) -> bool:
    """Tell whether it brings a node: the scheduler found no place, and isn't preempting for it."""
    return (
        (condition_of(pod, "PodScheduled") or {}).get("reason") == "Unschedulable"
        and not node_name_of(pod)
        and not pod["status"].get("nominatedNodeName")
        and not is_of_daemon_set(pod)
        and not _is_static(pod)
    )


def is_ignored(pod: Obj) -> bool:
    """Return whether Karpenter concludes that a Pending Pod must not run on any of its nodes.

    This is ``validateKarpenterManagedLabelCanExist`` in ``provisioning/provisioner.go``. It runs before
    any preference is relaxed, and treats the heaviest preference as a requirement.
    """
    first_alternative = next(iter(node_terms(pod)), ())
    rules = [
        one for one in (*first_alternative, *heaviest_preference(pod)) if one.key == names.POOL
    ]
    if any(rule.operator == "DoesNotExist" for rule in rules):
        return True
    # Karpenter represents rules that contradict each other as DoesNotExist too.
    listed = [rule.values for rule in rules if rule.operator == "In"]
    if not listed:
        return False
    barred = [rule.values for rule in rules if rule.operator == "NotIn"]
    return not frozenset.intersection(*listed).difference(*barred)


def is_reschedulable(pod: Obj) -> bool:
    """Tell whether it will need room elsewhere when its Node goes."""
    moves = is_active(pod) or (_is_owned_by(pod, "apps/v1", "StatefulSet") and is_terminating(pod))
    return moves and not is_of_daemon_set(pod) and not _is_static(pod)


def holds_up_drain(pod: Obj, now: datetime) -> bool:
    """Tell whether a drain waits for it."""
    if is_finished(pod) or _tolerates_disruption(pod) or _is_static(pod):
        return False
    # A Pod that is stuck in Terminating would block the drain for ever.
    ends = deleted_at(pod)
    return ends is None or now - ends <= STUCK_AFTER


def is_evictable(pod: Obj, now: datetime) -> bool:
    """Tell whether a drain evicts it."""
    return (
        is_active(pod)
        and not _tolerates_disruption(pod)
        and not _is_static(pod)
        and not is_protected(pod, now)
    )


def is_disruptable(pod: Obj, now: datetime) -> bool:
    """Tell whether its annotation lets its Node be disrupted."""
    return not is_active(pod) or not is_protected(pod, now)


def is_protected(pod: Obj, now: datetime) -> bool:
    """Tell whether ``karpenter.sh/do-not-disrupt`` protects it now: true, or for a time."""
    value = annotations_of(pod).get(names.DO_NOT_DISRUPT)
    if value is None or value == "true":
        return value == "true"
    try:
        span = span_of(value)
    except ValueError:
        return False
    if span is None or span <= timedelta(0):
        return False
    started: str | None = (pod.get("status") or {}).get("startTime")
    return started is None or now - datetime.fromisoformat(started) < span


def protected_until(pod: Obj) -> datetime | None:
    """Return when a protection that is only for a time ends."""
    started: str | None = (pod.get("status") or {}).get("startTime")
    try:
        span = span_of(annotations_of(pod).get(names.DO_NOT_DISRUPT))
    except ValueError:
        return None
    return None if span is None or started is None else datetime.fromisoformat(started) + span


def eviction_cost(pod: Obj) -> float:
    """Return how much moving it counts: 1, more or less by its priority. Deletion costs are not modelled."""
    return max(-10.0, min(10.0, 1.0 + priority_of(pod) / 2**25))


class BudgetLimits:
    """The PodDisruptionBudgets as Karpenter reads them before it makes plans."""

    def __init__(self, budgets: Iterable[Obj]) -> None:
        """Read the selectors once."""
        self._budgets = [
            (budget, selector_from((budget.get("spec") or {}).get("selector")))
            for budget in budgets
            if (budget.get("spec") or {}).get("selector") is not None
        ]

    def may_be_evicted(self, pod: Obj, now: datetime) -> bool:
        """Tell whether the budgets would let a Pod go now."""
        return self._allows(pod, now, lambda budget: _allowed(budget) == 0)

    def will_move(self, pod: Obj, now: datetime) -> bool:
        """Tell whether room should be made for a Pod whose Node goes.

        Not for one that never can be evicted: nobody knows when it will come.
        """
        return (
            is_reschedulable(pod)
            and is_disruptable(pod, now)
            and self._allows(pod, now, _blocks_always)
        )

    def _allows(self, pod: Obj, now: datetime, blocks: Callable[[Obj], bool]) -> bool:
        if not is_evictable(pod, now):
            return True
        matching = [
            budget
            for budget, selector in self._budgets
            if namespace_of(budget) == namespace_of(pod) and selector.matches(labels_of(pod))
        ]
        if len(matching) > 1:
            return False
        if not matching:
            return True
        (budget,) = matching
        # Such a PDB doesn't protect a Pod that is not Ready.
        policy = (budget.get("spec") or {}).get("unhealthyPodEvictionPolicy")
        if policy == "AlwaysAllow" and (condition_of(pod, "Ready") or {}).get("status") == "False":
            return True
        return not blocks(budget)


def grace_of(pod: Obj) -> timedelta:
    """Return the Pod's own grace period, 30 s when it names none."""
    seconds: int | None = (pod.get("spec") or {}).get("terminationGracePeriodSeconds")
    return timedelta(seconds=30 if seconds is None else seconds)


def _is_owned_by(pod: Obj, api_version: str, kind: str) -> bool:
    owners: list[Obj] = metadata_of(pod).get("ownerReferences") or []
    return any(
        owner.get("apiVersion") == api_version and owner.get("kind") == kind for owner in owners
    )


def _is_static(pod: Obj) -> bool:
    return _is_owned_by(pod, "v1", "Node")


def _tolerates_disruption(pod: Obj) -> bool:
    return tolerates(pod, (names.DISRUPTED,))


def _allowed(budget: Obj) -> int:
    return int((budget.get("status") or {}).get("disruptionsAllowed") or 0)


def _blocks_always(budget: Obj) -> bool:
    spec: Obj = budget.get("spec") or {}
    return spec.get("maxUnavailable") in {0, "0%"} or spec.get("minAvailable") == "100%"
