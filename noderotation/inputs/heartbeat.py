"""Find the heartbeat of the hook server in the RotationPolicies of a cluster or a dump."""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any

from hooks import names
from hooks.cluster.admin import server_time
from hooks.cluster.connection import Connection
from hooks.cluster.errors import ClusterError
from hooks.cluster.resources import NODEPOOLS, ROTATIONPOLICIES
from hooks.cluster.sweep import is_controller_installed
from hooks.protocol.heartbeat import latest_heartbeat
from noderotation.forecast.liveness import Heartbeat, Standstill, standstill_of
from noderotation.forecast.ownership import metadata_map
from noderotation.inputs.documents import CLUSTER, Document, time_at


def heartbeat_of(
    policies: Mapping[str, Document],
    pools: Sequence[Mapping[str, Any]],
    newest: Mapping[str, datetime],
    *,
    is_uninstalled: bool = False,
) -> Heartbeat | None:
    """Return the heartbeat, or None if the policies cannot show whether the NodePools are synced.

    ``newest`` has the newest timestamp of each file, and the API server's time for the cluster.
    """
    # Only the sync of a NodePool writes the heartbeat.
    if not pools:
        return None
    found = latest_heartbeat({name: each.value for name, each in policies.items()})
    if found is None:
        since = _unsynced_since(policies.values(), pools)
        if since is None:
            return None
        return Heartbeat(since, newest.get(CLUSTER, since), is_live=True)
    # A dump of an older release has no heartbeat.
    if found.at is None:
        return None
    source = policies[found.policy].source
    return Heartbeat(found.at, newest.get(source, found.at), source == CLUSTER, is_uninstalled)


def lacks_controller(connection: Connection) -> bool:
    """Return whether noderotation's DecoratorController is gone. False if the user may not find out."""
    with suppress(ClusterError):
        return not is_controller_installed(connection, names.DECORATOR_CONTROLLER)
    return False


def cluster_time(connection: Connection) -> datetime:
    """Return the API server's time, or this machine's if the server does not tell it."""
    with suppress(ClusterError):
        if (now := server_time(connection)) is not None:
            return now
    return datetime.now(UTC)


def read_standstill(connection: Connection, at: datetime | None = None) -> Standstill | None:
    """Return since when noderotation has stood still, or None if it runs or the user may not find out."""
    with suppress(ClusterError):
        stored = connection.items(ROTATIONPOLICIES.collection_path())
        policies = {each["metadata"]["name"]: Document(CLUSTER, each) for each in stored}
        pools = list(connection.items(NODEPOOLS.collection_path()))
        times = {CLUSTER: cluster_time(connection)}
        heartbeat = heartbeat_of(
            policies, pools, times, is_uninstalled=lacks_controller(connection)
        )
        return standstill_of(heartbeat, at)
    return None


def _unsynced_since(
    policies: Iterable[Document], pools: Sequence[Mapping[str, Any]]
) -> datetime | None:
    """Return since when the policies of a cluster have waited for their first sync, if no object had one."""
    if any(
        key.startswith(names.PREFIX) for pool in pools for key in metadata_map(pool, "annotations")
    ):
        return None
    # In a file, the status may have been cut off.
    stored = (each.value for each in policies if each.source == CLUSTER)
    created = (time_at(each, "metadata", "creationTimestamp") for each in stored)
    return min(filter(None, created), default=None)
