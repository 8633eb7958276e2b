"""Find the heartbeat of the hook server in the RotationPolicies of a cluster or a dump."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime

from forecast.liveness import Heartbeat
from hooks.protocol.heartbeat import latest_heartbeat
from hooks.rotation.model.durations import parse_timestamp
from noderotation.inputs.documents import CLUSTER, Document, text_at


def heartbeat_of(
    policies: Mapping[str, Document], newest: Mapping[str, datetime]
) -> Heartbeat | None:
    """Return the heartbeat, or None if the policies cannot show whether the NodePools are synced.

    ``newest`` has the newest timestamp of each source. Files may have been written at different times.
    """
    found = latest_heartbeat({name: each.value for name, each in policies.items()})
    if found is not None and found.at is not None:
        source = policies[found.policy].source
        dumped_at = None if source == CLUSTER else newest.get(source, found.at)
        return Heartbeat(found.at, has_synced=True, dumped_at=dumped_at)
    # An older release writes a status without a heartbeat. In a file, the status may have been cut off.
    if found is not None:
        return None
    stored = (each.value for each in policies.values() if each.source == CLUSTER)
    created = (parse_timestamp(text_at(each, "metadata", "creationTimestamp")) for each in stored)
    first = min((at for at in created if isinstance(at, datetime)), default=None)
    return None if first is None else Heartbeat(first, has_synced=False, dumped_at=None)
