"""Let a command change one NodePool or all of them, and report how far it got if a change fails."""

from collections.abc import Callable, Sequence
from typing import Final

import click

from hooks.cluster.errors import ClusterError
from noderotation.flags.shared import combined, grouped


def _named_pool(pool: str | None, pool_options: Sequence[str]) -> str | None:
    named = [name for name in dict.fromkeys((pool, *pool_options)) if name is not None]
    if len(named) > 1:
        raise click.UsageError(
            f"You named the NodePools {named[0][:253]!r} and {named[1][:253]!r}. Name one at a time."
        )
    return next(iter(named), None)


def _required_pool(pool: str | None) -> str:
    if pool is None:
        raise click.UsageError("Name a NodePool. `kubectl get nodepools` lists them.")
    return pool


_pool_flags: Final = combined(
    click.argument("pool", required=False),
    click.option(
        "--pool",
        "pool_options",
        metavar="POOL",
        multiple=True,
        help="The same as the argument POOL.",
    ),
    grouped("pool", _named_pool),
)
one_pool_flags: Final = combined(_pool_flags, grouped("pool", _required_pool))
pool_choice_flags: Final = combined(
    _pool_flags,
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

    Stop at the first failure. Among several NodePools, raise a ClickException that names the changed ones,
    unless the command has --dry-run.
    """
    for done, pool in enumerate(pools):
        try:
            change(pool)
        except ClusterError as error:
            if len(pools) == 1 or click.get_current_context().params.get("dry_run"):
                raise
            raise click.ClickException(
                f"The command failed at NodePool {pool}: {error}\n"
                f"NodePools changed: {', '.join(pools[:done]) or 'none'}\n"
                f"NodePools still to do: {', '.join(pools[done:])}\n"
                "It is safe to run the same command again."
            ) from error
