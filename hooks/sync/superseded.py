"""Recognizes a sync request that still shows a NodePool as it was before the previous response.

Metacontroller often sends the next request before its cache has seen its own update of the NodePool.
A full sync of that request would repeat all reads of the previous sync, and its annotations would be
rejected as a conflict. Meanwhile, the sync that can make progress would have to wait.
"""

from collections.abc import Iterable
from typing import Final

from hooks.cluster.verbs import ApiClient
from hooks.lru import LRUCache
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.nodepool import Pool

_MAX_POOLS: Final = 10_000


class SupersededRequests:
    """Remembers, for each NodePool, the resourceVersion that this process last asked to change."""

    def __init__(self) -> None:
        self._versions: LRUCache[str, str] = LRUCache(_MAX_POOLS)

    def remember(self, pool: Pool, decisions: Iterable[Decision]) -> None:
        """Record the NodePool's version if the response changes the NodePool's annotations."""
        if pool.resource_version and any(decision.annotations for decision in decisions):
            self._versions.put(pool.uid, pool.resource_version)

    def is_superseded(self, pool: Pool, api: ApiClient) -> bool:
        """Return whether ``pool`` was answered before and has changed on the API server since.

        That change makes Metacontroller send another request. If the earlier response was lost, the
        NodePool is unchanged, and the request is not superseded. Only a repeated version costs a read.
        """
        if self._versions.get(pool.uid) != pool.resource_version:
            return False
        current = api.get_nodepool(pool.name)
        return (
            current is not None
            and current["metadata"].get("resourceVersion") != pool.resource_version
        )
