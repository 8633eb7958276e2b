"""Print results and notes, and define the error for invalid input."""

import json
import sys
import threading
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime, timedelta
from typing import IO, Final, override

import click

from hooks.rotation.model.durations import format_timestamp
from noderotation.wrapping import fit_lines, terminal_width

MAX_DEPTH: Final = 200
TOO_DEEP: Final = (
    f"The input is nested too deeply: an object has more than {MAX_DEPTH} levels. Remove that object, or"
    " export it again with `kubectl get -o json`."
)
_PROGRESS_LOCK: Final = threading.Lock()
"""Held by whoever writes to the line of the terminal in which a progress message appears."""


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
        with without_progress():
            print_text(text, err=True)


def print_status_line(text: str) -> None:
    """Print exactly one line on standard error, however narrow the terminal is."""
    with without_progress():
        click.echo(printable(text), err=True)


def print_progress(text: str) -> None:
    """Print a progress message on standard error. In a terminal, it replaces the previous one."""
    is_terminal = sys.stderr is not None and sys.stderr.isatty()
    with _PROGRESS_LOCK:
        click.echo(f"\r{text}\x1b[K" if is_terminal else text, err=True, nl=not is_terminal)


@contextmanager
def without_progress() -> Iterator[None]:
    """Erase the progress message, and delay the next one until the ``with`` block has ended."""
    with _PROGRESS_LOCK:
        if sys.stderr is not None and sys.stderr.isatty():
            click.echo("\x1b[G\x1b[K", err=True, nl=False)
        yield


def has_caveat() -> bool:
    """Return whether the running command has printed a caveat."""
    return bool(click.get_current_context().meta.get(__name__))


def printable(text: str) -> str:
    """Return the text with each unprintable character replaced by its escape sequence.

    This stops text from the cluster from sending control codes to the terminal or starting a new line.
    """
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else ascii(char)[1:-1] for char in text)


def print_text(text: str, *, err: bool = False) -> None:
    """Print text for a person to read. Escape control codes, and wrap each line that is too wide."""
    lines = map(printable, text.split("\n"))
    click.echo("\n".join(fit_lines(lines, terminal_width(err=err))), err=err)


def print_verbatim(lines: Iterable[str]) -> None:
    """Print lines that the user may copy, such as YAML. Escape control codes, but wrap nothing."""
    for line in lines:
        click.echo(printable(line))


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
