"""Who holds up a drain: the Pods that still have to go, and what keeps each of them.

Owns the judgement, on values alone, and its words. Leaves the reading to
:mod:`hooks.rotation.reports.stuck_drain`. It follows the eviction API (which budgets count for which Pod) and
Karpenter's drain (which Pods it waits for).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.model.durations import ZERO, format_stamp, parse_duration, shifted
from hooks.rotation.model.objects import Budget, Claim, Pod
from hooks.rotation.model.reader import Reader, TooMany
from hooks.rotation.model.selectors import covers
from hooks.rotation.policy.schedule import deadline

MOST: Final = 10
"""How many are named; a line stays readable, and a log takes it."""
STAGES: Final = ("Drained", "VolumesDetached", "InstanceTerminating")
"""The claim's conditions by which Karpenter tells how far a termination is, in its order."""

_PATIENCE: Final = timedelta(minutes=1)
"""For how long after its grace Karpenter still waits for a Pod."""
_MOST_BUDGETS: Final = 3
_FINISHED: Final = frozenset({"Succeeded", "Failed"})
_TRUE: Final = "True"


def blockers(pods: Iterable[Pod], budgets: Iterable[Budget], now: datetime) -> tuple[str, ...]:
    """Each Pod that is held, with what holds it, by namespace and name.

    ``pods`` are those of the Node. Held is a Pod that a budget or do-not-disrupt keeps from being
    evicted, or that is still there after its grace.
    """
    everywhere = tuple(budgets)
    judged = ((pod, _holds(pod, everywhere, now)) for pod in awaited(pods))
    return tuple(f"{_called(pod)} ({', '.join(holds)})" for pod, holds in judged if holds)


def listed(parts: Sequence[str]) -> str:
    """The first ten in one line, and how many more there are."""
    more = (f"and {len(parts) - MOST} more",) if len(parts) > MOST else ()
    return "; ".join((*parts[:MOST], *more))


def progress(conditions: Iterable[tuple[str, str, str]]) -> str:
    """How far Karpenter is, in the words of the claim's conditions (type, status, reason)."""
    told = {kind: (status, reason) for kind, status, reason in conditions}
    return ", ".join(f"{stage} {_stage(*told.get(stage, ('', '')))}" for stage in STAGES)


def beyond_pods(conditions: Iterable[tuple[str, str, str]]) -> str:
    """What holds a node that is drained; "" while it isn't."""
    told = {kind: (status, reason) for kind, status, reason in conditions}
    drained, volumes, instance = (told.get(stage, ("", ""))[0] for stage in STAGES)
    if instance == _TRUE:
        return "the instance doesn't end, or a finalizer keeps the Node or the NodeClaim"
    if drained != _TRUE:
        return ""
    # False says that Karpenter has given up on the volumes.
    if volumes in {_TRUE, "False"}:
        return "Karpenter hasn't got the cloud provider to end the instance"
    return "volumes are still attached to the Node"


def _stage(status: str, reason: str) -> str:
    # Karpenter repeats the type as the reason of what is simply true; that says nothing more.
    plain = status == _TRUE or not reason
    return (status if plain else f"{status} ({reason})") or "not begun"


def awaited(pods: Iterable[Pod]) -> list[Pod]:
    """The Pods that still have to go, in an order of their own."""
    left = (pod for pod in pods if not (pod.phase in _FINISHED or pod.mirror or pod.outlives_drain))
    return sorted(left, key=lambda pod: (pod.namespace, pod.name))


def _called(pod: Pod) -> str:
    return f"{pod.namespace}/{pod.name}"


def _holds(pod: Pod, budgets: Iterable[Budget], now: datetime) -> tuple[str, ...]:
    # Once evicted, neither a budget nor an annotation keeps a Pod any more.
    holds = (_overdue(pod, now),) if pod.deleting else (protection(pod, now), _budget(pod, budgets))
    return tuple(hold for hold in holds if hold)


def _overdue(pod: Pod, now: datetime) -> str:
    """Since when a terminating Pod should be gone; "" before that, and once nobody waits for it."""
    if not isinstance(pod.ends_by, datetime) or not ZERO < now - pod.ends_by <= _PATIENCE:
        return ""
    return f"terminating, its grace ended at {format_stamp(pod.ends_by)}"


def protection(pod: Pod, now: datetime) -> str:
    """What do-not-disrupt says for this Pod at this moment; "" when it doesn't hold it."""
    text = pod.do_not_disrupt or ""
    if text == names.TRUE:
        return names.DO_NOT_DISRUPT
    try:
        span = parse_duration(text)
    except ValueError:
        return ""
    if span <= ZERO:
        return ""
    if not isinstance(pod.started, datetime):
        return f"{names.DO_NOT_DISRUPT} for {text} from its start"
    until = shifted(pod.started, span)
    return f"{names.DO_NOT_DISRUPT} until {format_stamp(until)}" if now < until else ""


def _budget(pod: Pod, budgets: Iterable[Budget]) -> str:
    """Which budget refuses its eviction; "" when none does."""
    if pod.phase == "Pending":
        # The eviction API asks no budget about a Pod that hasn't begun.
        return ""
    mine = sorted((each for each in budgets if covers(each, pod)), key=lambda each: each.name)
    if len(mine) > 1:
        named = " and ".join(budget.name for budget in mine[:_MOST_BUDGETS])
        return f"{len(mine)} budgets at once, {named}: no Pod of several can be evicted"
    return f"budget {mine[0].name}" if mine and _refuses(mine[0], pod) else ""


def _refuses(budget: Budget, pod: Pod) -> bool:
    ready = any(kind == "Ready" and status == _TRUE for kind, status, _ in pod.conditions)
    spared = budget.always_evicts_unhealthy or budget.enough_healthy
    return budget.allowed <= 0 and (ready or not spared)


# A drain that could never end is never begun: a deleted NodeClaim can't be called back.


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
        (pod, _permanent_blocker(pod, budgets, is_rolled) or _outlasting(pod, expiry))
        for pod in staying
    )
    return [f"Pod {pod.key} ({why})" for pod, why in judged if why]


def _outlasting(pod: Pod, expiry: datetime | None) -> str:
    """A protection for a time may last so long that the drain would only hold the pool up."""
    held = protection(pod, expiry) if expiry and isinstance(pod.started, datetime) else ""
    return held and f"{held}, for the rest of the node's life"


def _permanent_blocker(
    pod: Pod, budgets: Sequence[Budget], is_rolled: Callable[[str, str], bool]
) -> str:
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
