"""Find the heartbeat of the hook server in the RotationPolicies of a cluster or a dump."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any

from hooks import names
from hooks.protocol.heartbeat import latest_heartbeat
from hooks.rotation.model.durations import parse_timestamp
from noderotation.forecast.liveness import Heartbeat
from noderotation.forecast.ownership import metadata_map
from noderotation.inputs.documents import CLUSTER, Document, text_at


def heartbeat_of(
    policies: Mapping[str, Document],
    pools: Sequence[Mapping[str, Any]],
    newest: Mapping[str, datetime],
) -> Heartbeat | None:
    """Return the heartbeat, or None if the policies cannot show whether the NodePools are synced.

    ``newest`` has the newest timestamp of each source. Files may have been written at different times.
    """
    # Only the sync of a NodePool writes the heartbeat.
    if not pools:
        return None
    found = latest_heartbeat({name: each.value for name, each in policies.items()})
    if found is None:
        return _never_synced(policies.values(), pools)
    # An older release writes no heartbeat.
    if found.at is None:
        return None
    source = policies[found.policy].source
    return Heartbeat(found.at, None if source == CLUSTER else newest.get(source, found.at))


def _never_synced(
    policies: Iterable[Document], pools: Sequence[Mapping[str, Any]]
) -> Heartbeat | None:
    """Return since when the policies of a cluster have waited for their first sync, if no object had one."""
    if any(
        key.startswith(names.PREFIX) for pool in pools for key in metadata_map(pool, "annotations")
    ):
        return None
    # In a file, the status may have been cut off.
    stored = (each.value for each in policies if each.source == CLUSTER)
    created = (parse_timestamp(text_at(each, "metadata", "creationTimestamp")) for each in stored)
    first = min((at for at in created if isinstance(at, datetime)), default=None)
    return None if first is None else Heartbeat(first, None)
