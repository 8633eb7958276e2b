"""Wraps the demo's text, so that no line is cut off or wider than a standard terminal."""

from textwrap import wrap
from typing import Final

from rich.console import Console

STANDARD_WIDTH: Final = 80


def text_width(console: Console) -> int:
    """Return the width to wrap text at. Files and pipes always get 80 columns."""
    return min(console.width, STANDARD_WIDTH) if console.is_terminal else STANDARD_WIDTH


def wrapped(text: str, width: int, prefix: str = "") -> list[str]:
    """Return the lines of a paragraph. The first begins with ``prefix``, and the others are indented."""
    return wrap(
        text,
        max(width, len(prefix) + 1),
        initial_indent=prefix,
        subsequent_indent=" " * len(prefix),
        break_on_hyphens=False,
    )
