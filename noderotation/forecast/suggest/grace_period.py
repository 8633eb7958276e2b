"""Decide whether to offer a ``terminationGracePeriod``, with which Karpenter force-deletes Pods."""

from collections.abc import Iterable, Iterator

from hooks.rotation.checks.may_move.drain_blockers import pods_to_drain
from hooks.rotation.model.pods import Pod, pdb_selects_pod
from hooks.rotation.policy.schedule import ASSUMED_GRACE_PERIOD
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.suggest.needs import Needs


def offers_grace_period(needs: Needs, fleet: Fleet) -> bool:
    """Return whether the NodePool's drains need a time limit, and none of its Pods would be forced."""
    return _lacks_grace_period(needs) and not _forced_pod(needs, fleet)


def grace_period_notes(needs: Iterable[Needs], fleet: Fleet) -> Iterator[str]:
    """Yield why a NodePool is not offered the time limit that ``check`` asks for."""
    for each in needs:
        if _lacks_grace_period(each) and (pod := _forced_pod(each, fleet)):
            yield f"A terminationGracePeriod in NodePool {each.pool.name} could force-delete {pod}."


def _lacks_grace_period(needs: Needs) -> bool:
    if needs.policy is None or needs.policy.move_first:
        return False
    return needs.can_change_template and needs.pool.termination_grace_period is None


def _forced_pod(needs: Needs, fleet: Fleet) -> str:
    for claim in fleet.claims_of(needs.pool.name):
        for pod in pods_to_drain(fleet.pods_on(claim.node_name)):
            if pod.surge_for is None and (why := _why_forced(pod, fleet)):
                return f"Pod {pod.key}, {why}"
    return ""


def _why_forced(pod: Pod, fleet: Fleet) -> str:
    if pod.grace >= ASSUMED_GRACE_PERIOD:
        return "which has a long grace period of its own"
    if pod.do_not_disrupt not in {None, "false"}:
        return "which has karpenter.sh/do-not-disrupt"
    budgets = [each for each in fleet.budgets(pod.namespace) if pdb_selects_pod(each, pod)]
    if len(budgets) > 1:
        return "which matches several PodDisruptionBudgets"
    if budgets and (budgets[0].never_allows or not budgets[0].allowed):
        return f"whose PodDisruptionBudget {budgets[0].name} allows no disruption"
    return ""
