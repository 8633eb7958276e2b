"""Shows in the status of one RotationPolicy that NodePools are being synced, for ``noderotation status``.

Only a completed NodePool sync writes the time. A recent time therefore proves that Metacontroller calls the
hook server, and that the hook server reaches the API server.
"""

from contextlib import suppress
from datetime import datetime, timedelta
from typing import Final

from hooks.cluster.errors import ClusterError
from hooks.cluster.verbs import EVENT_TIMEOUT, ApiClient
from hooks.protocol.heartbeat import FIELD, Heartbeat
from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY
from hooks.rotation.model.durations import ALWAYS, format_timestamp

_RETRY_DELAY: Final = timedelta(seconds=15)
"""How long a process trusts its own write, which the requests of other NodePools do not show at once."""


class HeartbeatWriter:
    """Renews the heartbeat about once a minute, however many NodePools and replicas there are."""

    def __init__(self) -> None:
        self._tried_at = ALWAYS

    def renew(self, heartbeat: Heartbeat | None, api: ApiClient, now: datetime) -> None:
        """Write ``now`` if the heartbeat in the request is a minute old. A failure is ignored."""
        if heartbeat is None or abs(now - (heartbeat.at or ALWAYS)) < DEFAULT_RESYNC_DELAY:
            return
        if abs(now - self._tried_at) < _RETRY_DELAY:
            return
        self._tried_at = now
        operation = {"op": "add", "path": f"/status/{FIELD}", "value": format_timestamp(now)}
        with suppress(ClusterError):
            api.briefly(EVENT_TIMEOUT).patch_policy_status(heartbeat.policy, [operation])
