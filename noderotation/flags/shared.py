"""Define the flags that mean the same in every command, and pass groups of flags to a command as objects."""

from collections.abc import Callable
from functools import wraps
from inspect import signature
from typing import Final, override

import click

from noderotation.flags.connection import connection_flags
from noderotation.inputs.access import Access
from noderotation.inputs.source import Source
from noderotation.inputs.times import note_missing_zone

type Callback = Callable[..., None]
type Flags = Callable[[Callback], Callback]
"""A decorator that adds flags or arguments to a click command."""


def combined(*flags: Flags) -> Flags:
    """Return one decorator that has the effect of writing ``flags`` above a command, in that order."""

    def decorate(command: Callback) -> Callback:
        for flag in reversed(flags):
            command = flag(command)
        return command

    return decorate


def grouped(name: str, build: Callable[..., object]) -> Flags:
    """Return a decorator that replaces some of a command's arguments by one argument, ``name``.

    ``build`` receives the arguments that have the names of its parameters, and returns the new argument.
    """

    def decorate(command: Callback) -> Callback:
        @wraps(command)
        def wrapper(**values: object) -> None:
            taken = {key: values.pop(key) for key in signature(build).parameters if key in values}
            command(**values, **{name: build(**taken)})

        return wrapper

    return decorate


class _Format(click.Choice[str]):
    """An output format. As with kubectl, ``-o=json`` means the same as ``-o json``."""

    @override
    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> str:
        return super().convert(str(value).removeprefix("="), param, ctx)


def output_flag(*formats: str, description: str = "The output format.") -> Flags:
    """Return a decorator that adds ``-o`` and ``--output``. The first of the ``formats`` is the default."""
    return click.option(
        "-o",
        "--output",
        type=_Format(formats),
        default=formats[0],
        show_default=True,
        help=description,
    )


def all_flag(description: str, name: str = "everything") -> Flags:
    """Return a decorator that adds ``--all``, with which an answer is not cut to one screen."""
    return click.option("--all", name, is_flag=True, help=description)


def _with_arguments(files: tuple[str, ...], more: tuple[str, ...] = ()) -> tuple[str, ...]:
    return *files, *more


file_flags: Final = combined(
    click.option(
        "-f",
        "--filename",
        "files",
        multiple=True,
        metavar="FILE",
        help="A file or folder to read, or - for standard input. If you give none, the command "
        "reads the cluster.",
    ),
    click.option(
        "-R",
        "--recursive",
        is_flag=True,
        help="Also read the subfolders of each folder that you pass.",
    ),
    click.option(
        "--at",
        metavar="TIME",
        callback=note_missing_zone,
        help="Use the given time instead of the current time. Write 2026-11-29T22:00:00+01:00, "
        "2026-11-29T22:00 or 2026-11-29. A time without a zone is in UTC, and a date means 00:00.",
    ),
    grouped("files", _with_arguments),
    grouped("source", Source),
)
"""The command receives these flags, with ``file_arguments`` and ``connection_flags``, as ``source``."""
file_arguments: Final = click.argument("more", nargs=-1, metavar="[FILE]...")
text_or_json: Final = output_flag("text", "json", description="Print text, or JSON for scripts.")
source_flags: Final = combined(file_flags, file_arguments, connection_flags)
input_flags: Final = combined(source_flags, text_or_json)
cluster_flags: Final = combined(connection_flags, grouped("access", Access), text_or_json)
"""The flags of a command that always uses a cluster, which receives them as ``access`` and ``output``."""
