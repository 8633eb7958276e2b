"""The command ``noderotation demo``: its flags, its output files, and its handling of signals."""

import json
import logging
import os
import signal
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import override

import click
from rich.console import Console

from hooks.telemetry.log import configure
from noderotation.flags.shared import output_flag
from noderotation.simulator.demo.historyfile import HistoryFile
from noderotation.simulator.demo.page import page
from noderotation.simulator.demo.reportview import show_report
from noderotation.simulator.demo.run import Demo, Outcome
from noderotation.simulator.demo.view import Screen, screen

PAGE = Path("noderotation-demo.html")
_FILE = click.Path(dir_okay=False, writable=True, path_type=Path)


class _Scenario(click.Choice[str]):
    """The names of the scenarios. Release 0.8.0 documents another name for ``defaults``."""

    @override
    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> str:
        return super().convert("defaults" if value == "recommended" else value, param, ctx)


@click.command(name="demo")
@click.option(
    "--scenario",
    type=_Scenario(["defaults", "faults"]),
    help="What to show. Without this flag, the scenario is defaults, or faults with --output json.",
)
@click.option(
    "--seed",
    type=int,
    default=0,
    show_default=True,
    help="Seed for the simulation's random names and delays. The same seed gives the same run.",
)
@click.option(
    "--no-page",
    is_flag=True,
    help=(
        f"Do not write {PAGE}, the web page that shows the demo's rotation plan. "
        "--output json implies this flag."
    ),
)
@click.option(
    "--history",
    type=_FILE,
    metavar="FILE",
    help="Write every change in the simulated cluster to FILE, as JSON lines.",
)
@click.option(
    "--log",
    type=_FILE,
    metavar="FILE",
    help="Write the log of the simulated noderotation server to FILE. By default, the log is discarded.",
)
@output_flag(
    "text",
    "json",
    description="Show the demo as text, or print only the final report as JSON.",
)
@click.option(
    "--pace",
    type=click.FloatRange(min=0, max=100),
    default=1.0,
    show_default=True,
    metavar="FACTOR",
    help="Multiply the pauses in the demo by FACTOR. Use 2 for more time to read, or 0 for no pauses.",
)
def command(
    *,
    scenario: str | None,
    seed: int,
    no_page: bool,
    history: Path | None,
    log: Path | None,
    output: str,
    pace: float,
) -> None:
    """Watch noderotation rotate a simulated NodePool, in about a minute.

    The demo needs no cluster and does not touch yours. You see a policy with only a selector and
    windows replace twelve nodes, and then bring back the Pods that cannot start on a broken machine
    image. The scenario "faults" replaces the twelve nodes with the strategy Surge, and injects failures into
    these rotations. Both end with a comparison to Karpenter without noderotation.

    At the end, the demo checks that noderotation followed its safety rules in the simulation, for
    example that rotations started only in maintenance windows. The exit status is 0 if all checks
    pass, and 1 if a check fails.
    """
    if scenario is None:
        # Scripts rely on the member badImage of the JSON report, which only this scenario fills.
        scenario = "faults" if output == "json" else "defaults"
    with ExitStack() as stack:
        file = None if history is None else stack.enter_context(_claim(history))
        stack.enter_context(_logging_to(log))
        stack.enter_context(_ended_by_signals())
        console = Console(highlight=False)
        shown = Screen() if output == "json" else screen(console)
        demo = Demo(seed, shown, pace if output == "text" else 0, has_faults=scenario == "faults")
        try:
            outcome = _kept(demo, file)
            if output == "json":
                click.echo(json.dumps(outcome.report.report_fields(), indent=2))
            else:
                show_report(console, outcome.report)
                if not no_page:
                    _leave_page(outcome)
            sys.stdout.flush()
        except KeyboardInterrupt as error:
            number = error.args[0] if error.args else signal.SIGINT
            raise click.exceptions.Exit(128 + number) from error
        except BrokenPipeError:
            raise
        except OSError as error:
            _give_up_stdout()
            raise click.ClickException(f"The demo cannot continue: {error.strerror}.") from error
    if not outcome.report.verdict.is_pass:
        raise click.exceptions.Exit(1)


def _leave_page(outcome: Outcome) -> None:
    """Write the plan as an HTML page. A failure is reported, but does not change the exit status."""
    try:
        PAGE.write_text(page(outcome), encoding="utf-8")
    except OSError as error:
        click.echo(f"Cannot write {PAGE}: {error.strerror}.", err=True)
    else:
        click.echo(f"\nOpen {PAGE} in a browser to see this NodePool's rotation plan.")


def _kept(demo: Demo, file: HistoryFile | None) -> Outcome:
    """Run the demo, and write its history even if the demo is interrupted."""
    try:
        return demo.run()
    finally:
        if file is not None:
            file.keep(demo.history, demo.marks)


def _claim(path: Path) -> HistoryFile:
    """Reserve the history file now, so that an unwritable path is reported before the demo runs."""
    if str(path) == "-":
        message = "The history cannot be written to standard output. Specify a file."
        raise click.BadParameter(message, param_hint="--history")
    try:
        return HistoryFile(path)
    except OSError as error:
        message = (
            str(error) if error.strerror is None else f"Cannot write {path}: {error.strerror}."
        )
        raise click.BadParameter(message, param_hint="--history") from error


@contextmanager
def _logging_to(path: Path | None) -> Iterator[None]:
    """Send the log of the hooks and of the cluster's controllers to a file, or nowhere."""
    try:
        stream = (path or Path(os.devnull)).open("w", encoding="utf-8")
    except OSError as error:
        message = f"Cannot write {path}: {error.strerror}."
        raise click.BadParameter(message, param_hint="--log") from error
    with stream:
        configure("error" if path is None else "info", stream)
        handler = logging.StreamHandler(stream)
        logger = logging.getLogger("noderotation.simulator")
        logger.addHandler(handler)
        try:
            yield
        finally:
            logger.removeHandler(handler)
            configure("error", sys.stderr)


@contextmanager
def _ended_by_signals() -> Iterator[None]:
    """Let SIGTERM and SIGHUP end the demo as Ctrl-C does, so that it leaves no file behind."""

    def end(number: int, _frame: object) -> None:
        raise KeyboardInterrupt(number)

    before = {one: signal.signal(one, end) for one in (signal.SIGTERM, signal.SIGHUP)}
    try:
        yield
    finally:
        for one, handler in before.items():
            signal.signal(one, handler)


def _give_up_stdout() -> None:
    """Redirect the broken standard output, so that Python does not try to flush it at exit."""
    with suppress(OSError):
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
