"""Small clusters as kubectl would dump them, and the commands run on them."""

import json
from datetime import UTC, datetime, timedelta
from typing import Any

from click.testing import CliRunner, Result

from hooks import names
from hooks.rotation.model.durations import format_timestamp, parse_duration
from noderotation.commands.main import group
from tests.support.checkout import ROOT
from tests.support.seed_settings import surge_only

type Object = dict[str, Any]
NOW = datetime(2026, 11, 2, tzinfo=UTC)
"""The beginning of a Monday."""
EXAMPLE = ROOT / "examples" / "trouble"
KEPT = {"karpenter.sh/do-not-disrupt": "true"}
NO_DRIFT = {"budgets": [{"nodes": "0", "reasons": ["Drifted"]}]}
"""The ``spec.disruption`` with which Karpenter leaves Drifted nodes alone."""
DAYS = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"]


def at(after: str) -> str:
    """The time that long after NOW."""
    return format_timestamp(NOW + parse_duration(after))


def ours(**annotations: str) -> Object:
    return {f"noderotation.io/{key.replace('_', '-')}": text for key, text in annotations.items()}


def minimal(hours: str = "02:00-03:00", zone: str = "UTC", **spec: object) -> Object:
    """For all pools, with the default of each setting that ``spec`` leaves out."""
    start, end = hours.split("-")
    window = {"timezone": zone, "days": DAYS, "start": start, "end": end}
    return {
        "apiVersion": "noderotation.io/v1alpha1",
        "kind": "RotationPolicy",
        "metadata": {"name": "nightly"},
        "spec": {"nodePoolSelector": {}, "maintenanceWindows": [window], **spec},
    }


def policy(hours: str = "02:00-03:00", zone: str = "UTC", **spec: object) -> Object:
    """For all pools, with only the features in ``spec``. Without any, three rotations fit into a night."""
    made = minimal(hours, zone, **spec)
    return made | {"spec": surge_only(made["spec"])}


def pool(
    name: str = "api", marks: Object | None = None, life: str = "336h", **spec: object
) -> Object:
    template = {
        "expireAfter": life,
        "terminationGracePeriod": "1h",
        "nodeClassRef": {"group": "karpenter.k8s.aws", "kind": "EC2NodeClass", "name": "default"},
        "requirements": [{"key": "kubernetes.io/arch", "operator": "In", "values": ["amd64"]}],
    }
    return {
        "apiVersion": "karpenter.sh/v1",
        "kind": "NodePool",
        "metadata": {"name": name, "annotations": marks or {}},
        "spec": {"template": {"spec": template}, **spec},
    }


def node(
    name: str,
    left: str,
    *,
    of: str = "api",
    life: str = "336h",
    grace: str | None = "1h",
    marks: Object | None = None,
    ready: bool = True,
    deleted: str | None = None,
) -> Object:
    """A List of a NodeClaim with so much time left, and its Node; both have the ``marks``."""
    meta = {
        "name": name,
        "creationTimestamp": format_timestamp(NOW + parse_duration(left) - parse_duration(life)),
        "deletionTimestamp": deleted and at(deleted),
        "labels": {"karpenter.sh/nodepool": of},
        "annotations": marks or {},
    }
    status = {"conditions": [{"type": "Ready", "status": str(ready)}]}
    claim = {"apiVersion": "karpenter.sh/v1", "kind": "NodeClaim", "metadata": meta}
    spec = {"expireAfter": life, "terminationGracePeriod": grace}
    return listed(
        {**claim, "spec": spec, "status": {**status, "nodeName": name}},
        {"apiVersion": "v1", "kind": "Node", "metadata": meta, "status": status},
    )


def pod(app: str, on: str, marks: Object | None = None, **spec: object) -> Object:
    meta = {
        "name": f"{app}-{on}",
        "namespace": "shop",
        "labels": {"app": app},
        "annotations": marks or {},
        "ownerReferences": [{"kind": "ReplicaSet", "name": f"{app}-5d8", "controller": True}],
    }
    container = {"name": app, "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}}}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": meta,
        "spec": {"nodeName": on, "containers": [container], **spec},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
    }


def deployment(app: str, marks: Object | None = None, **spec: object) -> Object:
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": app, "namespace": "shop", "annotations": marks or {}},
        "spec": {"selector": {"matchLabels": {"app": app}}, **spec},
    }


def budget(app: str, unavailable: int = 0) -> Object:
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": app, "namespace": "shop"},
        "spec": {"maxUnavailable": unavailable, "selector": {"matchLabels": {"app": app}}},
    }


def listed(*objects: Object) -> Object:
    return {"apiVersion": "v1", "kind": "List", "items": list(objects)}


def dump(*objects: Object) -> str:
    return json.dumps(listed(*objects))


def fleet(size: int, days: int, *, spread: float = 0.95) -> list[Object]:
    """A pool with a window of 12 hours each night, whose nodes' ages are spread over their life."""
    life, seconds = f"{days * 24}h", timedelta(days=days).total_seconds()
    nodes = (
        node(f"api-{n:04}", f"{seconds * (1 - spread * n / size):.0f}s", life=life)
        for n in range(size)
    )
    return [policy("18:00-06:00", "Europe/Berlin"), pool(life=life), *nodes]


def run(words: str, *objects: Object) -> Result:
    """A command on these objects, at NOW."""
    flags = [*words.split(), "-f", "-", "--at", at("0s")]
    return CliRunner().invoke(group, flags, input=dump(*objects), catch_exceptions=False)


def planned(*objects: Object, flags: str = "") -> Any:
    return json.loads(run(f"plan --for 3d --output json {flags}", *objects).stdout)


def starts(plan: Any) -> str:
    """Each rotation as its name, the day of the month and the time."""
    return ", ".join(
        f"{r['nodeClaim']} {r['start'][9]} {r['start'][11:16]}" for r in plan["rotations"]
    )


def closed(ago: str) -> Object:
    made = node("a", "44h", marks={names.CLOSED_AT: at(f"-{ago}")})
    made["items"][1]["metadata"]["labels"][names.CLOSED] = names.TRUE
    made["items"][1]["spec"] = {"taints": [{"key": names.CLOSED, "effect": "NoSchedule"}]}
    return made
