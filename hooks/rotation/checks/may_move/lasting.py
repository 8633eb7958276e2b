"""Decides from when a blocker is *lasting*, which means that Karpenter would have to force it too.

With ``onLastChance: Auto``, a node is drained in spite of a blocker only if the blocker is lasting. The ages
of blockers come from the conditions that Kubernetes keeps, so nothing has to watch them between windows.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from hooks import names
from hooks.rotation.health.controllers import controller_of, read_health, workloads_of_pods
from hooks.rotation.health.shortages import short_since
from hooks.rotation.model.durations import ALWAYS, NEVER, add_clamped, known
from hooks.rotation.model.eviction import do_not_disrupt_blocker
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Autoscaler, Budget, Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader, ReadFailure
from hooks.rotation.model.records import Workload
from hooks.rotation.policy.calendar import calendar_of
from hooks.rotation.policy.schedule import deadline, drift_deadline, grace_of
from hooks.rotation.policy.timetable import last_start
from hooks.rotation.policy.windows import window_figures

LASTING_AGE: Final = timedelta(days=7)
"""The age from which any blocker is lasting. A week covers nights and weekends."""
_WEEKEND: Final = timedelta(days=3)
_INSTALLATION: Final = timedelta(hours=1)
"""A PDB that closed this soon after the creation of its workload counts as always closed."""


class Outlook(NamedTuple):
    """From when a blocker is lasting. Before that, ``doubt`` says why it may end by itself."""

    lasting_from: datetime = NEVER
    doubt: str = ""


LASTING: Final = Outlook(ALWAYS)
UNKNOWN: Final = Outlook(NEVER, "noderotation cannot tell whether the problem will last")


def outlook_of_age(since: datetime, doubt: str) -> Outlook:
    """Return the outlook of a blocker that has been there without a break since the given time."""
    return Outlook(add_clamped(since, LASTING_AGE), doubt)


def outlook_of_shortage(reader: Reader, workloads: Sequence[Workload]) -> Outlook:
    """Return the outlook of degraded workloads, going by the one that lost a Pod last."""
    since = max((short_since(reader, workload) for workload in workloads), default=ALWAYS)
    return outlook_of_age(since, "the workload may recover")


def outlook_of_protection(pod: Pod, claim: Claim) -> Outlook:
    """Return the outlook of a long-running Pod's ``do-not-disrupt`` annotation."""
    forced = add_clamped(forced_by_karpenter(claim), -pod.grace)
    is_known = pod.do_not_disrupt == names.TRUE or pod.started < NEVER
    if is_known and do_not_disrupt_blocker(pod, forced):
        return LASTING
    doubt = "the protection ends before Karpenter would delete the Pod"
    return Outlook(NEVER, doubt)


def outlook_of_job(policy: Policy, claim: Claim, started: datetime, now: datetime) -> Outlook:
    """Return the outlook of a Pod that runs to completion, and that nothing protects."""
    if drift_deadline(policy, claim) == NEVER or window_figures(policy.windows, now).continuous:
        return LASTING
    # The drift deadline can pass during an exclusion or a halt. The Pod still gets one window to finish in.
    began = max(started, claim.drifted_at)
    earlier = calendar_of(policy, began)
    lasting_from = earlier.window_over(earlier.first_open(began))
    if deadline(claim) < NEVER:
        last_window, _ = calendar_of(policy, now).last_window(last_start(policy, claim))
        lasting_from = min(lasting_from, last_window)
    return Outlook(lasting_from, "the Pod may finish")


def forced_by_karpenter(claim: Claim) -> datetime:
    """Return when the last Pod is stopped if Karpenter expires the node."""
    grace = grace_of(claim)
    return add_clamped(deadline(claim), grace)


def outlook_of_budgets(reader: Reader, budgets: Sequence[Budget]) -> Outlook:
    """Return the outlook of the PDB that refuses a Pod's eviction, or of the several PDBs that match it."""
    since = max(each.created for each in budgets) if len(budgets) > 1 else budgets[0].changed
    if owner := next((each.owner for each in budgets if each.owner), ""):
        doubt = f"the PodDisruptionBudget's owner, {owner}, may change it"
        return outlook_of_age(since, doubt)
    try:
        return LASTING if len(budgets) > 1 else _outlook_as_written(reader, budgets[0])
    except ReadFailure as error:
        doubt = (
            f"noderotation cannot tell whether the PodDisruptionBudget will open (error: {error})"
        )
        return outlook_of_age(since, doubt)


def _outlook_as_written(reader: Reader, budget: Budget) -> Outlook:
    """Return the outlook of a PDB that allows no disruption, and that no operator owns."""
    changed = budget.changed
    recovers = "the PodDisruptionBudget allows an eviction again when its workload has recovered"
    if not budget.never_allows:
        return outlook_of_age(changed, recovers)
    pods = reader.active_pods(budget.namespace, budget.selector)
    if not budget.opens_with_more_pods:
        # Neither a recovery nor scaling opens such a PDB. The extra Pod of a rollout can open it for a
        # moment, so its condition may be younger than its settings.
        return _outlook_of_settings(budget, pods, min(changed, budget.written))
    for workload in workloads_of_pods(pods):
        health = read_health(reader, workload)
        if health.ready < health.size:
            return outlook_of_age(changed, recovers)
        for each in reader.autoscalers(budget.namespace):
            if _scales(reader, each, workload) and each.max_replicas > health.size:
                return outlook_of_age(changed, f"HorizontalPodAutoscaler {each.name} can add a Pod")
    return _outlook_of_settings(budget, pods, changed)


def _outlook_of_settings(budget: Budget, pods: Sequence[Pod], closed: datetime) -> Outlook:
    """Return the outlook of a PDB whose settings have forbidden all evictions since ``closed``."""
    # Anything can scale a workload, or create or edit a PDB, on a schedule.
    birth = min((budget.created, *(known(pod.created) or NEVER for pod in pods)))
    if closed < NEVER and closed - birth > _INSTALLATION:
        doubt = "the workload's Pods could be evicted until recently"
        # Nothing shows whether a custom controller has scaled down, or has lost a Pod.
        is_complete = all(pod.has_builtin_controller for pod in pods)
        return Outlook(add_clamped(closed, _WEEKEND if is_complete else LASTING_AGE), doubt)
    return LASTING


def _scales(reader: Reader, autoscaler: Autoscaler, workload: Workload) -> bool:
    """Return whether the autoscaler's target is the workload, or the custom resource that owns it."""
    target = (autoscaler.target_kind, autoscaler.target_name)
    if target == (workload.kind, workload.name):
        return True
    controller = controller_of(reader, workload)
    return controller is not None and controller.owner == target
