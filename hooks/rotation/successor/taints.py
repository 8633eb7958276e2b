"""Which taints keep a Pod off a node, and which the placeholder puts up with."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from hooks.rotation.model.objects import Node, Pod, Pool, Taint, Toleration

_OF_A_STATE: Final = ("node.kubernetes.io/", "node.cloudprovider.kubernetes.io/", "karpenter.sh/")
"""Taints that say that a node isn't there yet, is unwell, or goes: no successor, whoever bears it."""


def keeping_off(pod: Pod, taints: Iterable[Taint]) -> str | None:
    """The first taint under which the Pod can't come, or can't stay, as kubectl writes it."""
    for taint in taints:
        if taint.effect != "PreferNoSchedule" and not _bears(pod, _of(taint)):
            value = f"={taint.value}" if taint.value else ""
            return f"{taint.key}{value}:{taint.effect}"
    return None


def tolerated(pool: Pool, node: Node, pods: Sequence[Pod]) -> tuple[Toleration, ...]:
    """The taints of the pool's template, and what else every moving Pod puts up with."""
    given = {taint.key for taint in pool.taints}
    named = [*(each for pod in pods for each in pod.tolerations), *map(_of, node.taints)]
    shared = (
        each
        for each in dict.fromkeys(named if pods else ())
        if each.key
        and each.key not in given
        and not each.key.startswith(_OF_A_STATE)
        and all(_bears(pod, each) for pod in pods)
    )
    return tuple(dict.fromkeys((*map(_of, pool.taints), *shared)))


def _of(taint: Taint) -> Toleration:
    return Toleration(taint.key, taint.effect, taint.value)


def _bears(pod: Pod, taints: Toleration) -> bool:
    return any(
        own.key in {"", taints.key}
        and own.effect in {"", taints.effect}
        and own.value in {None, taints.value}
        and not own.timed
        for own in pod.tolerations
    )
