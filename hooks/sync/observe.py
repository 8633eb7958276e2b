"""Builds the :class:`Observation`: a NodePool and its related objects, as input for the rotation logic.

Metacontroller sends objects in any order, and decisions must not depend on that order, so this module
sorts all objects by name. :mod:`hooks.protocol` has already parsed them.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from operator import attrgetter

from hooks.protocol.nodepool_request import SyncRequest
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.observation import Observation
from hooks.settings import Settings


def observe(
    request: SyncRequest, now: datetime, settings: Settings, examined: Mapping[str, NodeCheckResult]
) -> Observation:
    """Collect the objects of a NodePool sync request, the time and the settings into one ``Observation``.

    ``examined`` maps the UID of each NodeClaim that was recently skipped for rotation to the reason.
    """
    by_name, namespace = attrgetter("name"), settings.namespace
    # Only Pods in noderotation's own namespace count as placeholder Pods or pre-pull Pods.
    pods = sorted((pod for pod in request.placeholders if pod.namespace == namespace), key=by_name)
    return Observation(
        # The time is timezone-aware, and is read once for each request.
        now=now,
        pool=request.pool,
        policies=tuple(sorted(request.policies, key=by_name)),
        claims=tuple(sorted(request.claims, key=by_name)),
        nodes=tuple(sorted(request.nodes, key=by_name)),
        placeholders=tuple(pod for pod in pods if pod.pull_status is None),
        pre_pull_pods=tuple(pod for pod in pods if pod.pull_status is not None),
        suspended=settings.suspend,
        namespace=namespace,
        image=settings.placeholder_image,
        placeholder_labels=settings.placeholder_labels,
        placeholder_annotations=settings.placeholder_annotations,
        examined=examined,
    )
