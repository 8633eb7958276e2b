"""The plan and the status in the shapes that programs rely on."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, TypeAlias

from forecast.model import causes
from forecast.model.life import Attempt, Life
from forecast.output import words
from forecast.report import Report
from hooks.rotation.model.durations import format_stamp

if TYPE_CHECKING:
    from forecast.model.standing import Standing, Underway

Members: TypeAlias = dict[str, object]


def plan_json(report: Report) -> Members:
    """What ``plan --output json`` prints."""
    plan = report.plan
    rotations = [_attempt(life, life.rotation) | _why(life) for life in plan.lives if life.rotation]
    missed = [_node(life) | _why(life) for life in plan.lives if life.missed]
    failed = [_attempt(life, attempt) for life in plan.lives for attempt in life.failures]
    return {
        "at": _stamp(plan.now),
        "until": _stamp(plan.until),
        "summary": {
            "rotations": len(rotations),
            "missed": len(missed),
            "fallbacks": sum(words.fate(life) == words.FALLBACK for life in plan.lives),
        },
        "rotations": rotations,
        "missed": missed,
        "staying": [_node(life) | _why(life) for life in plan.lives if life.turn is None],
        "failedAttempts": sorted(failed, key=lambda each: str(each["start"])),
        "windows": [
            {
                "nodePool": each.pool.name,
                "start": _stamp(window.start),
                "end": _stamp(window.end),
                "demand": window.due,
                "capacity": window.capacity,
                "rotations": window.started,
            }
            for each in plan.pools
            for window in each.windows
        ],
        "findings": list(_findings(report)),
        "remedies": [
            {
                "nodePool": each.pool.name,
                "change": r.change,
                "lateBefore": r.before,
                "lateAfter": r.after,
            }
            for each in plan.pools
            for r in each.remedies
        ],
        "notes": list(report.notes),
    }


def _node(life: Life) -> Members:
    return {
        "nodePool": life.claim.pool,
        "nodeClaim": life.claim.name,
        "generation": life.generation,
        "created": _stamp(life.claim.created),
        "deadline": _stamp(life.deadline),
    }


def _attempt(life: Life, attempt: Attempt) -> Members:
    return _node(life) | {
        "mode": attempt.mode.value,
        "start": _stamp(attempt.start),
        "drainStart": _stamp(attempt.deleted),
        "end": _stamp(attempt.end),
    }


def _why(life: Life) -> Members:
    cause = life.cause or life.refusal
    if cause is None:
        code = life.trigger if life.due else "NotDue"
        return {"reason": code, "message": words.reason(life), "advice": None}
    return {
        "reason": cause.code,
        "message": causes.worded(cause),
        "advice": causes.advice(cause.code),
    }


def _findings(report: Report) -> Iterator[Members]:
    for row in report.findings:
        yield {
            "severity": row.finding.severity,
            "code": row.finding.code,
            "policy": row.policy,
            "nodePool": row.pool,
            "nodeClaim": None,
            "message": row.finding.message,
        }
    for pool in report.plan.pools:
        for each in pool.obstacles:
            yield {
                "severity": "warning",
                "code": each.code,
                "policy": None if pool.policy is None else pool.policy.name,
                "nodePool": pool.pool.name,
                "nodeClaim": each.life.claim.name,
                "message": ": ".join(filter(None, (each.meaning, each.detail)))
                + f"; {each.advice}",
            }


def status_json(pools: Sequence[Standing], now: datetime, notes: Sequence[str]) -> Members:
    """What ``status --output json`` prints; ``phase`` and ``nodeClaim`` are of the first rotation."""
    return {
        "at": _stamp(now),
        "pools": [
            {
                "nodePool": each.pool,
                "policy": None if each.policy is None else each.policy.name,
                "windowOpen": each.window_open,
                "phase": each.phase.value,
                "nodeClaim": each.rotations[0].flight.claim.name if each.rotations else None,
                "rotations": list(map(_underway, each.rotations)),
                "reason": each.reason.value,
                "detail": each.detail or None,
                "candidates": each.candidates,
                "blockers": list(each.blockers),
                "nextEdge": _stamp(each.next_edge),
                "left": each.left,
                "willExpire": each.missing,
                "doneAt": _stamp(each.done),
            }
            for each in pools
        ],
        "notes": list(notes),
    }


def _underway(each: Underway) -> Members:
    flight, second = each.flight, timedelta(seconds=1)
    return {
        "nodeClaim": flight.claim.name,
        "mode": flight.lane.mode.value,
        "phase": each.phase.value,
        "start": _stamp(flight.start),
        "elapsedSeconds": each.elapsed // second,
        "boundSeconds": None if each.bound is None else each.bound // second,
        "successor": None if flight.successor is None else flight.successor.name,
    }


def _stamp(at: datetime | None) -> str | None:
    return None if at is None else format_stamp(at)
