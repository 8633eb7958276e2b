"""Build the members that the JSON outputs of several commands have in common."""

from __future__ import annotations

from typing import TYPE_CHECKING

from forecast.check_report import Row

if TYPE_CHECKING:
    from forecast.model.simulated_node import SimulatedNode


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
        "node": life.node_name or None,
        "generation": life.generation,
    }
