"""Implement ``noderotation plan``, which forecasts when each node will be rotated or will expire."""

from __future__ import annotations

import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Final

import click

from forecast.inputs import Note
from forecast.model.event_queue import ProgressCallback
from forecast.model.simulated_node import Assumptions
from forecast.report import Report, build_report
from forecast.selection import SelectionError, narrow, select
from noderotation.console import print_progress, print_result, print_text, to_json
from noderotation.flags.comparison import comparison_flags
from noderotation.flags.forecast import forecast_flags, what_if_flags
from noderotation.flags.question import question_flags
from noderotation.flags.request import PreviewFlags, preview_flags
from noderotation.flags.request_preview import preview
from noderotation.flags.shared import output_flag
from noderotation.inputs.forecast_source import DUMP_COMMAND, read_snapshot
from noderotation.inputs.source import Source
from noderotation.output import rollout, rollout_json
from noderotation.output.answers.render import render_answer
from noderotation.output.json_output import plan_json
from noderotation.output.layout import printable
from noderotation.output.rollout import Answer, confirmation
from noderotation.output.text import plan_text
from noderotation.page.document import render_html, render_svg

_PROGRESS_INTERVALS: Final = {True: 0.5, False: 5.0}
"""The seconds between progress messages, keyed by whether standard error is a terminal."""


@click.command(
    name="plan",
    epilog=f"\b\nTo plan from a file, save the output of this command and pass it as FILE:\n{DUMP_COMMAND}"
    "\nLeave out rotationpolicies if noderotation is not installed yet.",
)
@forecast_flags
@question_flags
@preview_flags
@what_if_flags
@comparison_flags
@output_flag(
    "text",
    "json",
    "markdown",
    "html",
    "svg",
    description="The output format. markdown is a digest for a chat, html is a self-contained web page,"
    " and svg shows the timelines.",
)
def command(
    *,
    source: Source,
    assumed: Assumptions,
    output: str,
    asked: PreviewFlags,
    node: str | None,
    workload: str | None,
    next_window: bool,
    complete: bool,
) -> None:
    """Forecast when each node will be rotated, and which nodes will expire before they can be rotated.

    One screen shows the worst finding, the cost and the benefit. Add --all to see every node.

    The command reads the given files. If you give no file, it reads your cluster. It does not
    change anything. Without a RotationPolicy, it shows what Karpenter does alone.

    The exit status is 1 if a node will expire before its RotationPolicy rotates it, or if the plan
    reports a problem that stops all rotations in a NodePool. With --pool, --node, --workload or
    --next-window, only the selected nodes count. With --rotate-image or --by, it is 1 if a requested
    node is late or is never replaced.
    """
    pool = asked.pool
    is_narrowed = next_window or (pool, node, workload) != (None, None, None)
    if is_narrowed and output in {"html", "svg"}:
        raise click.UsageError(
            f"--output {output} always shows the whole cluster. Use --output text, json or markdown"
            " with --pool, --node, --workload and --next-window."
        )
    is_about_request = output in {"text", "json"} and not (next_window or node or workload)
    if asked.by is not None and not is_about_request:
        raise click.UsageError(
            "--by needs --output text or json, and cannot be combined with --node, --workload or"
            " --next-window."
        )
    with _progress_reporter() as progress:
        snapshot, now = read_snapshot(source)
        answer = None
        if asked.images or asked.by is not None:
            answer = preview(asked, snapshot, now, assumed)
            snapshot = replace(snapshot, fleet=answer.request.applied_to(snapshot.fleet))
        forecast = partial(build_report, snapshot, now, assumed, progress)
        result = answer if answer and is_about_request else forecast()
    if not isinstance(result, Report):
        fields = plan_json(forecast()) if output == "json" else {}
        text = rollout.as_text(result, complete=complete)
        print_result(output, {**fields, "request": rollout_json.as_json(result)}, text)
        raise click.exceptions.Exit(1 if result.estimate.late else 0)
    result = _with_preview_note(result, answer, output) if answer else result
    if output in {"html", "svg"}:
        drawn = result.plan if result.has_policy else result.alone
        click.echo((render_html(result) if output == "html" else render_svg(drawn)).encode())
    elif output == "json" and not is_narrowed:
        click.echo(to_json(plan_json(result)))
    elif output == "text" and complete and result.has_policy and not is_narrowed:
        print_text(plan_text(result))
    else:
        try:
            selection = select(result, pool, node, workload, next_window=next_window)
        except SelectionError as error:
            raise click.BadParameter(str(error), param_hint=error.flag) from None
        whole, result = result, narrow(result, selection) if is_narrowed else result
        click.echo(render_answer(whole, result, selection, output, complete=complete))
    if result.is_bad:
        raise click.exceptions.Exit(1)


def _with_preview_note(report: Report, answer: Answer, output: str) -> Report:
    """Return the report with a first note about the previewed request and its warnings."""
    note = " ".join([confirmation(answer), *answer.request.warnings])
    if output == "svg":
        # The picture has no place for notes.
        print_text(printable(note), err=True)
    return replace(report, notes=[Note(note), *report.notes])


@contextmanager
def _progress_reporter() -> Iterator[ProgressCallback]:
    """Print the forecast's progress to standard error periodically while the ``with`` block runs.

    Yield a callback that the block calls with its progress, from 0 to 1.
    """
    is_terminal = sys.stderr is not None and sys.stderr.isatty()
    doing, finished = "Reading the input", threading.Event()

    def advance(fraction: float) -> None:
        nonlocal doing
        doing = f"Simulating rotations: {fraction:.0%}"

    def report_progress() -> None:
        # The loop waits before it prints, so a short run shows no progress message.
        while not finished.wait(_PROGRESS_INTERVALS[is_terminal]):
            print_progress(doing)
        if is_terminal:
            click.echo("\r\x1b[K", err=True, nl=False)

    thread = threading.Thread(target=report_progress)
    thread.start()
    try:
        yield advance
    finally:
        finished.set()
        thread.join()
