"""Define the flags that choose a cluster and a user. As with kubectl, they may also precede the command."""

from collections.abc import Callable
from typing import Final

import click

from hooks.cluster.impersonation import is_sendable

type _Value = str | tuple[str, ...] | None


def _with_earlier_value(context: click.Context, flag: click.Parameter, value: _Value) -> _Value:
    """Return the flag's value, whether it was given before the command's name or after it."""
    earlier: _Value = context.parent.params.get(flag.name or "") if context.parent else None
    if earlier is None or earlier == ():
        return value
    if value is None or value == ():
        return earlier
    if _as_set(earlier) != _as_set(value):
        raise click.UsageError(
            f"{flag.opts[0]} is {_quote(earlier)} before `{context.info_name}` and {_quote(value)}"
            " after it. Remove one of the two."
        )
    return value


def _identity(context: click.Context, flag: click.Parameter, value: _Value) -> _Value:
    for name in _as_set(value):
        # An empty name, for example from an unset variable, would leave the user's own permissions.
        if not name or not is_sendable(name):
            raise click.BadParameter(
                f"{name!r} is not a name. Write one without control characters or surrounding spaces."
            )
    return _with_earlier_value(context, flag, value)


def _as_set(value: _Value) -> set[str]:
    return {value} if isinstance(value, str) else set(value or ())


def _quote(value: _Value) -> str:
    return ", ".join(map(repr, sorted(_as_set(value))))


_FLAGS: Final = (
    click.option(
        "--kubeconfig",
        metavar="FILE",
        callback=_with_earlier_value,
        help="The kubeconfig file to use.",
    ),
    click.option(
        "--context",
        metavar="NAME",
        callback=_with_earlier_value,
        help="The kubeconfig context to use.",
    ),
    click.option(
        "--as", "as_user", metavar="USER", callback=_identity, help="The user to impersonate."
    ),
    click.option(
        "--as-group",
        "as_groups",
        metavar="GROUP",
        multiple=True,
        callback=_identity,
        help="A group to impersonate. Repeatable.",
    ),
)


def connection_flags(command: Callable[..., None]) -> Callable[..., None]:
    """Add the flags to a command, which receives them under the names of the fields of ``Access``."""
    for flag in reversed(_FLAGS):
        command = flag(command)
    return command
