"""A drain that could never end is never begun: a deleted NodeClaim can't be called back."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from datetime import datetime

from hooks import names
from hooks.rotation.model import Budget, Claim, Pod
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.reader import Reader, TooMany
from hooks.rotation.reports.blockers import awaited, covers, listed, protection


def endless_drain(reader: Reader, claim: Claim, *, before_cordon: bool = False) -> str | None:
    """Why no drain of the claim's Node can end, read live; a terminationGracePeriod ends each."""
    if claim.termination_grace_period is not None:
        return None
    pods = reader.pods_on(claim.node_name)
    budgets = lasting_budgets(reader, pods) if before_cordon else reader.budgets()
    held = never_evicted(pods, budgets, reader.is_rolled, deadline(claim))
    if not held:
        return None
    return (
        f"nothing would ever evict {listed(held)}. Change that, or give the NodePool's template a"
        " terminationGracePeriod, which holds for nodes that come after it"
    )


def lasting_budgets(reader: Reader, pods: Sequence[Pod]) -> list[Budget]:
    """The budgets but for those of a role, which a database's operator moves off a cordoned node."""
    return [
        budget
        for budget in reader.budgets()
        if not budget.never_allows or not any(_is_for_its_role(reader, budget, p) for p in pods)
    ]


def _is_for_its_role(reader: Reader, budget: Budget, pod: Pod) -> bool:
    """Whether it holds this Pod alone, of several that its controller has."""
    alone = budget.expected == 1 and covers(budget, pod)
    if not alone or pod.controller_kind in {"", "ReplicaSet"}:
        return False
    try:
        others = reader.pods_in(pod.namespace)
    except TooMany:
        return False
    return any(
        (other.controller_kind, other.controller_name) == (pod.controller_kind, pod.controller_name)
        and not covers(budget, other)
        for other in others
    )


def never_evicted(
    pods: Iterable[Pod],
    budgets: Sequence[Budget],
    is_rolled: Callable[[str, str], bool],
    expiry: datetime | None = None,
) -> list[str]:
    """The Pods that a drain would wait for without end or beyond ``expiry``, each with what holds it."""
    staying = (pod for pod in awaited(pods) if not pod.deleting and pod.surge_for is None)
    judged = (
        (pod, _held_by(pod, budgets, is_rolled) or _outlasting(pod, expiry)) for pod in staying
    )
    return [f"Pod {pod.key} ({why})" for pod, why in judged if why]


def _outlasting(pod: Pod, expiry: datetime | None) -> str:
    """A protection for a time may last so long that the drain would only hold the pool up."""
    held = protection(pod, expiry) if expiry and isinstance(pod.started, datetime) else ""
    return held and f"{held}, for the rest of the node's life"


def _held_by(pod: Pod, budgets: Sequence[Budget], is_rolled: Callable[[str, str], bool]) -> str:
    if pod.do_not_disrupt == names.TRUE:
        return names.DO_NOT_DISRUPT
    # The eviction API asks no budget about a Pod that hasn't begun.
    mine = [each for each in budgets if covers(each, pod) and pod.phase != "Pending"]
    if len(mine) > 1:
        one, other, *_ = sorted(each.name for each in mine)
        return f"under two budgets, {one} and {other}"
    if not mine or not mine[0].never_allows or (mine[0].always_evicts_unhealthy and pod.unready):
        return ""
    # The only Pod of a Deployment goes by a rollout then, which asks no budget.
    deployment = pod.controller_name.rpartition("-")[0]
    rolled = mine[0].expected == 1 and _may_be_rolled(pod) and is_rolled(pod.namespace, deployment)
    return "" if rolled else f"budget {mine[0].name} never allows an eviction"


def _may_be_rolled(pod: Pod) -> bool:
    """An Argo Rollout has ReplicaSets too, and the webhook isn't asked about kube-system."""
    deployed = (
        pod.controller_kind == "ReplicaSet" and "rollouts-pod-template-hash" not in pod.labels
    )
    return deployed and pod.namespace != "kube-system"
