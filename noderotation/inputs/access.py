"""Connect to the cluster that the user has selected.

If the cluster is unreachable, a command prints an error and exits with status 1. If the given
kubeconfig is unusable, the command exits with status 2.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import click

from hooks.cluster.admin import AdminClient
from hooks.cluster.errors import ClusterError, NotConfigured, Unavailable
from noderotation.console import InputError, print_note


@dataclass(frozen=True, kw_only=True)
class Access:
    """The command-line flags that select a cluster."""

    kubeconfig: str | None = None
    context: str | None = None

    @contextmanager
    def connect(self) -> Iterator[AdminClient]:
        """Yield a client for the cluster, and turn any cluster error into a ClickException."""
        try:
            client = AdminClient(self.kubeconfig, self.context, print_note)
        except NotConfigured as error:
            explicit = self.kubeconfig is not None or self.context is not None
            raise (InputError if explicit else click.ClickException)(str(error)) from error
        try:
            with client as cluster:
                yield cluster
        except Unavailable as error:
            advice = "Check that `kubectl get nodepools` works, and run the command again."
            raise click.ClickException(f"{str(error).rstrip('.')}. {advice}") from error
        except ClusterError as error:
            raise click.ClickException(str(error)) from error
