"""Implement ``noderotation plan``, which forecasts when each node will be rotated or will expire."""

from __future__ import annotations

import importlib
import json
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import click

from forecast.cli.flags import forecast_flags, what_if_flags
from forecast.cli.source import DUMP_COMMAND, Source
from forecast.model.event_queue import ProgressCallback
from forecast.model.simulated_node import Assumptions
from forecast.output.json_output import plan_json
from forecast.output.text import plan_text
from forecast.report import build_report
from hooks.cli.shared_flags import output_flag

_PROGRESS_INTERVALS: Final = {True: 0.5, False: 5.0}
"""The seconds between progress messages, keyed by whether standard error is a terminal."""


@click.command(
    name="plan",
    epilog=f"\b\nTo plan from a file, save the output of this command and pass it as FILE:\n{DUMP_COMMAND}",
)
@forecast_flags
@what_if_flags
@output_flag(
    "text",
    "json",
    "html",
    "svg",
    description="The output format. html is a self-contained web page, and svg shows the timelines.",
)
def command(*, source: Source, assumed: Assumptions, output: str) -> None:
    """Forecast when each node will be rotated, and which nodes will expire before they can be rotated.

    The command reads the given files. If you give no file, it reads your cluster. It does not
    change anything. The exit status is 1 if a node will expire before it is rotated, or if the plan
    reports a problem that stops all rotations in a NodePool.
    """
    with _progress_reporter() as progress:
        result = build_report(*source.read(), assumed, progress)
    if output in {"html", "svg"}:
        # Imported here so that text and JSON output do not have to wait for Jinja to load.
        page = importlib.import_module("forecast.page.document")
        click.echo(
            (
                page.render_html(result) if output == "html" else page.render_svg(result.plan)
            ).encode()
        )
    else:
        click.echo(
            json.dumps(plan_json(result), indent=2) if output == "json" else plan_text(result)
        )
    if result.is_bad:
        raise click.exceptions.Exit(1)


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

    def print_progress() -> None:
        # The loop waits before it prints, so a short run shows no progress message.
        while not finished.wait(_PROGRESS_INTERVALS[is_terminal]):
            click.echo(f"\r{doing}" if is_terminal else doing, err=True, nl=not is_terminal)
        if is_terminal:
            click.echo("\r\x1b[K", err=True, nl=False)

    thread = threading.Thread(target=print_progress)
    thread.start()
    try:
        yield advance
    finally:
        finished.set()
        thread.join()
