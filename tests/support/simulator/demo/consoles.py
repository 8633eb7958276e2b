"""Terminals of the tests' own, and what was written on them."""

import io

from rich.console import Console


def console(width: int = 80, *, terminal: bool = True) -> Console:
    return Console(
        file=io.StringIO(), width=width, height=24, force_terminal=terminal, highlight=False
    )


def written(on: Console) -> str:
    file = on.file
    assert isinstance(file, io.StringIO)
    return file.getvalue()
