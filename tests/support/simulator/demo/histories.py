"""A little history of three old nodes, one of which is replaced: what the demo's screens show.

Owns the changes; the clock begins half a minute before the window of Saturday night.
"""

from datetime import timedelta
from typing import Any

from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.verdict.checks import Verdict, Violation
from noderotation.simulator.verdict.history import Change, Object
from noderotation.simulator.verdict.rotations import rotations
from tests.support.simulator.verdict.histories import HistoryBuilder, condition

BEGIN = schedule.WINDOWS[0].start - timedelta(seconds=30)
PREFIX = "noderotation.io/"
OLD = ("shop-aaaaa", "shop-bbbbb", "shop-ccccc")
NEW = "shop-ddddd"
PLACEHOLDER = "noderotation-surge-shop-aaaaa"


def rotation() -> list[Change]:
    """From three nodes until the first one is replaced, ten seconds from one change to the next."""
    history = HistoryBuilder()
    _until_the_delete(history)
    history.gone("Pod", PLACEHOLDER)
    pod(history, "web-1", f"kwok-{OLD[0]}")
    history.leave("Pod", "web-1")
    history.gone("Pod", "web-1")
    pod(history, "web-2", f"kwok-{NEW}")
    history.gone("Node", f"kwok-{OLD[0]}")
    history.gone("NodeClaim", OLD[0])
    history.annotate("NodePool", manifests.POOL, active_rotation=None, last_rotation_at="now")
    return slowly(history)


def blocked_drain() -> list[Change]:
    """The same until the first one should drain, which a budget forbids."""
    history = HistoryBuilder()
    metadata = {"namespace": manifests.NAMESPACE}
    spec = {"maxUnavailable": 0, "selector": {"matchLabels": {"app": "web"}}}
    history.put("PodDisruptionBudget", "web", metadata=metadata, spec=spec)
    pod(history, "web-1", f"kwok-{OLD[0]}")
    _until_the_delete(history)
    return slowly(history)


def served() -> list[Change]:
    """A singleton behind its Service whose Pod is replaced, once well and once with a gap."""
    history = HistoryBuilder()
    history.put("RotationPolicy", "nightly", spec={"nodePoolSelector": {}})
    metadata = {"namespace": manifests.NAMESPACE}
    history.put("Deployment", "till", metadata=metadata)
    endpoints(history)
    endpoints(history, "till-1")
    tracked = {f"graceful-drain.stonal.com/{key}": "now" for key in ("restarted-at", "rolled-for")}
    history.put("Deployment", "till", metadata={"annotations": tracked})
    endpoints(history, "till-1", "till-2")
    tracked.pop("graceful-drain.stonal.com/restarted-at")
    history.put("Deployment", "till", metadata={"annotations": tracked})
    endpoints(history, "till-2")
    endpoints(history)
    endpoints(history, "till-3")
    return slowly(history)


def endpoints(history: HistoryBuilder, *pods: str) -> None:
    """The Ready Pods of the Service till."""
    metadata = {
        "namespace": manifests.NAMESPACE,
        "labels": {"kubernetes.io/service-name": "till"},
    }
    each: Any = [{"conditions": {"ready": True}, "targetRef": {"name": name}} for name in pods]
    history.put("EndpointSlice", "till-x", metadata=metadata, endpoints=each)


def slowly(history: HistoryBuilder) -> list[Change]:
    """The changes of a history, ten seconds from one to the next."""
    return [
        Change(change.revision * 10.0, change.revision, change.kind, change.type, change.object)
        for change in history.changes
    ]


def _until_the_delete(history: HistoryBuilder) -> None:
    history.put("NodePool", manifests.POOL)
    for hours, claim in enumerate(OLD):
        created = schedule.BEGIN + timedelta(hours=hours)
        machine(history, claim, f"{created:%Y-%m-%dT%H:%M:%SZ}")
    protected = {"annotations": {"karpenter.sh/do-not-disrupt": "true"}}
    history.put("Node", f"kwok-{OLD[2]}", metadata=protected)
    history.annotate("NodePool", manifests.POOL, active_rotation=OLD[0])
    history.annotate("NodeClaim", OLD[0], state="pending")
    history.put("Node", f"kwok-{OLD[0]}", spec={"unschedulable": True})
    history.annotate("Node", f"kwok-{OLD[0]}", surge_for=OLD[0], cordoned="true")
    surge = {"namespace": "node-rotation-system", "labels": {f"{PREFIX}surge-for": OLD[0]}}
    history.put("Pod", PLACEHOLDER, metadata=surge, status={"phase": "Pending"})
    machine(history, NEW, "2026-06-06T01:01:40Z")
    history.put("Pod", PLACEHOLDER, spec={"nodeName": f"kwok-{NEW}"}, status={"phase": "Running"})
    history.annotate("NodePool", manifests.POOL, active_rotation_state="draining")
    history.annotate("NodeClaim", OLD[0], state="draining")
    history.leave("NodeClaim", OLD[0])


def machine(history: HistoryBuilder, claim: str, created: str) -> None:
    """A NodeClaim and its Ready Node."""
    labels = {"karpenter.sh/nodepool": manifests.POOL, "topology.kubernetes.io/zone": "test-zone-b"}
    metadata = {"labels": labels, "creationTimestamp": created}
    spec: Object = {"expireAfter": "480h"}
    history.put("NodeClaim", claim, metadata=metadata, spec=spec)
    history.put("NodeClaim", claim, status={"nodeName": f"kwok-{claim}"})
    history.put("Node", f"kwok-{claim}", metadata={"labels": labels}, status=condition("Ready"))


def pod(history: HistoryBuilder, name: str, node: str) -> None:
    """A Ready Pod of the shop."""
    metadata = {"namespace": manifests.NAMESPACE, "labels": {"app": "web"}}
    history.put("Pod", name, metadata=metadata, spec={"nodeName": node}, status=condition("Ready"))


PASSED = Verdict((), tuple(rotations(rotation(), manifests.POOL)))
FAILED = Verdict(
    (Violation("one_at_a_time", "a and b are being deleted at once"), Violation("x", "y")),
    PASSED.rotations,
)
