"""Format the opening of ``noderotation status``: what is down, what stops rotations, and the next step."""

from collections.abc import Mapping
from datetime import datetime
from typing import Final

from hooks.rotation.model.present import Present, combine
from noderotation.console import printable
from noderotation.forecast.wording import named
from noderotation.output.layout import Screen
from noderotation.output.one_screen import Part, paragraph

_MAX_WORKLOADS: Final = 10
_WORKLOADS_ON_ONE_SCREEN: Final = 4
_STOPS_ON_ONE_SCREEN: Final = 3


def present_parts(by_pool: Mapping[str, Present], now: datetime, screen: Screen) -> list[Part]:
    """Return the opening about all NodePools, or no part if there is nothing to report."""
    present = combine(by_pool, now)
    if present.is_quiet:
        return []
    most = _MAX_WORKLOADS if screen.unlimited else _WORKLOADS_ON_ONE_SCREEN
    parts = [paragraph(0, text, screen) for text in present.describe_workloads(most)]
    if present.cause:
        parts.append(paragraph(0, f"Cause: {present.cause}", screen, least=2))
    stops = present.stops
    if not screen.unlimited:
        # Among several NodePools, the table shows in less space which of them are stopped.
        stops = stops[: _STOPS_ON_ONE_SCREEN if len(by_pool) == 1 else 1]
    parts += (paragraph(0, f"Stopped: {stop}", screen, least=2) for stop in stops)
    if omitted := len(present.stops) - len(stops):
        parts.append(paragraph(0, f"Stopped: {omitted} more, which --all lists.", screen))
    step = present.step
    own = [name for name, each in by_pool.items() if each.step == step]
    where = f", for {named('NodePool', own)}" if len(own) < len(by_pool) else ""
    parts.append(paragraph(0, f"Next step{where}: {step.text}", screen))
    if step.command:
        # The command gets a line of its own, so that it can be copied.
        parts.append(Part(0, [[f"    {printable(step.command)}"]]))
    others = [n for n, each in by_pool.items() if each.step.needs_a_person and each.step != step]
    if others:
        then = f"Then run `noderotation status POOL` for {named('NodePool', others)}."
        parts.append(paragraph(0, then, screen))
    return parts


def present_fields(present: Present) -> dict[str, object]:
    """Return the member ``present`` of a NodePool in the JSON output."""
    step = present.step
    return {
        # The workloads that a rotation has affected.
        "workloads": [
            {
                "workload": each.workload.title,
                # `Down`, `Degraded`, `WasDown`, `Up`, `Gone` or `Unknown`.
                "state": each.condition,
                "cause": each.cause or None,
            }
            for each in present.workloads
        ],
        # Sentences about what stops rotations, even in a window.
        "stoppedBy": list(present.stops),
        "nextStep": {
            # `DeletePod`, `Abort`, `PinImage`, `RevertChange`, `ReplaceNodes`, `Investigate`, `Unblock`,
            # `Resume`, `Wait` or `None`.
            "action": step.action,
            "message": step.message,
            "command": step.command or None,
        },
    }
