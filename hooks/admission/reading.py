"""Reads the Pod to be evicted, and its ReplicaSet, Deployment and Node, from the API server.

The objects are converted to the dataclasses of :mod:`hooks.drain.model`. A failed read is returned as a
:class:`ReadFailure`, so that the webhook can still decide on the eviction. Running out of time raises an
exception instead. The Node is optional, so a failed read of the Node gives None.
:mod:`hooks.drain.verdict` decides which object to read next.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final, TypeVar

from hooks.cluster.drain import DrainApi
from hooks.cluster.errors import ClusterError, OutOfTime
from hooks.cluster.parsing import parse_api_object, parse_optional
from hooks.cluster.responses import Json
from hooks.drain.model import Deployment, EvictionCase, Kind, Node, Read, ReadFailure, ReplicaSet
from hooks.drain.nodes import SPOT_INTERRUPTED, may_be_interrupted
from hooks.protocol.apps import parse_deployment, parse_node, parse_pod, parse_replica_set

Value = TypeVar("Value")
NODE_READ_TIMEOUT: Final = 1.0
"""The time limit, in seconds, for reading a Node and its Events.

The limit is short because the Pod can be protected without them, and time must remain for the patch.
"""


@dataclass(slots=True)
class EvictionReader:
    """A reader that fetches the Pod, ReplicaSet, Deployment and Node for one eviction from the API server."""

    api: DrainApi
    # The raw JSON of the most recently read Deployment, which is needed to patch the Deployment.
    deployment: Json = field(default_factory=dict)

    def read_into(self, case: EvictionCase, wanted: Read) -> EvictionCase:
        """Read the Pod, ReplicaSet, Deployment or Node that ``wanted`` names from the API server.

        Return a copy of ``case`` (the eviction being decided) that includes the result of the read. Raise
        OutOfTime if the request's deadline has passed, and MalformedObject if a Pod cannot be parsed.
        """
        namespaced_name = (wanted.namespace, wanted.name)
        match wanted.kind:
            case Kind.POD:
                raw = _try_read(lambda: self.api.get_pod(*namespaced_name))
                if isinstance(raw, dict):
                    # Parse outside `_try_read`. A Pod that cannot be parsed is a fault of the webhook,
                    # and reporting a failed read of the Pod would block the drain.
                    return replace(case, pod=parse_api_object(parse_pod, f"Pod {wanted.name}", raw))
                return replace(case, pod=raw)
            case Kind.REPLICA_SET:
                return replace(
                    case, replica_set=_try_read(lambda: self._read_replica_set(*namespaced_name))
                )
            case Kind.DEPLOYMENT:
                return replace(
                    case, deployment=_try_read(lambda: self._read_deployment(*namespaced_name))
                )
            case Kind.NODE:
                return replace(case, node=self._read_node(wanted.name))

    def _read_node(self, name: str) -> Node | None:
        """Return the Node, marked as interrupted if Karpenter has emitted a SpotInterrupted Event for it.

        Return None if the Node does not exist or the read fails.
        """
        api, node = self.api.briefly(NODE_READ_TIMEOUT), None
        # If only listing the Events fails or takes too long, the Node is returned as not interrupted.
        with suppress(ClusterError):
            node = parse_optional(parse_node, f"Node {name}", api.get_node(name))
            if node and may_be_interrupted(node):
                # Compare UIDs. A Node name derived from an IP address may have belonged to another Node
                # within the hour for which Events are kept.
                events = api.list_node_events(name, SPOT_INTERRUPTED)
                uids = {event["involvedObject"].get("uid", node.uid) for event in events}
                return replace(node, interrupted=node.uid in uids)
        return node

    def _read_replica_set(self, namespace: str, name: str) -> ReplicaSet | None:
        raw = self.api.get_replicaset(namespace, name)
        return parse_optional(parse_replica_set, f"ReplicaSet {name}", raw)

    def _read_deployment(self, namespace: str, name: str) -> Deployment | None:
        raw = self.api.get_deployment(namespace, name)
        if raw is None:
            return None
        self.deployment = raw
        return parse_api_object(parse_deployment, f"Deployment {name}", raw)


def _try_read(read: Callable[[], Value]) -> Value | ReadFailure:
    try:
        return read()
    except OutOfTime:
        raise
    except ClusterError as error:
        return ReadFailure(str(error))
