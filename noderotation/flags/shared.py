"""This module defines the flags that mean the same in every command: the output format, and times."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import click
from typing_extensions import override

from noderotation.inputs.times import (
    note_missing_zone,
)

Command = TypeVar("Command", bound=Callable[..., Any])


class _Format(click.Choice[str]):
    """An output format. As with kubectl, ``-o=json`` means the same as ``-o json``."""

    @override
    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> str:
        return super().convert(str(value).removeprefix("="), param, ctx)


def output_flag(
    *formats: str, description: str = "The output format."
) -> Callable[[Command], Command]:
    """Return a decorator that adds ``-o`` and ``--output``. The first of the ``formats`` is the default."""
    return click.option(
        "-o",
        "--output",
        type=_Format(formats),
        default=formats[0],
        show_default=True,
        help=description,
    )


def time_flag(name: str, description: str) -> Callable[[Command], Command]:
    """Return a decorator that adds a flag whose value is a time, which :func:`parse_time_flag` reads.

    If the value has no time zone, a note on standard error shows the time that the command uses.
    """
    return click.option(
        name,
        metavar="TIME",
        callback=note_missing_zone,
        help=f"{description} Write 2026-11-29T22:00:00+01:00, 2026-11-29T22:00 or 2026-11-29. A time "
        "without a zone is in UTC, and a date means 00:00.",
    )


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


def input_flags(command: Command) -> Command:
    """Add the arguments and flags that select a click command's input (files or a cluster) and output format.

    These are positional file names, ``--filename``, ``--recursive``, ``--at``, ``--kubeconfig``,
    ``--context`` and ``--output``.
    """
    return file_flags(click.argument("more", nargs=-1, metavar="[FILE]...")(cluster_flags(command)))


def file_flags(command: Command) -> Command:
    """Add the ``--filename`` (``-f``), ``--recursive`` (``-R``) and ``--at`` flags to a click command."""
    command = time_flag("--at", "Use the given time instead of the current time.")(command)
    command = click.option(
        "-R",
        "--recursive",
        is_flag=True,
        help="Also read the subfolders of each folder that you pass.",
    )(command)
    return click.option(
        "-f",
        "--filename",
        "files",
        multiple=True,
        metavar="FILE",
        help="A file or folder to read, or - for standard input. If you give none, the command "
        "reads the cluster.",
    )(command)
