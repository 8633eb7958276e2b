"""Reads the Pod to be evicted, and the other objects that the decision needs, from the API server.

The objects are converted to the dataclasses of :mod:`hooks.drain.model`. A failed read is returned as a
:class:`ReadFailure`, so that the webhook can still decide on the eviction. Running out of time raises an
exception instead. The Node is optional, so a failed read of the Node gives None.
:mod:`hooks.drain.verdict` decides which object to read next.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final

from hooks.cluster.drain import DrainApiClient
from hooks.cluster.errors import ClusterError, OutOfTime
from hooks.cluster.parsing import parse_api_object, parse_optional
from hooks.cluster.responses import Json
from hooks.drain.last_replica import MAX_PODS
from hooks.drain.model import (
    Deployment,
    EvictionCase,
    Kind,
    Node,
    Pod,
    Read,
    ReadFailure,
    ReplicaSet,
)
from hooks.drain.nodes import SPOT_INTERRUPTED, may_be_interrupted
from hooks.protocol.apps import parse_deployment, parse_node, parse_pod, parse_replica_set
from hooks.protocol.storage import is_single_node_claim

NODE_READ_TIMEOUT: Final = 1.0
"""The time limit, in seconds, for reading a Node and its Events.

The limit is short because the Pod can be protected without them, and time must remain for the patch.
"""
CLAIMS_READ_TIMEOUT: Final = 0.5
"""The time limit, in seconds, for reading all PersistentVolumeClaims of a Pod, which are optional too."""


@dataclass(slots=True)
class EvictionReader:
    """A reader that fetches the objects for one eviction from the API server."""

    api: DrainApiClient
    # The raw JSON of the most recently read Pod and Deployment, which is needed to patch them.
    pod: Json = field(default_factory=dict)
    deployment: Json = field(default_factory=dict)
    _claims_api: DrainApiClient | None = None

    def read_into(self, case: EvictionCase, wanted: Read) -> EvictionCase:
        """Read the object or the list that ``wanted`` names from the API server.

        Return a copy of ``case`` (the eviction being decided) that includes the result of the read. Raise
        OutOfTime if the request's deadline has passed, and MalformedObject if a Pod cannot be parsed.
        """
        name = wanted.name
        match wanted.kind:
            case Kind.POD:
                case = replace(case, pod=self._read_pod(wanted))
            case Kind.REPLICA_SET:
                case = replace(case, replica_set=_try_read(self._read_replica_set, wanted))
            case Kind.DEPLOYMENT:
                case = replace(case, deployment=_try_read(self._read_deployment, wanted))
            case Kind.REPLICAS:
                case = replace(case, replicas=_try_read(self._list_pods, wanted))
            case Kind.CLAIM:
                case = replace(case, claims={**case.claims, name: self._is_single_node(wanted)})
            case Kind.REPLICA_NODE:
                nodes = {**case.replica_nodes, name: self._read_node(name)}
                case = replace(case, replica_nodes=nodes)
            case Kind.NODE:
                node = self._read_node(name)
                case = replace(case, node=node if isinstance(node, Node) else None)
        return case

    def _read_pod(self, wanted: Read) -> Pod | ReadFailure | None:
        raw = _try_read(lambda pod: self.api.get_pod(pod.namespace, pod.name), wanted)
        if not isinstance(raw, dict):
            return raw
        self.pod = raw
        # Parse outside `_try_read`. A Pod that cannot be parsed is a fault of the webhook, and reporting a
        # failed read of the Pod would block the drain.
        return parse_api_object(parse_pod, f"Pod {wanted.name}", raw)

    def _list_pods(self, wanted: Read) -> tuple[Pod, ...]:
        listed = self.api.list_running_pods(wanted.namespace, wanted.name, MAX_PODS)
        return tuple(parse_api_object(parse_pod, "a Pod", raw) for raw in listed)

    def _is_single_node(self, claim: Read) -> bool:
        """Return whether only one node can mount the PersistentVolumeClaim, or False if the read fails."""
        self._claims_api = self._claims_api or self.api.briefly(CLAIMS_READ_TIMEOUT)
        with suppress(ClusterError):
            raw = self._claims_api.get_volume_claim(claim.namespace, claim.name)
            return bool(parse_optional(is_single_node_claim, f"claim {claim.name}", raw))
        return False

    def _read_node(self, name: str) -> Node | ReadFailure | None:
        """Return the Node, marked as interrupted if Karpenter has emitted a SpotInterrupted Event for it."""
        api, node = self.api.briefly(NODE_READ_TIMEOUT), None
        try:
            node = parse_optional(parse_node, f"Node {name}", api.get_node(name))
            if node and may_be_interrupted(node):
                # Compare UIDs. A Node name derived from an IP address may have belonged to another Node
                # within the hour for which Events are kept.
                events = api.list_node_events(name, SPOT_INTERRUPTED)
                uids = {event["involvedObject"].get("uid", node.uid) for event in events}
                return replace(node, interrupted=node.uid in uids)
        except ClusterError as error:
            # If only listing the Events fails or takes too long, the Node counts as not interrupted.
            return node or ReadFailure(str(error))
        return node

    def _read_replica_set(self, wanted: Read) -> ReplicaSet | None:
        raw = self.api.get_replicaset(wanted.namespace, wanted.name)
        return parse_optional(parse_replica_set, f"ReplicaSet {wanted.name}", raw)

    def _read_deployment(self, wanted: Read) -> Deployment | None:
        raw = self.api.get_deployment(wanted.namespace, wanted.name)
        if raw is None:
            return None
        self.deployment = raw
        return parse_api_object(parse_deployment, f"Deployment {wanted.name}", raw)


def _try_read[Value](read: Callable[[Read], Value], wanted: Read) -> Value | ReadFailure:
    try:
        return read(wanted)
    except OutOfTime:
        raise
    except ClusterError as error:
        return ReadFailure(str(error))
