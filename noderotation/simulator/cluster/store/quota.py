"""ResourceQuotas: whether a namespace has room for one more Pod.

Owns the sums and the message. Usage is counted afresh from the Pods that are there, where the real
server keeps it in the quota's status. Scopes and ``limits.*`` are not modelled. Seen in: kubernetes v1.36.3
pkg/quota/v1/evaluator/core/pods.go, apiserver v0.36.3 pkg/admission/plugin/resourcequota.
"""

from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Final

from noderotation.simulator.cluster.objects import Obj, is_terminating, metadata_of, name_of
from noderotation.simulator.cluster.scheduling.resources import (
    Amounts,
    amounts_of,
    format_quantity,
    requests_of,
    total_of,
)
from noderotation.simulator.cluster.scheduling.snapshot import is_finished
from noderotation.simulator.cluster.store.apierrors import forbidden
from noderotation.simulator.cluster.store.defaults import containers_of
from noderotation.simulator.cluster.store.kinds import PODS

_REQUESTS: Final = "requests."
_PLAIN: Final = frozenset({"cpu", "memory", "ephemeral-storage"})
_MUST_BE_SET: Final = frozenset({"cpu", "memory", "requests.cpu", "requests.memory"})


def check_quotas(pod: Obj, quotas: Iterable[Obj], others: list[Obj], now: datetime) -> None:
    """Raise ApiError 403 when a quota of the namespace has no room for a new Pod."""
    for quota in quotas:
        hard = amounts_of((quota.get("spec") or {}).get("hard"))
        _check_all_set(pod, quota, hard)
        asked = {key: amount for key, amount in _usage(pod, now).items() if key in hard}
        used = used_of(quota, others, now)
        _check_room(pod, quota, asked, used, hard)


def used_of(quota: Obj, pods: Iterable[Obj], now: datetime) -> dict[str, Decimal]:
    """Return what the Pods use of each thing that the quota limits and that Pods use."""
    hard = amounts_of((quota.get("spec") or {}).get("hard"))
    used = total_of(_usage(pod, now) for pod in pods)
    zero = Decimal(0)
    return {key: used.get(key, zero) for key in hard if key in used or _is_of_pods(key)}


def _check_room(pod: Obj, quota: Obj, asked: Amounts, used: Amounts, hard: Amounts) -> None:
    zero = Decimal(0)
    over = sorted(key for key in asked if asked[key] + used.get(key, zero) > hard[key])
    if over:
        written: Mapping[str, str] = quota["spec"]["hard"]
        why = (
            f"exceeded quota: {name_of(quota)}, "
            f"requested: {','.join(f'{key}={format_quantity(asked[key])}' for key in over)}, "
            f"used: {','.join(f'{key}={format_quantity(used.get(key, zero))}' for key in over)}, "
            f"limited: {','.join(f'{key}={written[key]}' for key in over)}"
        )
        raise forbidden(PODS, name_of(pod), why)


def _check_all_set(pod: Obj, quota: Obj, hard: Amounts) -> None:
    """Every container must say what a quota of CPU or memory counts."""
    missing: dict[str, set[str]] = {}
    for container in containers_of(pod["spec"]):
        there = _compute_usage(amounts_of((container.get("resources") or {}).get("requests")))
        for key in (hard.keys() & _MUST_BE_SET) - there.keys():
            missing.setdefault(key, set()).add(container.get("name") or "")
    if missing:
        said = [f"{key} for: {','.join(sorted(missing[key]))}" for key in sorted(missing)]
        why = f"failed quota: {name_of(quota)}: must specify {'; '.join(said)}"
        raise forbidden(PODS, name_of(pod), why)


def _usage(pod: Obj, now: datetime) -> dict[str, Decimal]:
    one = Decimal(1)
    if _is_over(pod, now):
        return {"count/pods": one}
    return _compute_usage(requests_of(pod)) | {"pods": one, "count/pods": one}


def _compute_usage(requests: Amounts) -> dict[str, Decimal]:
    """Return the amounts under the names that quotas use for them."""
    usage: dict[str, Decimal] = {}
    for name, amount in requests.items():
        if name in _PLAIN or name.startswith("hugepages-"):
            usage[name] = usage[_REQUESTS + name] = amount
        elif "/" in name:
            usage[_REQUESTS + name] = amount
    return usage


def _is_of_pods(key: str) -> bool:
    """Tell whether it is something that Pods may use."""
    plain = key.removeprefix(_REQUESTS)
    counted = key in {"pods", "count/pods"} or plain in _PLAIN
    return counted or plain.startswith("hugepages-") or (plain != key and "/" in plain)


def _is_over(pod: Obj, now: datetime) -> bool:
    """Tell whether a Pod is no longer charged: it has ended, or should have by now."""
    if is_finished(pod):
        return True
    if not is_terminating(pod):
        return False
    metadata = metadata_of(pod)
    grace = timedelta(seconds=metadata.get("deletionGracePeriodSeconds") or 0)
    return now > datetime.fromisoformat(metadata["deletionTimestamp"]) + grace
