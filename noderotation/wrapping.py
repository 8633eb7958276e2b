"""Break lines to the terminal's width, so that names and commands can still be copied."""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterable, Iterator
from typing import Final

_MIN_WIDTH: Final = 20
_PROGRAM: Final = r"(?:kubectl|noderotation|helm) "
# A sentence can also begin with "noderotation", but it has punctuation after a word.
_COMMAND_LINE: Final = re.compile(rf"{_PROGRAM}(?!.*\w[.,:](?: |$))|kubectl ")
_QUOTED_COMMAND: Final = re.compile(rf"`({_PROGRAM}[^`]*)`[.,;:]?")
_PHRASE: Final = re.compile(r"""\(?(?:`[^`]+`|"[^"]+")\S*|\S+""")
_ARGUMENT: Final = re.compile(r"""(?:'[^']*'|"[^"]*"|\S)+""")
_CONTINUATION: Final = " \\"


def terminal_width() -> int:
    """Return ``COLUMNS``, or else the width of the terminal, or else 80."""
    return max(shutil.get_terminal_size().columns, _MIN_WIDTH)


def fit_lines(lines: Iterable[str], width: int) -> Iterator[str]:
    """Yield the lines. One that is too wide continues on further lines, which are indented."""
    for line in lines:
        text = line.lstrip(" ")
        indent = " " * (len(line) - len(text))
        if len(line) <= width:
            yield line
        elif _COMMAND_LINE.match(text):
            yield from _command_lines(text, width, indent)
        else:
            yield from wrap(text, width, indent, indent + ("# " if text[:1] == "#" else "  "))


def wrap(text: str, width: int, first: str = "", rest: str = "") -> list[str]:
    """Return the text as lines. The first line starts with ``first``, and the others with ``rest``.

    A word is never split, and text in quotes or backticks stays on one line if it can. A command that
    cannot gets lines of its own.
    """
    if text and len(first) + len(text) <= width:
        return [first + text]
    lines: list[str] = []
    words: list[str] = []
    for phrase in _PHRASE.findall(text):
        if len(rest) + len(phrase) <= width:
            words.append(phrase)
        elif (command := _QUOTED_COMMAND.fullmatch(phrase)) and not rest.strip():
            lines += _fill(words, width, first, rest)
            lines += _command_lines(command[1], width, f"{rest}  ")
            first, words = rest, []
        else:
            words += phrase.split()
    return lines + _fill(words, width, first, rest)


def _command_lines(command: str, width: int, indent: str) -> list[str]:
    arguments = _ARGUMENT.findall(command)
    *lines, last = _fill(arguments, width - len(_CONTINUATION), indent, f"{indent}  ")
    return [*(line + _CONTINUATION for line in lines), last]


def _fill(words: Iterable[str], width: int, first: str, rest: str) -> list[str]:
    lines: list[str] = []
    for word in words:
        if lines and len(lines[-1]) + len(word) < width:
            lines[-1] += f" {word}"
        else:
            line = (rest if lines else first) + word
            lines.append(line if len(line) <= width else line.lstrip().rjust(width))
    return lines
