"""Implement ``noderotation page``, which serves the rotation forecast as a web page that updates itself."""

import os
from contextlib import ExitStack, suppress

import click

from noderotation.flags.forecast import forecast_flags, what_if_flags
from noderotation.forecast.model.engine.event_queue import ForecastTooLarge
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.what_if import build_reports
from noderotation.inputs.forecast_source import read_snapshot
from noderotation.inputs.source import Source
from noderotation.output.what_if import summarize
from noderotation.page.document import render_html
from noderotation.page.server import LivePage


@click.command(name="page")
@forecast_flags
@what_if_flags
@click.option(
    "--port",
    type=click.IntRange(0, 65535),
    default=0,
    help="The port to listen on. By default, a free port is chosen.",
)
def command(*, source: Source, assumed: Assumptions, port: int) -> None:
    """Serve the rotation plan as a web page on 127.0.0.1 that updates itself.

    The command runs until you press Ctrl-C. It does not change anything in the cluster.
    """

    def render_page() -> str:
        report, what_if = build_reports(*read_snapshot(source), assumed)
        return render_html(report, None if what_if is None else summarize(what_if), live=True)

    with suppress(KeyboardInterrupt), ExitStack() as stack:
        rounds = source.poll()
        next(rounds)
        server = LivePage(render_page(), "the files" if source.files else "the cluster")
        try:
            address = stack.enter_context(server.serving(port))
        except OSError as error:
            message = (
                f"Cannot listen on port {port}: {os.strerror(error.errno or 0)}. Omit --port to use a"
                " free port."
            )
            raise click.BadParameter(message, param_hint="--port") from None
        click.echo(f"Serving the plan at {address} (press Ctrl-C to stop).")
        for _ in rounds:
            try:
                server.publish(render_page())
            except (click.ClickException, ForecastTooLarge) as error:
                server.fail(str(error))
