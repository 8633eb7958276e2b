"""Implement ``noderotation plan``, which forecasts when each node will be rotated or will expire."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime
from functools import partial

import click

from forecast.inputs import Note
from forecast.model.simulated_node import Assumptions
from forecast.report import Report, build_report
from forecast.selection import Question, SelectionError, narrow, select
from noderotation.console import print_result, print_text, to_json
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
from noderotation.output.rollout import CANNOT_TELL, Answer, confirmation
from noderotation.output.text import plan_text
from noderotation.page.document import render_html, render_svg
from noderotation.progress import progress_reporter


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
    question: Question,
    complete: bool,
) -> None:
    """Forecast when each node will be rotated, and which nodes will expire before they can be rotated.

    One screen shows the workloads that go down, the worst finding, the cost and the benefit. Add --all
    to see every node.

    The command reads the given files. If you give no file, it reads your cluster. A manifest after a
    dump, or beside --context, is treated as if you had applied it. The command does not change
    anything. Without a RotationPolicy, it shows what Karpenter does alone.

    The exit status is 1 if a node will expire before its RotationPolicy rotates it, or if the plan
    reports a problem that stops all rotations in a NodePool. With --pool, --node, --namespace, --workload or
    --next-window, only the selected nodes count. With --rotate-image or --by, it is 1 if a requested
    node is late or is never replaced. It is 3 if only a successful retry of a failed rotation
    avoids the status 1.
    """
    is_narrowed = question != Question()
    if is_narrowed and output in {"html", "svg"}:
        raise click.UsageError(
            f"--output {output} always shows the whole cluster. Use --output text, json or markdown"
            " with --pool, --node, --namespace, --workload and --next-window."
        )
    is_about_request = output in {"text", "json"} and question == Question(question.pool)
    if asked.by is not None and not is_about_request:
        raise click.UsageError(
            "--by needs --output text or json, and cannot be combined with --node, --namespace,"
            " --workload or --next-window."
        )
    with progress_reporter() as progress:
        snapshot, now = read_snapshot(source)
        answer = None
        if asked.images or asked.by is not None:
            answer = preview(asked, question.pool, snapshot, now, assumed)
            snapshot = replace(snapshot, fleet=answer.request.applied_to(snapshot.fleet))
        forecast = partial(build_report, snapshot, now, assumed, partial(_show_share, progress))
        result = answer if answer and is_about_request else forecast()
    if not isinstance(result, Report):
        fields = plan_json(forecast()) if output == "json" else {}
        text = rollout.as_text(result, complete=complete)
        print_result(output, {**fields, "request": rollout_json.as_json(result)}, text)
        raise click.exceptions.Exit(rollout.exit_status(result.estimate))
    result = _with_preview_note(result, answer, output) if answer else result
    until = result.plan.until
    if output in {"html", "svg"}:
        drawn = result.plan if result.has_policy else result.alone
        click.echo((render_html(result) if output == "html" else render_svg(drawn)).encode())
    elif output == "json" and not is_narrowed:
        click.echo(to_json(plan_json(result)))
    elif output == "text" and complete and result.has_policy and not is_narrowed:
        print_text(plan_text(result))
    else:
        try:
            selection = select(result, question)
        except SelectionError as error:
            raise click.BadParameter(str(error), param_hint=error.flag) from None
        until = selection.until or until
        whole, result = result, narrow(result, selection) if is_narrowed else result
        click.echo(render_answer(whole, result, selection, output, complete=complete))
    raise click.exceptions.Exit(_exit_status(result, until))


def _exit_status(report: Report, until: datetime) -> int:
    if report.is_bad:
        return 1
    if any(node.first_expiry < until for node in report.plan.failed):
        return CANNOT_TELL
    return 0


def _show_share(progress: Callable[[str], None], fraction: float) -> None:
    progress(f"Simulating rotations: {fraction:.0%}")


def _with_preview_note(report: Report, answer: Answer, output: str) -> Report:
    """Return the report with a first note about the previewed request and its warnings."""
    note = " ".join([confirmation(answer), *answer.request.warnings])
    if output == "svg":
        # The picture has no place for notes.
        print_text(printable(note), err=True)
    return replace(report, notes=[Note(note), *report.notes])
