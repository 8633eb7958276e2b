"""Histories of a Deployment with one Pod, behind a Service."""

from typing import Any

from noderotation.simulator.verdict.history import Object
from tests.support.simulator.verdict.histories import HistoryBuilder, condition

READY, UNREADY = condition("Ready"), condition("Ready", true=False)


def put(history: HistoryBuilder, kind: str, name: str, owner: str = "", **parts: Object) -> None:
    """Something in namespace shop, whose controller is ``owner`` (a kind and a name)."""
    metadata: Object = {"namespace": "shop", "uid": f"uid-{name}", **parts.pop("metadata", {})}
    if owner:
        owned, _, by = owner.partition("/")
        metadata["ownerReferences"] = [
            {"kind": "Node", "name": "n"},
            {"kind": owned, "name": by, "controller": True},
        ]
    history.put(kind, name, metadata=metadata, **parts)


def pod(history: HistoryBuilder, number: int, status: Object = READY, node: str = "") -> None:
    spec = {"nodeName": node} if node else {}
    put(history, "Pod", f"till-{number}", f"ReplicaSet/till-{number}", status=status, spec=spec)


def endpoints(
    history: HistoryBuilder, *ready: int, waiting: tuple[int, ...] = (), name: str = "till-x"
) -> None:
    """The slice of the Service till."""
    each = [(number, True) for number in ready] + [(number, False) for number in waiting]
    listed: Any = [
        {"conditions": {"ready": is_ready}, "targetRef": {"kind": "Pod", "name": f"till-{number}"}}
        for number, is_ready in each
    ]
    labels = {"kubernetes.io/service-name": "till"}
    put(history, "EndpointSlice", name, metadata={"labels": labels}, endpoints=listed)


def singleton(spec: Object | None = None) -> HistoryBuilder:
    """A Deployment with its one Ready Pod, behind a Service, and a second ReplicaSet."""
    history = HistoryBuilder()
    put(history, "Deployment", "till", spec={"replicas": 1, **(spec or {})})
    for number in (1, 2):
        put(history, "ReplicaSet", f"till-{number}", "Deployment/till")
    pod(history, 1)
    endpoints(history, 1)
    return history


def evicted(history: HistoryBuilder) -> HistoryBuilder:
    history.leave("Pod", "till-1")
    return history
