"""Format the output of ``noderotation history`` as JSON and CSV."""

from collections import Counter
from collections.abc import Callable, Mapping
from typing import Final

from hooks.history.manifests import record_name, to_json
from hooks.history.model import RotationRecord
from noderotation.forecast.history.selection import History
from noderotation.output.history.report_data import incident_json, unknown_json
from noderotation.output.history.spreadsheet import Cell, to_csv

RECORD_COLUMNS: Final[Mapping[str, Callable[[RotationRecord], Cell]]] = {
    "endedAt": lambda record: record.times.ended_at,
    "nodePool": lambda record: record.node_pool,
    "nodeClaim": lambda record: record.node.node_claim,
    "node": lambda record: record.node.name,
    "outcome": lambda record: record.outcome,
    "reason": lambda record: record.reason,
    "message": lambda record: record.message,
    "blockedBy": lambda record: record.blocked_by.reason if record.blocked_by else None,
    "blockedByMessage": lambda record: record.blocked_by.message if record.blocked_by else None,
    "policy": lambda record: record.policy,
    "mode": lambda record: record.mode,
    "attempt": lambda record: record.attempt,
    "inWindow": lambda record: record.in_window,
    "lastChance": lambda record: record.last_chance,
    "canary": lambda record: record.canary,
    "imageID": lambda record: record.node.image_id,
    "createdAt": lambda record: record.node.created_at,
    "ageSeconds": lambda record: record.node.age_seconds,
    "startedAt": lambda record: record.times.started_at,
    "successorReadyAt": lambda record: record.times.successor_ready_at,
    "drainStartedAt": lambda record: record.times.drain_started_at,
    "lastSeenAt": lambda record: record.times.last_seen_at,
    "successorNodeClaim": lambda record: record.successor.node_claim if record.successor else None,
    "successorNode": lambda record: record.successor.name if record.successor else None,
    "successorImageID": lambda record: record.successor.image_id if record.successor else None,
    "workloads": lambda record: ", ".join(record.workloads),
    "moreWorkloads": lambda record: record.more_workloads,
}


def history_csv(history: History) -> str:
    """Return one row for each record, oldest first."""
    rows = ([value(record) for value in RECORD_COLUMNS.values()] for record in history.records)
    return to_csv(list(RECORD_COLUMNS), rows)


def history_json(history: History) -> dict[str, object]:
    """Return the records and the gaps of the period as a JSON object."""
    return {
        "since": history.period.since,
        "until": history.period.until,
        # The number of records with each outcome.
        "outcomes": dict(sorted(Counter(r.outcome.value for r in history.records).items())),
        # The periods that the history may not cover.
        "gaps": [unknown_json(each) for each in history.unknowns],
        # Each entry also has the fields of an entry of a NodeInventory's `spec.incidents`.
        "incidents": [incident_json(each) for each in history.incidents],
        "notes": list(history.notes),
        # The records, oldest first. Each also has the fields of a RotationRecord's `spec`.
        "records": [{"name": record_name(record), **to_json(record)} for record in history.records],
    }
