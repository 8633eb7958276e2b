"""Implement ``noderotation plan``, which forecasts when each node will be rotated or will expire."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial

import click

from noderotation.console import print_note, print_result, print_text, printable, to_json
from noderotation.flags.forecast import forecast_flags, what_if_flags
from noderotation.flags.question import question_flags
from noderotation.flags.request import PreviewFlags, preview_flags
from noderotation.flags.request_preview import preview
from noderotation.flags.shared import output_flag
from noderotation.forecast.inputs import Note
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.report import Report
from noderotation.forecast.selection import (
    Question,
    Selection,
    SelectionError,
    is_bad_for,
    narrow,
    select,
)
from noderotation.forecast.snapshot import Snapshot
from noderotation.forecast.what_if import WhatIf, build_reports
from noderotation.inputs.forecast_source import DUMP_COMMAND, read_snapshot
from noderotation.inputs.source import Source
from noderotation.output import rollout, rollout_json
from noderotation.output.answers.render import first_paragraph, render_answer
from noderotation.output.json_output import plan_json
from noderotation.output.rollout import CANNOT_TELL, Answer, confirmation
from noderotation.output.text import plan_text
from noderotation.output.what_if import Summary, summarize, what_if_fields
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
    dump, or beside --context, is a what-if: the answer compares the cluster before and after it. The
    command does not change anything. Without a RotationPolicy, it shows what Karpenter does alone.

    The exit status is 1 if a node will expire before its RotationPolicy rotates it, if a problem stops
    all rotations in a NodePool, or if a what-if leaves a workload without a NodePool. With --pool, --node
    or --next-window, only the selected nodes count. With --namespace or --workload, only the problems that
    those workloads cause or suffer from count. With --rotate-image or --by, it is 1 if a requested or
    Drifted node is late or is never replaced. It is 3 if the forecast cannot tell, because it does not
    model a what-if, or because a retry must succeed or a Job must finish in time.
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
        earlier = ""
        if asked.images or asked.by is not None:
            with_drifted = source.new_image or bool(snapshot.proposal and snapshot.proposal.drifted)
            ask = partial(
                preview, asked, question.pool, now=now, assumed=assumed, with_drifted=with_drifted
            )
            answer = ask(snapshot)
            earlier = _answer_before(snapshot, ask)
            snapshot = _with_request(snapshot, answer)
        # The text about a request needs no plan of the whole cluster.
        needs_plan = not (answer and is_about_request and output == "text") or snapshot.proposal
        reports = None
        if needs_plan:
            reports = build_reports(
                snapshot, now, assumed, lambda share: progress(f"Simulating rotations: {share:.0%}")
            )
    if answer and is_about_request:
        raise click.exceptions.Exit(
            _print_request(answer, reports, earlier, output, complete=complete)
        )
    if reports is not None:
        report, what_if = reports
        report = _with_preview_note(report, answer, output) if answer else report
        raise click.exceptions.Exit(
            _print_plan(report, what_if, question, output, complete=complete)
        )


def _with_request(snapshot: Snapshot, answer: Answer) -> Snapshot:
    """Return the cluster with the previewed request, both before and after a what-if."""
    proposal = snapshot.proposal
    if proposal is not None:
        proposal = replace(proposal, before=_with_request(proposal.before, answer))
    return replace(snapshot, fleet=answer.request.applied_to(snapshot.fleet), proposal=proposal)


def _answer_before(snapshot: Snapshot, ask: Callable[[Snapshot], Answer]) -> str:
    """Return the verdict on the request without the what-if, or "" if there is no what-if."""
    if snapshot.proposal is None:
        return ""
    with suppress(click.UsageError):
        return rollout.first_sentence(ask(snapshot.proposal.before))
    return "No node has a rotation request or is Drifted."


def _print_request(
    answer: Answer,
    reports: tuple[Report, WhatIf | None] | None,
    earlier: str,
    output: str,
    *,
    complete: bool,
) -> int:
    """Print the answer about a request, and return the exit status."""
    report, what_if = reports or (None, None)
    text = rollout.as_text(answer, complete=complete)
    summary = None
    if what_if is not None:
        summary = summarize(what_if.narrowed(Question(answer.selectors.pool)), earlier)
        text = summary.before_text(text, complete=complete)
    fields = plan_json(report) if report and output == "json" else {}
    print_result(
        output,
        {
            **what_if_fields(summary),
            **fields,
            # The answer to `--rotate-image` or `--by`, as `rotate` prints it.
            "request": rollout_json.as_json(answer),
        },
        text,
    )
    return _status_of_change(summary) or rollout.exit_status(answer.estimate)


def _print_plan(
    whole: Report, what_if: WhatIf | None, question: Question, output: str, *, complete: bool
) -> int:
    """Print the plan or the answer to a question about it, and return the exit status."""
    try:
        selection = select(whole, question)
    except SelectionError as error:
        if what_if is None or not what_if.doubts:
            raise click.BadParameter(str(error), param_hint=error.flag) from None
        # The question may be about the very workload that the forecast has left out.
        print_note(str(error))
        return _print_plan(whole, what_if, Question(), output, complete=complete)
    is_narrowed = question != Question()
    report = narrow(whole, selection) if is_narrowed else whole
    summary = None if what_if is None else _summary_of(what_if, question)
    if output == "html":
        click.echo(render_html(report, summary).encode())
    elif output == "svg":
        click.echo(render_svg(report.plan if report.has_policy else report.alone, summary).encode())
    elif output == "json" and not is_narrowed:
        click.echo(to_json(what_if_fields(summary) | plan_json(report)))
    elif output == "text" and complete and report.has_policy and not is_narrowed:
        text = plan_text(report)
        print_text(text if summary is None else summary.before_text(text, complete=True))
    else:
        click.echo(
            render_answer(whole, report, selection, output, complete=complete, what_if=summary)
        )
    return _status_of_change(summary) or _exit_status(report, selection)


def _summary_of(what_if: WhatIf, question: Question) -> Summary:
    part = what_if.narrowed(question)
    # For whole NodePools, the table says all that the earlier answer would.
    if question == Question(question.pool):
        return summarize(part)
    try:
        return summarize(
            part, first_paragraph(what_if.before, part.before, select(what_if.before, question))
        )
    except SelectionError as error:
        return summarize(part, str(error))


def _status_of_change(summary: Summary | None) -> int:
    if summary is None:
        return 0
    if summary.doubts:
        return CANNOT_TELL
    return 1 if summary.what_if.stranded else 0


def _exit_status(report: Report, selection: Selection) -> int:
    if is_bad_for(report, selection):
        return 1
    until = selection.until or report.plan.until
    if any(node.first_expiry < until for node in report.plan.failed):
        return CANNOT_TELL
    return 0


def _with_preview_note(report: Report, answer: Answer, output: str) -> Report:
    """Return the report with a first note about the previewed request and its warnings."""
    note = " ".join([confirmation(answer), *answer.request.warnings])
    if output == "svg":
        # The picture has no place for notes.
        print_text(printable(note), err=True)
    return replace(report, notes=[Note(note), *report.notes])
