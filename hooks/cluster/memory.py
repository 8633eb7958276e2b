"""Remembers what the syncs of a NodePool have read, so that a rotation that only waits reads little.

Every copy came from the API server. A request can only select among the copies, and never adds one. A copy
from an earlier sync may be outdated, so it has only two uses:

- A tentative decision, which :mod:`hooks.sync.deciding` makes again from live reads unless it is harmless.
- The first try of a patch, which the API server rejects unless the copy's resourceVersion is current.

The guards before a delete never use a copy.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum, auto
from threading import Lock
from typing import Any, Final, Generic, TypeAlias, TypeVar, cast

from hooks.cluster.responses import Json
from hooks.lazy import lazy
from hooks.rotation.health.controllers import MAX_COUNTED_PODS
from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY, POLL_DELAY, SHORT_RESYNC_DELAY
from hooks.rotation.model.durations import ALWAYS, NEVER, ZERO
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Controller, Pod
from hooks.rotation.successor.pod_requests import FINISHED_PHASES

Value = TypeVar("Value")

MAX_AGE: Final = DEFAULT_RESYNC_DELAY
"""How long a copy is kept. This also limits the wait if Metacontroller's cache has missed a change."""
MAX_OBJECTS: Final = 2000
"""The most objects that the process keeps between syncs. A NodePool adds no list beyond half of that."""
_SETTLING_TIME: Final = timedelta(seconds=1)


class Subject(Enum):
    """What was read."""

    POOL = auto()
    CLAIM = auto()
    NODE = auto()
    PLACEHOLDER = auto()
    PODS_ON_NODE = auto()
    SELECTED_PODS = auto()
    CONTROLLER = auto()
    DAEMON_SET = auto()


class Trust(Enum):
    """Which copies from earlier syncs a decision uses."""

    NONE = auto()
    CONFIRMED = auto()
    """Those that match the request. A change to one of these objects causes another sync."""
    RECENT = auto()
    """Also the recent copies of things that the request does not contain."""


@dataclass(frozen=True, slots=True)
class Patchable(Generic[Value]):
    """A parsed Node or NodeClaim, with the part of its JSON from which a patch is built."""

    value: Value
    json: Json


@dataclass(frozen=True, slots=True)
class Copy:
    """The result of one read."""

    result: Any
    read_at: datetime
    unchanged_since: datetime

    @property
    def is_list(self) -> bool:
        """Whether the result is a tuple of Pods."""
        return isinstance(self.result, tuple)

    @property
    def size(self) -> int:
        """The number of objects in the result. An empty list counts as one."""
        return max(len(self.result), 1) if self.is_list else 1

    def is_kept_at(self, now: datetime) -> bool:
        """Return whether the copy can still be of use. No request can confirm a list."""
        return ZERO <= now - self.read_at < (POLL_DELAY if self.is_list else MAX_AGE)


Key: TypeAlias = tuple[Subject, Hashable]
Copies: TypeAlias = dict[Key, Copy]


class ReadMemory:
    """The copies that one sync has inherited from the previous sync of its NodePool, and its own."""

    def __init__(self, obs: Observation, inherited: Copies) -> None:
        self._obs = obs
        self.copies = {key: copy for key, copy in inherited.items() if copy.is_kept_at(obs.now)}
        self._size = _size_of(self.copies)
        self._own: set[Key] = set()

    def keep(self, key: Key, result: object) -> None:
        """Replace the copy with what the API server has just returned. None means that the object is gone."""
        now, earlier = self._obs.now, self.copies.pop(key, None)
        self._size -= earlier.size if earlier else 0
        # The NodePool is read only to find out whether the request is outdated.
        if result is None or key[0] is Subject.POOL:
            return
        since = earlier.unchanged_since if earlier and earlier.result == result else now
        copy = Copy(result, now, since)
        if self._size + copy.size <= (MAX_OBJECTS // 2 if copy.is_list else MAX_OBJECTS):
            self.copies[key] = copy
            self._size += copy.size
            self._own.add(key)

    def for_decision(self, key: Key, trust: Trust) -> tuple[Any, datetime | None]:
        """Return a trusted copy or None. If a later sync must check the copy, also return its expiry."""
        copy = self.copies.get(key)
        if copy is None or trust is Trust.NONE:
            return None, None
        if self._belongs_in_request(key, copy):
            return copy.result if self._matches_request(key, copy) else None, None
        expiry = self._expiry(key, copy)
        if trust is Trust.RECENT and self._obs.now < expiry:
            # What an earlier lane has just read needs no further sync, which would only ask for the next.
            return copy.result, None if key in self._own else expiry
        return None, None

    def for_patch(self, key: Key) -> Patchable[Any] | None:
        """Return the copy of a Node or NodeClaim, unless it is likely to be outdated."""
        copy = self.copies.get(key)
        if copy and (copy.read_at == self._obs.now or self.for_decision(key, Trust.RECENT)[0]):
            return cast("Patchable[Any]", copy.result)
        return None

    def _belongs_in_request(self, key: Key, copy: Copy) -> bool:
        if key[0] is Subject.NODE:
            node: Node = copy.result.value
            return key in self._shown or node.marked or node.closed
        return key[0] in {Subject.CLAIM, Subject.PLACEHOLDER}

    def _matches_request(self, key: Key, copy: Copy) -> bool:
        result = copy.result
        version: object = result.value.resource_version if isinstance(result, Patchable) else result
        return self._shown.get(key) == version

    def _expiry(self, key: Key, copy: Copy) -> datetime:
        period = POLL_DELAY
        if self._is_polled(key, copy):
            # Pods that have just changed may be Ready in a moment, so every sync looks at them.
            if copy.read_at - copy.unchanged_since < _SETTLING_TIME:
                return copy.read_at
            period = SHORT_RESYNC_DELAY
        # Each expiry causes a sync, so all copies expire together, at multiples of their period.
        return copy.read_at + period - (copy.read_at - ALWAYS) % period

    def _is_polled(self, key: Key, copy: Copy) -> bool:
        """Return whether a rotation may be waiting for this result to change."""
        subject, name = key
        if subject in {Subject.PODS_ON_NODE, Subject.SELECTED_PODS}:
            # The Pods that a successor lacks may not even exist yet.
            is_successor = any(n.name == name and not n.unschedulable for n in self._obs.nodes)
            return is_successor or not copy.result or any(map(_is_in_transition, copy.result))
        # The status of a large workload is polled in place of its Pods.
        return isinstance(copy.result, Controller) and copy.result.wanted > MAX_COUNTED_PODS

    @lazy
    def _shown(self) -> dict[Key, object]:
        """The version of each object in the request. A parsed Pod has none, and stands for itself."""
        obs = self._obs
        return {
            **{(Subject.CLAIM, claim.name): claim.resource_version for claim in obs.claims},
            **{(Subject.NODE, node.name): node.resource_version for node in obs.nodes},
            **{(Subject.PLACEHOLDER, pod.name): pod for pod in obs.placeholders},
        }


def _is_in_transition(pod: Pod) -> bool:
    return pod.phase not in FINISHED_PHASES and (
        pod.deleting or pod.runs_to_completion or not pod.ready
    )


def _size_of(copies: Copies) -> int:
    return sum(copy.size for copy in copies.values())


class CopyStore:
    """Keeps the copies of each NodePool between its syncs. When full, it drops the oldest NodePool."""

    def __init__(self) -> None:
        self._pools: dict[str, tuple[Copies, int]] = {}
        self._lock = Lock()

    @contextmanager
    def lend(self, obs: Observation) -> Iterator[ReadMemory]:
        """Yield the memory for one sync. A sync that fails leaves no copies behind."""
        with self._lock:
            inherited, _ = self._pools.pop(obs.pool.uid, ({}, 0))
        memory = ReadMemory(obs, inherited)
        inherited.clear()
        yield memory
        if memory.copies:
            with self._lock:
                self._pools[obs.pool.uid] = (memory.copies, _size_of(memory.copies))
                while sum(size for _, size in self._pools.values()) > MAX_OBJECTS:
                    del self._pools[next(iter(self._pools))]


class LaneReads:
    """Answers the reads of one lane's decision, and notes whether a copy has answered any of them."""

    def __init__(self, memory: ReadMemory, trust: Trust) -> None:
        self._memory = memory
        self._live: dict[Key, Any] = {}
        self.trust = trust
        self.has_used_copies = False
        self.expiry = NEVER
        """When the first of the copies that were used must be read again."""

    def read(self, key: Key, fetch: Callable[[], Value]) -> Value:
        """Return what this lane has already read, or else a trusted copy, or else the result of ``fetch``."""
        if key not in self._live:
            copy, expiry = self._memory.for_decision(key, self.trust)
            if copy is not None:
                self.has_used_copies, self.expiry = True, min(self.expiry, expiry or NEVER)
                return cast("Value", copy)
            self._live[key] = fetch()
            self._memory.keep(key, self._live[key])
        return cast("Value", self._live[key])
