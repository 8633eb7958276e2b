"""Stored histories as kubectl would dump them. Times are given as durations before NOW."""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from hooks.history.manifests import inventory_manifest, record_manifest
from hooks.history.model import (
    BlockedBy,
    Interval,
    NodeFacts,
    NodeInventory,
    Outcome,
    RotationRecord,
    Times,
    TrackedNode,
)
from hooks.rotation.model.durations import parse_flag_duration as span
from tests.support.forecast.dumps import NOW, Object, node, policy, pool

LIFE = "480h"
POOLS = ("api", "batch", "general-purpose", "ingress", "search", "workers")


def ago(text: str) -> datetime:
    return NOW - span(text)


def record(
    claim: str,
    outcome: str = "Rotated",
    ended: str = "3h",
    age: str = "18d",
    *,
    of: str = "api",
    life: str = LIFE,
    times: dict[str, Any] | None = None,
    **spec: Any,
) -> Object:
    """A record that ends ``ended`` ago, when the node is ``age`` old. An attempt takes 12 minutes."""
    end, kind = ago(ended), Outcome(outcome)
    created, phases = end - span(age), Times(end, drain_started_at=end - span("8m"))
    facts = NodeFacts(
        claim,
        claim,
        f"node-of-{claim}.eu-central-1.compute.internal",
        "ami-old",
        created_at=created,
        expires_at=created + span(life),
        age_seconds=int(span(age).total_seconds()),
    )
    if kind is Outcome.ROTATED or not kind.ends_node:
        drain = phases.drain_started_at if kind.ends_node else None
        phases = Times(end, end - span("12m"), drain, drain)
        spec = {"reason": "Age", "mode": "Surge", "attempt": 1, "in_window": True, **spec}
    return record_manifest(RotationRecord(of, kind, facts, replace(phases, **times or {}), **spec))


def inventory(
    of: str = "api", since: str = "100d", nodes: dict[str, str] | None = None, **spec: Any
) -> Object:
    """An inventory of nodes with the given ages, which was kept up to date unless ``spec`` says otherwise."""
    tracked = {
        name: TrackedNode(name, name, created_at=ago(age)) for name, age in (nodes or {}).items()
    }
    spec = {"observed": (Interval(ago(since), ago("1h")),), **spec}
    return inventory_manifest(NodeInventory(of, ago(since), "nightly", tracked, **spec))


def running(
    name: str, age: str, *, life: str = LIFE, image: str = "ami-new", **more: Any
) -> Object:
    left = (span(life) - span(age)).total_seconds()
    both = node(name, f"{left:.0f}s", life=life, **more)
    both["items"][0]["status"]["imageID"] = image
    return both


def healthy(**spec: Any) -> list[Object]:
    """A NodePool with a complete history: one node was rotated, and one is running."""
    return [
        policy(),
        pool(life=LIFE),
        running("api-new", "5d"),
        inventory(nodes={"api-new": "5d"}, **spec),
        record("api-old"),
    ]


def busy_night(rotations: int = 150, problems: int = 40) -> list[Object]:
    """Six NodePools after a night with many rotations, and with failures of several kinds."""
    objects = [policy()]
    for name in POOLS:
        ages = {f"{name}-n{n:04}": f"{n + 1}h" for n in range(25)}
        objects += [pool(name, life=LIFE), inventory(name, nodes=ages)]
        objects += [running(claim, age, of=name) for claim, age in ages.items()]
    workloads = tuple(f"Deployment shop/service-{n}" for n in range(15))
    for n in range(rotations):
        of, ended = POOLS[n % 6], timedelta(hours=2) + timedelta(hours=4) * n / rotations
        objects.append(
            record(f"{of}-r{n:04}", ended=f"{ended.seconds}s", of=of, workloads=workloads)
        )
    for n in range(problems):
        of, claim = POOLS[n % 6], f"{POOLS[n % 6]}-p{n:04}"
        failure = f"No new node for NodeClaim {claim} was ready within 15m."
        blocker = BlockedBy("DisruptionNotAllowed", f"The PDB shop/db-{n} allows no disruption.")
        if n % 2:
            objects.append(record(claim, "Failed", "9h", "21d17h", of=of, message=failure))
        objects.append(
            record(claim, "Expired", "2h", "22d", of=of, blocked_by=None if n % 2 else blocker)
        )
    return objects
