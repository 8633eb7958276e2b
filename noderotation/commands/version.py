"""Implement ``noderotation version``, which prints the same as ``--version`` and needs no cluster."""

from importlib.metadata import version

import click

from noderotation.console import print_result
from noderotation.flags.shared import text_or_json


@click.command(name="version")
@text_or_json
def command(*, output: str) -> None:
    """Print the version of this command.

    To compare it with the version in your cluster, run `noderotation doctor`.
    """
    number = version("noderotation")
    program = click.get_current_context().find_root().info_name
    print_result(output, {"version": number}, f"{program} {number}")
