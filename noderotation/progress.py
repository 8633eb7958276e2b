"""Show on standard error what a slow command is doing."""

import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

import click

from noderotation.console import print_progress

_INTERVALS: Final = {True: 0.5, False: 5.0}
"""The seconds between progress messages, keyed by whether standard error is a terminal."""
_ERASE_LINE: Final = "\r\x1b[K"


@contextmanager
def progress_reporter(*, only_on_terminal: bool = False) -> Iterator[Callable[[str], None]]:
    """Print the progress periodically while the ``with`` block runs.

    Yield a callback that the block calls with a phrase about what it is doing.
    """
    is_terminal = sys.stderr is not None and sys.stderr.isatty()
    doing = "Reading the input"
    finished = threading.Event()

    def advance(phrase: str) -> None:
        nonlocal doing
        doing = phrase

    def report() -> None:
        # The loop waits before it prints, so a short run shows no progress message.
        while not finished.wait(_INTERVALS[is_terminal]):
            if is_terminal or not only_on_terminal:
                print_progress(doing)
        if is_terminal:
            click.echo(_ERASE_LINE, err=True, nl=False)

    thread = threading.Thread(target=report)
    thread.start()
    try:
        yield advance
    finally:
        finished.set()
        thread.join()
