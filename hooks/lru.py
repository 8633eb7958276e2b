"""This module provides a thread-safe cache of bounded size that drops the least recently used entry.

The servers use this cache for state that they keep in memory between requests, so that the state cannot
grow without limit.
"""

from collections import OrderedDict
from collections.abc import Hashable
from threading import Lock


class LRUCache[Key: Hashable, Value]:
    """A thread-safe cache that drops the least recently used entry when it is full.

    The parameter ``most`` is the maximum number of entries. Both reading and writing a key count as a use.
    """

    def __init__(self, most: int) -> None:
        self._max_size = most
        self._entries: OrderedDict[Key, Value] = OrderedDict()
        self._lock = Lock()

    def __contains__(self, key: object) -> bool:
        with self._lock:
            return key in self._entries

    def get(self, key: Key) -> Value | None:
        """Return the value stored under ``key``, or None if the key was never stored or was dropped."""
        with self._lock:
            value = self._entries.get(key)
            if value is not None:
                self._entries.move_to_end(key)
            return value

    def put(self, key: Key, value: Value) -> Value | None:
        """Store ``value`` under ``key`` and return the key's previous value, or None if it had none."""
        with self._lock:
            previous = self._entries.get(key)
            self._entries[key] = value
            self._entries.move_to_end(key)
            while len(self._entries) > self._max_size:
                self._entries.popitem(last=False)
            return previous

    def discard(self, key: Key) -> None:
        """Remove ``key`` from the cache, or do nothing if the key is not in the cache."""
        with self._lock:
            self._entries.pop(key, None)
