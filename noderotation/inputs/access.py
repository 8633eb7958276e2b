"""This module has the flags, error handling and output shared by the commands that use a cluster.

If the cluster is unreachable, a command prints a one-line error and exits with status 1. If the given
kubeconfig is unusable, the command exits with status 2.
"""

from __future__ import annotations

import importlib
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

import click

from hooks.cluster.errors import ClusterError, NotConfigured
from noderotation.console import InputError, print_note

if TYPE_CHECKING:
    from hooks.cluster.admin import AdminClient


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
