"""Format the opening of ``noderotation status``: what is down, what stops rotations, and the next step."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import Final

from hooks.rotation.model.present import Present, combine
from noderotation.forecast.wording import named
from noderotation.output.layout import Screen, printable

_MAX_WORKLOADS: Final = 10
_MAX_STOPS: Final = 5


def present_lines(by_pool: Mapping[str, Present], now: datetime, screen: Screen) -> list[str]:
    """Return the opening lines about all NodePools, or none if there is nothing to report."""
    present = combine(by_pool, now)
    if present.is_quiet:
        return []
    texts = list(present.describe_workloads(_MAX_WORKLOADS))
    if present.cause:
        texts.append(f"Cause: {present.cause}")
    texts += (f"Stopped: {stop}" for stop in present.stops[:_MAX_STOPS])
    if omitted := len(present.stops[_MAX_STOPS:]):
        texts.append(f"Stopped: {omitted} more. Add --pool NAME to see those of one NodePool.")
    step = present.step
    others = [n for n, each in by_pool.items() if each.step.needs_a_person and each.step != step]
    own = [name for name, each in by_pool.items() if each.step == step]
    where = f", for {named('NodePool', own)}" if len(own) < len(by_pool) else ""
    texts.append(f"Next step{where}: {step.text}")
    lines = [line for text in texts for line in screen.wrap(text, "", "  ")]
    if step.command:
        # The command gets a line of its own, so that it can be copied.
        lines.append(f"    {printable(step.command)}")
    if others:
        then = f"Then run `noderotation status POOL` for {named('NodePool', others)}."
        lines += screen.wrap(then, "", "  ")
    return lines


def present_fields(present: Present) -> dict[str, object]:
    """Return the member ``present`` of a NodePool in the JSON output."""
    step = present.step
    return {
        "workloads": [
            {"workload": each.workload.title, "state": each.condition, "cause": each.cause or None}
            for each in present.workloads
        ],
        "stoppedBy": list(present.stops),
        "nextStep": {
            "action": step.action,
            "message": step.message,
            "command": step.command or None,
        },
    }
