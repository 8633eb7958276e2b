"""This module has the flags, error handling and output shared by the commands that use a cluster.

If the cluster is unreachable, a command prints a one-line error and exits with status 1. If the given
kubeconfig is unusable, the command exits with status 2.
"""

from __future__ import annotations

import importlib
import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, TypeVar

import click

from hooks.cli.documents import InputError, print_note
from hooks.cli.shared_flags import output_flag
from hooks.cluster.errors import ClusterError, NotConfigured

if TYPE_CHECKING:
    from hooks.cluster.admin import AdminClient

Command = TypeVar("Command", bound=Callable[..., Any])


def connection_flags(command: Command) -> Command:
    """Add the ``--kubeconfig`` and ``--context`` flags to a click command."""
    command = click.option("--context", metavar="NAME", help="The kubeconfig context to use.")(
        command
    )
    return click.option("--kubeconfig", metavar="FILE", help="The kubeconfig file to use.")(command)


def cluster_flags(command: Command) -> Command:
    """Add the ``--kubeconfig``, ``--context`` and ``--output`` flags to a click command."""
    output = output_flag("text", "json", description="Print text, or JSON for scripts.")
    return connection_flags(output(command))


@contextmanager
def open_cluster(kubeconfig: str | None, context: str | None) -> Iterator[AdminClient]:
    """Yield a client for the cluster, and turn any cluster error into a CLI error with exit status 1.

    If the user passed a kubeconfig or context that is unusable, the exit status is 2, as for a usage
    error.
    """
    # Import the Kubernetes client only when it is needed. The import takes longer than a whole command
    # that reads only files.
    operator = importlib.import_module("hooks.cluster.admin")
    try:
        client: AdminClient = operator.AdminClient(kubeconfig, context, print_note)
    except NotConfigured as error:
        explicit = kubeconfig is not None or context is not None
        raise (InputError if explicit else click.ClickException)(str(error)) from error
    try:
        with client as cluster:
            yield cluster
    except ClusterError as error:
        raise click.ClickException(str(error)) from error


def print_result(output: str, result: Mapping[str, object], text: str) -> None:
    """Print ``result`` as JSON if ``output`` is "json", and otherwise print the human-readable ``text``."""
    click.echo(json.dumps(result, indent=2) if output == "json" else text)
