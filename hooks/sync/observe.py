"""From a checked request to everything that one pass rests on.

Owns the order: the groups of a request come in any order, and a decision must not depend on it, so
everything is sorted by name here, once. Leaves the reading of each object to :mod:`hooks.protocol`
and every decision to :mod:`hooks.rotation`.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from operator import attrgetter

from hooks.protocol.nodepool_request import SyncRequest
from hooks.rotation.model.objects import Examined, Observation


def observe(
    request: SyncRequest,
    now: datetime,
    *,
    suspended: bool,
    namespace: str,
    image: str,
    examined: Mapping[str, Examined],
) -> Observation:
    """Put a request, the clock and the settings together.

    ``now`` is aware and read once for each request; ``examined`` is what was read of claims that
    were passed over a moment ago. Only Pods in our namespace are placeholders.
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
