"""Print results and notes, and define the error for invalid input."""

from __future__ import annotations

import json
from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import IO

import click
from typing_extensions import override

from hooks.rotation.model.durations import format_timestamp
from noderotation.wrapping import fit_lines, terminal_width


class InputError(click.ClickException):
    """An input file cannot be opened or is invalid. The command exits with status 2, as for a usage error."""

    exit_code = 2


class CannotTell(InputError):
    """The input lacks so much that any answer would mislead. The message takes the place of the answer."""

    @override
    def show(self, file: IO[str] | None = None) -> None:
        print_text(self.message, err=True)


def print_caveat(text: str) -> None:
    """Print on standard error what the coming answer cannot tell, once even if the input is read again."""
    context = click.get_current_context(silent=True)
    printed = set() if context is None else context.meta.setdefault(__name__, set())
    if text not in printed:
        printed.add(text)
        # This erases a progress message. click leaves the codes out unless it writes to a terminal.
        click.echo("\x1b[G\x1b[K", err=True, nl=False)
        print_text(text, err=True)


def has_caveat() -> bool:
    """Return whether the running command has printed a caveat."""
    return bool(click.get_current_context().meta.get(__name__))


def print_text(text: str, *, err: bool = False) -> None:
    """Print text for a person to read, and wrap each line that is wider than the terminal."""
    click.echo("\n".join(fit_lines(text.split("\n"), terminal_width(err=err))), err=err)


def print_note(text: str) -> None:
    """Print a note for the user on standard error."""
    print_text(f"note: {text}", err=True)


def to_json(result: Mapping[str, object], indent: int | None = 2) -> str:
    """Return a result as JSON, with each time in RFC 3339 and each duration in whole seconds."""
    return json.dumps(result, indent=indent, default=plain_value)


def plain_value(value: datetime | timedelta) -> str | int:
    """Return a time or a duration in the form for other programs. Both are rounded down to seconds."""
    return format_timestamp(value) if isinstance(value, datetime) else value // timedelta(seconds=1)


def print_result(output: str, result: Mapping[str, object], text: str) -> None:
    """Print ``result`` as JSON if ``output`` is "json", and otherwise print the human-readable ``text``."""
    if output == "json":
        click.echo(to_json(result))
    else:
        print_text(text)
