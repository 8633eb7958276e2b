"""``noderotation windows`` shows the maintenance windows of each RotationPolicy.

The output says whether a window is open now and when the next one opens, and it lists the upcoming
windows.
"""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import Final

import click

from hooks.rotation.model.durations import add_clamped, format_human_duration
from hooks.rotation.model.policy import InvalidPolicy, Policy
from hooks.rotation.policy.calendar import merge_exclusions
from hooks.rotation.policy.due import active_exclusion
from hooks.rotation.policy.windows import (
    Occurrence,
    next_opening,
    occurrences,
    open_occurrence,
    window_figures,
)
from hooks.rotation.policy.zones import load_zone
from noderotation.console import print_note, print_result, print_text, printable
from noderotation.flags.shared import all_flag, input_flags
from noderotation.flags.values import SECOND, duration_flag
from noderotation.inputs.check_inputs import read_inputs
from noderotation.inputs.source import Source
from noderotation.inputs.times import parse_at_flag
from noderotation.output.layout import SCREEN_HEIGHT, Screen
from noderotation.output.one_screen import SEE_ALL, Part, one_screen, paragraph

_DEFAULT_LOOKAHEAD: Final = timedelta(days=30)
_MINUTE: Final = timedelta(minutes=1)


@click.command(name="windows")
@input_flags
@duration_flag(
    "--for",
    "ahead",
    least=timedelta.resolution,
    most=timedelta(days=3660),
    problem="The duration must be greater than zero and at most ten years.",
    help="How far ahead to list windows. The default is 30d, or as many as fit on one screen.",
)
@all_flag("Print every window, instead of one screen.")
def command(*, source: Source, ahead: timedelta | None, everything: bool, output: str) -> None:
    """Show when the maintenance windows of each RotationPolicy are open."""
    screen = Screen(unlimited=everything or ahead is not None)
    now, ahead = parse_at_flag(source.at), ahead or _DEFAULT_LOOKAHEAD
    inputs = read_inputs(source, print_note)
    policies = inputs.policies
    for note in inputs.notes:
        if note.topic in {"wrong kind", "overlay"}:
            print_note(note.text)
    valid = [policy for policy in policies if isinstance(policy, Policy)]
    broken = [policy for policy in policies if isinstance(policy, InvalidPolicy)]
    errors = _error_lines(broken, screen)
    shown = sorted(valid, key=lambda policy: _is_ordinary(policy, now))
    hint = f"Add --all to see all windows of the {len(valid)} policies." if valid[1:] else SEE_ALL
    topics = [_policy_parts(each, now, ahead) for each in shown]
    text = "\n".join(one_screen(topics, screen, hint, SCREEN_HEIGHT - len(errors)))
    if not policies:
        text = "The cluster has no RotationPolicy."
    print_result(output, {"policies": [_as_json(policy, now, ahead) for policy in valid]}, text)
    if broken:
        print_text("\n".join(errors), err=True)
        raise click.exceptions.Exit(1)


def _error_lines(broken: Sequence[InvalidPolicy], screen: Screen) -> list[str]:
    parts = [
        paragraph(1, f"Policy {policy.name} is invalid: {problem.message}", screen)
        for policy in broken
        for problem in policy.problems
    ]
    parts[:1] = (first._replace(is_required=True) for first in parts[:1])
    hint = "Run `noderotation check --all` to see the other errors."
    return one_screen([parts], screen, hint, SCREEN_HEIGHT // 2)


def _is_ordinary(policy: Policy, now: datetime) -> bool:
    """Return whether the policy only waits for its next window, so that it can come last."""
    if policy.suspend or policy.dry_run:
        return False
    return open_occurrence(policy.windows, now) is None


def _as_json(policy: Policy, now: datetime, ahead: timedelta) -> dict[str, object]:
    current = open_occurrence(policy.windows, now)
    opens = next_opening(policy.windows, now)
    figures = window_figures(policy.windows, now)
    closes = None if current is None or figures.continuous else current.end
    return {
        "name": policy.name,
        "open": current is not None,
        "opensAt": opens,
        "closesAt": closes,
        "periodSeconds": figures.period,
        "occurrences": [
            {"start": occurrence.start, "end": occurrence.end}
            for occurrence in _upcoming_occurrences(policy, now, ahead)
        ],
    }


def _upcoming_occurrences(
    policy: Policy, now: datetime, ahead: timedelta
) -> tuple[Occurrence, ...]:
    """Return the periods in which the policy's maintenance windows are open from ``now`` to ``now + ahead``.

    If the windows cover all times without a gap, return a single period from ``now`` to ``now + ahead``.
    """
    until = add_clamped(now, ahead)
    if window_figures(policy.windows, now).continuous:
        return (Occurrence(now, until),)
    return occurrences(policy.windows, now, until)


def _policy_parts(policy: Policy, now: datetime, ahead: timedelta) -> list[Part]:
    lines = [f"policy {policy.name}: {_format_state(policy, now)}"]
    if policy.suspend:
        lines.append(
            "  The policy is suspended (spec.suspend), so no rotation starts even in an open "
            "window."
        )
    if policy.dry_run:
        lines.append(
            "  The policy is a dry run (spec.dryRun), so no rotation starts even in an open window."
        )
    figures = window_figures(policy.windows, now)
    lines.append(
        "  The windows cover the whole week."
        if figures.continuous
        else f"  Windows open at most {format_human_duration(figures.period)} apart."
    )
    # An exclusion's reason can contain a line break.
    parts = [Part(1, [list(map(printable, lines))])]
    # The policies take turns, so that each shows its next windows.
    for rank, occurrence in enumerate(_upcoming_occurrences(policy, now, ahead), 2):
        parts.append(Part(rank, [[_format_occurrence(policy, occurrence)]]))
    return parts


def _format_state(policy: Policy, now: datetime) -> str:
    current = open_occurrence(policy.windows, now)
    if current is None:
        opens = next_opening(policy.windows, now)
        if opens is None:
            return "CLOSED"
        excluded = (
            ""
            if active_exclusion(policy, opens) is None
            else ", but spec.exclusions blocks rotations at that time"
        )
        return f"CLOSED, opens {_format_time(policy, opens, now)}{excluded}"
    exclusion = active_exclusion(policy, now)
    if exclusion is not None:
        reason = f" ({exclusion.reason})" if exclusion.reason else ""
        return (
            "OPEN, but spec.exclusions blocks rotations until "
            f"{_format_time(policy, exclusion.end, now)}{reason}"
        )
    if window_figures(policy.windows, now).continuous:
        return "OPEN, never closes"
    return f"OPEN until {_format_time(policy, current.end, now)}"


def _format_time(policy: Policy, at: datetime, now: datetime) -> str:
    """Return ``at`` as text, followed by the time that remains from ``now`` until then.

    ``at`` is shown in the time zone of the policy's first maintenance window.
    """
    local = at.astimezone(load_zone(policy.windows[0].timezone))
    # Show seconds only if less than a minute remains.
    unit = _MINUTE if at - now >= _MINUTE else SECOND
    wait = format_human_duration((at - now) // unit * unit)
    return f"{local:%a %Y-%m-%d %H:%M} {policy.windows[0].timezone} (in {wait})"


def _format_occurrence(policy: Policy, occurrence: Occurrence) -> str:
    """Return a line that shows one window's start and end in each of the policy's time zones and in UTC.

    The line also says if all or part of the window falls in an exclusion (a period in which the policy
    starts no rotations).
    """
    zones = dict.fromkeys(window.timezone for window in policy.windows)
    spans = [_format_time_range(occurrence, name) for name in zones if name != "UTC"]
    line = "  " + "  =  ".join((*spans, _format_time_range(occurrence, "UTC")))
    overlapping = [
        exclusion
        for exclusion in merge_exclusions(policy.exclusions)
        if exclusion.start < occurrence.end and exclusion.end > occurrence.start
    ]
    if not overlapping:
        return line
    fully_excluded = any(
        exclusion.start <= occurrence.start and occurrence.end <= exclusion.end
        for exclusion in overlapping
    )
    return line + ("  EXCLUDED" if fully_excluded else "  partly excluded")


def _format_time_range(occurrence: Occurrence, zone_name: str) -> str:
    tz = UTC if zone_name == "UTC" else load_zone(zone_name)
    start, end = occurrence.start.astimezone(tz), occurrence.end.astimezone(tz)
    until = f"{end:%H:%M}" if start.date() == end.date() else f"{end:%a %Y-%m-%d %H:%M}"
    return f"{start:%a %Y-%m-%d %H:%M}-{until} {zone_name}"
