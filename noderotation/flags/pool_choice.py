"""Let a command change one NodePool or all of them, and report how far it got if a change fails."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

import click

from hooks.cluster.errors import ClusterError
from noderotation.flags.shared import combined

pool_choice_flags: Final = combined(
    click.argument("pool", required=False),
    click.option("--all-pools", is_flag=True, help="Apply the command to every NodePool."),
)


def require_pool_choice(pool: str | None, *, all_pools: bool) -> None:
    """Raise UsageError unless the user has given exactly one of POOL and ``--all-pools``."""
    if pool is None and not all_pools:
        raise click.UsageError("Name a NodePool, or add --all-pools for every NodePool.")
    if pool is not None and all_pools:
        raise click.UsageError(
            f"You named the NodePool {pool[:253]!r} and gave --all-pools. Remove one of the two."
        )


def change_pools(pools: Sequence[str], change: Callable[[str], None]) -> None:
    """Call ``change``, which must be safe to repeat, with the name of each NodePool in turn.

    Stop at the first failure. Among several NodePools, raise a ClickException that names the changed ones.
    """
    for done, pool in enumerate(pools):
        try:
            change(pool)
        except ClusterError as error:
            if len(pools) == 1:
                raise
            raise click.ClickException(
                f"The command failed at NodePool {pool}: {error}\n"
                f"NodePools changed: {', '.join(pools[:done]) or 'none'}\n"
                f"NodePools still to do: {', '.join(pools[done:])}\n"
                "It is safe to run the same command again."
            ) from error
