"""Connect to the cluster that the user has selected.

If the cluster is unreachable, a command prints an error and exits with status 1. If the given
kubeconfig is unusable, the command exits with status 2.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

import click

from hooks.cluster.admin import AdminClient
from hooks.cluster.errors import ClusterError, NotConfigured, Unavailable
from hooks.cluster.impersonation import Identity
from noderotation.console import InputError, print_note, print_status_line, without_progress

_FIRST_CONTEXT: Final = f"{__name__}.context"
"""The key under which click remembers the kubeconfig context that the running command has announced."""


@dataclass(frozen=True, kw_only=True)
class Access:
    """The command-line flags that select a cluster, and the user to impersonate in it."""

    kubeconfig: str | None = None
    context: str | None = None
    as_user: str | None = None
    as_groups: tuple[str, ...] = ()

    @contextmanager
    def connect(self) -> Iterator[AdminClient]:
        """Yield a client for the cluster, and turn any cluster error into a ClickException.

        The first call of a command names the cluster on standard error. Later calls use the same
        kubeconfig context, even if the user has switched the current context in the meantime.
        """
        command = click.get_current_context(silent=True)
        remembered = {} if command is None else command.meta
        context = self.context or remembered.get(_FIRST_CONTEXT)
        identity = Identity(self.as_user, self.as_groups)
        try:
            # A credential plugin may show a prompt.
            with without_progress():
                client = AdminClient(self.kubeconfig, context, print_note, identity)
        except NotConfigured as error:
            if self.kubeconfig is not None or self.context is not None or self.as_groups:
                raise InputError(str(error)) from error
            raise click.ClickException(str(error)) from error
        if _FIRST_CONTEXT not in remembered:
            remembered[_FIRST_CONTEXT] = client.context
            print_status_line(f"Using {describe_target(client)}")
        try:
            with client as cluster:
                yield cluster
        except Unavailable as error:
            advice = "Check that `kubectl get nodepools` works, and run the command again."
            raise click.ClickException(f"{str(error).rstrip('.')}. {advice}") from error
        except ClusterError as error:
            raise click.ClickException(str(error)) from error

    def kubectl(self, client: AdminClient) -> list[str]:
        """Return the first words of a kubectl command that reaches the same cluster as the same user."""
        flags = [("kubeconfig", self.kubeconfig), ("context", client.context), ("as", self.as_user)]
        flags += (("as-group", group) for group in self.as_groups)
        return ["kubectl", *(f"--{name}={value}" for name, value in flags if value)]


def describe_target(client: AdminClient) -> str:
    """Return the context, the server and any impersonated user of a client."""
    source = f"context {client.context}" if client.context else "this Pod's ServiceAccount"
    user = f" as {client.impersonated_user}" if client.impersonated_user else ""
    return f"{source} ({client.connection.host}){user}"
