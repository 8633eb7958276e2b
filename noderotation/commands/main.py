"""This module defines the ``noderotation`` command (also ``kubectl noderotation``) and lists its subcommands.

Each subcommand has its own module, which defines a click command named ``command``. That module is imported
only when the subcommand runs, so that the servers never load the forecast. The ``demo`` subcommand needs
:mod:`noderotation.simulator`, which is not included in the server's container image.
"""

import importlib
import importlib.util
import io
import os
import sys
from contextlib import ExitStack, redirect_stdout, suppress
from pathlib import Path
from typing import Final, override

import click

from noderotation.console import TOO_DEEP, InputError, print_text
from noderotation.flags.connection import connection_flags

COMMANDS: Final = frozendict(
    {
        "serve": "Run noderotation's server or its eviction webhook.",
        "demo": "Show a rotation on a simulated cluster, in about a minute.",
        "windows": "Show when maintenance windows are open.",
        "suggest": "Write RotationPolicies for your NodePools, and test them.",
        "check": "Check whether the windows are sufficient for each NodePool.",
        "doctor": "Verify an installation, without changing anything.",
        "plan": "Forecast when each node is rotated, and what may prevent that.",
        "status": "Show the rotations in progress, or why none starts.",
        "page": "Serve the forecast as a live web page on 127.0.0.1.",
        "history": "Show past rotations, failed attempts and expired nodes.",
        "report": "Show whether any node was too old, or still runs an image.",
        "rotate": "Request that nodes be rotated in the next windows.",
        "pause": "Pause rotations for a time, or end a pause.",
        "abort": "Roll back a rotation before the old node is drained.",
        "resume": "Restart rotations that noderotation halted after a failure.",
        "sweep": "Remove noderotation's annotations and Pods when you uninstall.",
        "version": "Print the version of this command.",
    }
)
"""The name and summary of each subcommand, in the order in which the help lists them."""
_INSTEAD: Final = {
    "pause --until": "Say how long to pause, such as --for 4d.",
    "resume --all-pools": "To end a pause, run `noderotation pause --all-pools --cancel`.",
}
"""What to write in place of an option that users expect a subcommand to have."""
_OUT_OF_MEMORY: Final = (
    "The command ran out of memory, so it has no result. Give it more memory, or less input, such as a"
    " dump of fewer NodePools."
)


class Commands(click.Group):
    """A click group that lists its subcommands without importing their modules."""

    @override
    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(COMMANDS)

    @override
    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in COMMANDS:
            return None
        module = f"{__package__}.{cmd_name}"
        if cmd_name == "demo":
            if importlib.util.find_spec("noderotation.simulator") is None:
                ctx.fail(
                    "The demo command is not included in the server's image. Install the full "
                    "noderotation package to use it."
                )
            module = "noderotation.simulator.demo.command"
        command: click.Command = importlib.import_module(module).command
        return command

    @override
    def invoke(self, ctx: click.Context) -> object:
        try:
            return self._invoke_within_memory(ctx)
        except click.ClickException as error:
            if isinstance(error, click.NoSuchOption):
                tried = f"{ctx.invoked_subcommand} {error.option_name}"
                if tried in _INSTEAD:
                    error = click.UsageError(f"There is no `{tried}`. {_INSTEAD[tried]}", error.ctx)
            # click would print the error without wrapping it, and with its control codes.
            error.show(shown := io.StringIO())
            # An error that prints itself leaves nothing to print.
            if shown.getvalue():
                print_text(shown.getvalue().removesuffix("\n"), err=True)
            ctx.exit(error.exit_code)

    def _invoke_within_memory(self, ctx: click.Context) -> object:
        # The traceback refers to everything that the command has built. It must be gone before there is
        # memory for a message.
        with suppress(MemoryError):
            try:
                return super().invoke(ctx)
            except RecursionError:
                raise InputError(TOO_DEEP) from None
        raise InputError(_OUT_OF_MEMORY)

    @override
    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        with formatter.section("Commands"):
            formatter.write_dl(list(COMMANDS.items()))


@click.command(
    name="noderotation", cls=Commands, context_settings={"help_option_names": ["-h", "--help"]}
)
@click.version_option(package_name="noderotation", message="%(prog)s %(version)s")
@connection_flags
@click.pass_context
def group(ctx: click.Context, /, **connection: object) -> None:
    """Rotate the nodes of Karpenter NodePools during maintenance windows.

    The exit status is 0 on success, even with warnings. It is 1 if the command finds a problem, such as a
    setting that blocks rotations or a node that will expire, or if a request to the cluster fails. It is 2
    if the arguments or an input file are invalid, or if the command runs out of memory.
    """
    # The other commands read these flags from click's context, or use no cluster.
    if ctx.invoked_subcommand == "serve" and any(connection.values()):
        ctx.fail(
            "`serve` does not take --kubeconfig, --context, --as or --as-group. Set $KUBECONFIG to a"
            " file whose current context is the cluster to serve."
        )


def main() -> None:
    """Run the ``noderotation`` command line.

    Usage messages show the name of the executable, or ``kubectl noderotation`` if it runs as a kubectl
    plugin.
    """
    with ExitStack() as stack:
        if sys.stdout is None:
            # Standard output is closed. Discard the output, and still return the exit status.
            nowhere = stack.enter_context(Path(os.devnull).open("w", encoding="utf-8"))
            stack.enter_context(redirect_stdout(nowhere))
        if isinstance(sys.stdout, io.TextIOWrapper):
            # A terminal without UTF-8 shows a question mark instead of a traceback.
            sys.stdout.reconfigure(errors="replace")
        group(prog_name=Path(sys.argv[0]).name.replace("kubectl-", "kubectl "))
