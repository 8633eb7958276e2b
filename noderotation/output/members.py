"""Build the members that the JSON outputs of several commands have in common."""

from collections.abc import Iterable

from noderotation.forecast.check_report import Row
from noderotation.forecast.model.engine.simulated_node import SimulatedNode


def finding_fields(row: Row, **place: object) -> dict[str, object]:
    """Return a finding as a JSON object. ``place`` has further members that say what it is about."""
    return {
        "severity": row.finding.severity,
        "code": row.finding.code,
        "policy": row.policy,
        "nodePool": row.pool,
        **place,
        "message": row.finding.message,
    }


def node_fields(life: SimulatedNode) -> dict[str, object]:
    """Return the members that identify an existing or a future node."""
    return {
        "nodeClaim": life.claim.name,
        # Null for a future node.
        "node": life.node_name or None,
        # 0 for an existing node, and 1 for its successor.
        "generation": life.generation,
    }


def drift_fields(lives: Iterable[SimulatedNode]) -> dict[str, object]:
    """Return the member ``drifted``, which says what Karpenter does with each Drifted node, if any is."""
    nodes = [
        {
            "nodePool": life.claim.pool,
            **node_fields(life),
            "start": life.drift and life.drift.start,
            "drainStart": life.drift and life.drift.deleted,
            **_drain_range_fields(life),
            "end": life.drift and life.drift.end,
            "skippedBecause": life.drift_blocker or None,
        }
        for life in lives
        if life.claim.drifted
    ]
    # When Karpenter replaces each Drifted node, or why it cannot (`skippedBecause`).
    return {"drifted": nodes} if nodes else {}


def _drain_range_fields(life: SimulatedNode) -> dict[str, object]:
    span = None if life.drift is None else life.drift.drain_range
    if span is None:
        return {}
    return {
        # Present if the time depends on chance.
        "drainStartRange": {"earliest": span.earliest, "latest": span.latest}
    }
