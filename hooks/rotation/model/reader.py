"""The one door of the core to what is so now: live reads that a decision may ask for.

Owns the port. :mod:`hooks.cluster.reader` answers it on a real API server.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import ParamSpec, Protocol, TypeVar

from hooks.rotation.model.objects import Budget, Claim, Node, Pod, Pool, Volume

Asked = ParamSpec("Asked")
Answer = TypeVar("Answer")


class Unanswered(Exception):
    """A live read gave no answer: what it asked for is unknown."""


class TooMany(Unanswered):
    """A list is too long to be read; to ask again doesn't help."""


class Reader(Protocol):
    """Live reads for which a decision may ask. None means: not there (404).

    Each raises :class:`Unanswered` when it gets no answer.
    """

    def briefly(self) -> Reader:
        """The same reads, given up after a moment: for what the pass can do without."""

    def pool(self, name: str) -> Pool | None:
        """The NodePool as it is now."""

    def claim(self, name: str) -> Claim | None:
        """The NodeClaim as it is now."""

    def node(self, name: str) -> Node | None:
        """The Node as it is now."""

    def pods_on(self, node: str) -> tuple[Pod, ...]:
        """All Pods bound to one Node, of every namespace."""

    def placeholder(self, name: str) -> Pod | None:
        """The placeholder Pod of that name in our namespace."""

    def budgets(self) -> tuple[Budget, ...]:
        """All PodDisruptionBudgets, of every namespace."""

    def pools(self) -> tuple[Pool, ...]:
        """All NodePools."""

    def all_nodes(self) -> tuple[Node, ...]:
        """All Nodes; may raise :class:`TooMany`."""

    def pods_in(self, namespace: str) -> tuple[Pod, ...]:
        """All Pods of one namespace; may raise :class:`TooMany`."""

    def pending_pods(self) -> tuple[Pod, ...]:
        """All Pods that don't run yet, of every namespace."""

    def daemon_sets(self) -> tuple[Pod, ...]:
        """Of each DaemonSet the Pod that it would put on a node."""

    def volume(self, pod: Pod, volume: Volume) -> Volume:
        """A Pod's volume with what its PersistentVolume says, as far as that can be had."""

    def volume_limits(self, node: str) -> Mapping[str, int | None] | None:
        """The Node's CSI drivers, each with how many volumes it attaches; None: nothing tells."""

    def is_rolled(self, namespace: str, deployment: str) -> bool:
        """Whether the graceful drain is installed, and would give this Deployment's Pod a successor."""


class Once:
    """The same reads, each made once: what one judgement rests on doesn't change under it."""

    def __init__(self, reader: Reader) -> None:
        self._reader = reader
        self.volume = reader.volume
        self.pool = _once(reader.pool)
        self.claim = _once(reader.claim)
        self.node = _once(reader.node)
        self.pods_on = _once(reader.pods_on)
        self.placeholder = _once(reader.placeholder)
        self.budgets = _once(reader.budgets)
        self.pools = _once(reader.pools)
        self.all_nodes = _once(reader.all_nodes)
        self.pods_in = _once(reader.pods_in)
        self.pending_pods = _once(reader.pending_pods)
        self.daemon_sets = _once(reader.daemon_sets)
        self.volume_limits = _once(reader.volume_limits)
        self.is_rolled = _once(reader.is_rolled)

    def briefly(self) -> Reader:
        """See :meth:`Reader.briefly`."""
        return Once(self._reader.briefly())


def _once(read: Callable[Asked, Answer]) -> Callable[Asked, Answer]:
    """Like ``functools.cache``, whose making would be a sixth of a small pass."""
    known: dict[object, Answer] = {}

    def remembered(*args: Asked.args, **named: Asked.kwargs) -> Answer:
        key = (args, *named.items())
        if key not in known:
            known[key] = read(*args, **named)
        return known[key]

    return remembered


def pods_with_volumes(reader: Reader, node: str) -> tuple[Pod, ...]:
    """The Pods of a Node, by namespace and name, with all that is known of their volumes."""
    return tuple(
        replace(pod, volumes=tuple(reader.volume(pod, each) for each in pod.volumes))
        if pod.volumes
        else pod
        for pod in sorted(reader.pods_on(node), key=lambda pod: pod.key)
    )
