"""Pods that may have to wait whichever successor comes. That is told, and the rotation goes on.

The node's expiry would do the same to them, at any hour and without a successor for the others.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from typing import Protocol

from hooks import names
from hooks.rotation.model.objects import Node, Pod, PodTerm
from hooks.rotation.model.reader import Unanswered
from hooks.rotation.successor.demands import needs
from hooks.rotation.successor.effective import FINISHED, Skipped, reschedulable, why_skipped
from hooks.rotation.successor.fit import by_host, selects
from hooks.rotation.successor.taints import keeping_off


class Cluster(Protocol):
    """What of a :class:`hooks.rotation.model.reader.Reader` tells who runs in which zone."""

    def all_nodes(self) -> tuple[Node, ...]:
        """All Nodes."""

    def pods_in(self, namespace: str) -> tuple[Pod, ...]:
        """All Pods of one namespace."""


def caveat(old: Node, pods: Sequence[Pod], cluster: Cluster) -> str | None:
    """The first of a node's Pods that may have to wait, why, and what to change.

    ``cluster`` is asked only about Pods that mind others beyond their host, and needn't answer.
    """
    if named := pinned(pods):
        return named
    with suppress(Unanswered):
        for pod, why in chain(
            _by_host(pods),
            _beside_daemons(old, pods, cluster),
            _by_domain(old, reschedulable(pods), cluster),
        ):
            return f"Pod {pod.key} {why}"
    return None


def pinned(pods: Sequence[Pod]) -> str | None:
    """The first Pod that names its node, and so has no use for any other."""
    why = "can run on this node only: take the node's name out of its spec"
    found = (pod for pod in pods if why_skipped(pod) is Skipped.NODE_PINNED)
    return next((f"Pod {pod.key} {why}" for pod in found), None)


def _by_host(pods: Sequence[Pod]) -> Iterator[tuple[Pod, str]]:
    movers = reschedulable(pods)
    daemons = [pod for pod in pods if pod.controller_kind == "DaemonSet"]
    for term, pod in {t: p for p in movers for t in by_host(p.spread)}.items():
        # The old node counts as an empty host until it is gone.
        alike = sum(selects(term, other) for other in movers)
        if alike > term.max_skew:
            yield pod, _skewed(term, f"{alike} like it leave this node")
    for term, pod in {t: p for p in movers for t in by_host(p.affinity)}.items():
        if not any(selects(term, other) for other in daemons):
            yield pod, _follows(term)


def _beside_daemons(old: Node, pods: Sequence[Pod], cluster: Cluster) -> Iterator[tuple[Pod, str]]:
    """A spread by host may count a DaemonSet's Pod, which the successor has and some node hasn't."""
    movers = reschedulable(pods)
    for term, pod in {t: p for p in movers for t in by_host(p.spread)}.items():
        daemons = sum(selects(term, each) for each in pods if each.controller_kind == "DaemonSet")
        if daemons:
            counts = _counts(term, pod, _eligible(term, pod, old, cluster.all_nodes()), cluster)
            there = daemons + sum(selects(term, each) for each in movers)
            if there - min(counts.values(), default=0) > term.max_skew:
                yield pod, _skewed(term, "it counts Pods of a DaemonSet that not every node has")


def _by_domain(old: Node, movers: Sequence[Pod], cluster: Cluster) -> Iterator[tuple[Pod, str]]:
    """The successor is in the old node's zone, which the other Pods may no longer allow."""
    keys = old.labels.keys() - {names.HOSTNAME_LABEL}
    for term, pod in {t: p for p in movers for t in p.spread if t.topology_key in keys}.items():
        nodes = _eligible(term, pod, old, cluster.all_nodes())
        counts, own = _counts(term, pod, nodes, cluster), old.labels[term.topology_key]
        skew = counts[own] - (
            min(counts.values(), default=0) if len(counts) >= term.min_domains else 0
        )
        if skew > term.max_skew:
            yield pod, _skewed(term, f"{own} has {skew} more like it than another")
    for term, pod in {t: p for p in movers for t in p.affinity if t.topology_key in keys}.items():
        others = (node for node in cluster.all_nodes() if node.name != old.name)
        if not _counts(term, pod, others, cluster)[old.labels[term.topology_key]]:
            yield pod, _follows(term)


def _eligible(term: PodTerm, pod: Pod, old: Node, nodes: Iterable[Node]) -> Iterator[Node]:
    """The Nodes that a spread counts. The old one stands for its successor, which has no cordon."""
    plain = replace(pod, affinity=(), anti_affinity=(), spread=(), volumes=())
    wishes = list(needs(plain, old)) if term.honors_node_affinity else []
    for node in nodes:
        barred = term.honors_taints and node.name != old.name and keeping_off(pod, node.taints)
        if not barred and all(need.is_met(node) for need in wishes):
            yield node


def _counts(term: PodTerm, pod: Pod, nodes: Iterable[Node], cluster: Cluster) -> Counter[str]:
    """How many Pods that the term means run in each domain of these nodes, empty ones included."""
    domains = {n.name: n.labels[term.topology_key] for n in nodes if term.topology_key in n.labels}
    counts = Counter(dict.fromkeys(domains.values(), 0))
    for namespace in term.namespaces or (pod.namespace,):
        living = (
            p for p in cluster.pods_in(namespace) if not p.deleting and p.phase not in FINISHED
        )
        counts.update(
            domains[p.node_name] for p in living if p.node_name in domains and selects(term, p)
        )
    return counts


def _skewed(term: PodTerm, found: str) -> str:
    return (
        f"is spread by {term.topology_key} with maxSkew {term.max_skew}, and {found}, so it may need"
        " another node than the successor: raise maxSkew, or write ScheduleAnyway"
    )


def _follows(term: PodTerm) -> str:
    return (
        f"must share {term.topology_key} with Pods that move too or are elsewhere, and no room is"
        " held beside them: make its affinity a preferred one"
    )
