"""Builds the :class:`Observation`, the input from which :mod:`hooks.rotation` decides a NodePool sync.

Metacontroller sends objects in any order, and decisions must not depend on that order, so this module
sorts all objects by name. :mod:`hooks.protocol` has already parsed them.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from operator import attrgetter

from hooks.protocol.nodepool_request import SyncRequest
from hooks.rotation.model.objects import NodeCheckResult, Observation


def observe(
    request: SyncRequest,
    now: datetime,
    *,
    suspended: bool,
    namespace: str,
    image: str,
    examined: Mapping[str, NodeCheckResult],
) -> Observation:
    """Return the input for a NodePool's rotation decisions: the request's objects, the time and the settings.

    ``now`` is timezone-aware and is read once for each request. ``examined`` says why NodeClaims were
    recently skipped for rotation, by UID. ``namespace`` is noderotation's own namespace. Only Pods in
    that namespace count as placeholder Pods, which reserve capacity on a new node.
    """
    by_name = attrgetter("name")
    return Observation(
        now=now,
        pool=request.pool,
        policies=tuple(sorted(request.policies, key=by_name)),
        claims=tuple(sorted(request.claims, key=by_name)),
        nodes=tuple(sorted(request.nodes, key=by_name)),
        placeholders=tuple(
            sorted((pod for pod in request.placeholders if pod.namespace == namespace), key=by_name)
        ),
        suspended=suspended,
        namespace=namespace,
        image=image,
        examined=examined,
    )
