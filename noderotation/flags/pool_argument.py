"""Tell the name of a NodePool from the names of input files, in the arguments of ``noderotation status``."""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from os.path import lexists
from typing import Final

import click

from noderotation.console import InputError
from noderotation.inputs.documents import STDIN, has_manifest_suffix

_OBJECT_NAME: Final = re.compile(r"[a-z0-9][-.a-z0-9]*")


def split_arguments(arguments: Sequence[str]) -> tuple[str | None, tuple[str, ...]]:
    """Return the name of the NodePool among the arguments, if there is one, and the paths of the files.

    A plain name such as ``api`` is a NodePool even if a file has that name too, so that the command does
    not depend on the working directory. Raise UsageError if the arguments name several NodePools.
    """
    plain = [argument for argument in arguments if not _is_path(argument)]
    pools = [name for name in plain if not lexists(name)] or plain[:1]
    if len(pools) > 1:
        raise click.UsageError(
            f"Neither {pools[0]!r} nor {pools[1]!r} is a file. Name at most one NodePool, or none to see "
            "all NodePools."
        )
    files = list(arguments)
    for name in pools:
        files.remove(name)
    return next(iter(pools), None), tuple(files)


@contextmanager
def file_hint(pool: str | None) -> Iterator[None]:
    """Add a hint to any error of the ``with`` block if the user may have meant ``pool`` as a file."""
    try:
        yield
    except click.ClickException as error:
        if pool is None or not lexists(pool) or isinstance(error, click.UsageError):
            raise
        raise (InputError if isinstance(error, InputError) else click.ClickException)(
            f"{error.message}\n{pool!r} was taken as the name of a NodePool. To read the file or folder "
            f"of that name, write ./{pool}."
        ) from error


def _is_path(argument: str) -> bool:
    if argument == STDIN or "/" in argument or has_manifest_suffix(argument):
        return True
    return lexists(argument) and not _OBJECT_NAME.fullmatch(argument)
