"""Break lines to the terminal's width, so that names and commands can still be copied."""

import os
import re
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final
from unicodedata import east_asian_width

STANDARD_WIDTH: Final = 80
_MIN_WIDTH: Final = 20
_PROGRAM: Final = r"(?:kubectl|noderotation|helm) "
# A sentence can also begin with "noderotation", but it has punctuation after a word.
_COMMAND_LINE: Final = re.compile(rf"{_PROGRAM}(?!.*\w[.,:](?: |$))|kubectl ")
_QUOTED_COMMAND: Final = re.compile(rf"`({_PROGRAM}[^`]*)`[.,;:]?")
_PHRASE: Final = re.compile(r"""\(?(?:`[^`]+`|"[^"]+")\S*|\S+""")
_ARGUMENT: Final = re.compile(r"""(?:'[^']*'|"[^"]*"|\S)+""")
_CONTINUATION: Final = " \\"


def terminal_width(in_pipe: int = sys.maxsize, *, err: bool = False) -> int:
    """Return ``COLUMNS``, or else the width of the terminal that shows standard output or error.

    With neither, return ``in_pipe``. By default that is no limit, because scripts read one record per line.
    """
    columns = os.environ.get("COLUMNS", "")
    width = int(columns) if columns.isdecimal() else 0
    with suppress(OSError):
        width = width or os.get_terminal_size(2 if err else 1).columns or STANDARD_WIDTH
    return max(width or in_pipe, _MIN_WIDTH)


def width_of(text: str) -> int:
    """Return how many columns a terminal needs for the text. Japanese characters take two, for example."""
    return len(text) + (0 if text.isascii() else sum(east_asian_width(c) in "WF" for c in text))


def fit_lines(lines: Iterable[str], width: int) -> Iterator[str]:
    """Yield the lines. One that is too wide continues on further lines, which are indented."""
    for line in lines:
        text = line.lstrip(" ")
        indent = " " * (len(line) - len(text))
        if width_of(line) <= width:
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
    if text and len(first) + width_of(text) <= width:
        return [first + text]
    lines: list[str] = []
    words: list[str] = []
    for phrase in _PHRASE.findall(text):
        if len(rest) + width_of(phrase) <= width:
            words.append(phrase)
        elif (command := _QUOTED_COMMAND.fullmatch(phrase)) and not rest.strip():
            lines += _fill(words, width, first, rest)
            lines += _command_lines(command[1], width, f"{rest}  ")
            first, words = rest, []
        else:
            words += (part for word in phrase.split() for part in _parts(word, width - len(rest)))
    return lines + _fill(words, width, first, rest)


def _parts(word: str, width: int) -> list[str]:
    """Return the word, or its pieces if it is too wide and in a script that has no spaces."""
    size = max(width // 2, 1) if width_of(word) > max(width, len(word)) else len(word)
    return [word[n : n + size] for n in range(0, len(word), size)]


def _command_lines(command: str, width: int, indent: str) -> list[str]:
    arguments = _ARGUMENT.findall(command)
    *lines, last = _fill(arguments, width - len(_CONTINUATION), indent, f"{indent}  ")
    return [*(line + _CONTINUATION for line in lines), last]


def _fill(words: Iterable[str], width: int, first: str, rest: str) -> list[str]:
    lines: list[str] = []
    for word in words:
        if lines and width_of(lines[-1] + word) < width:
            lines[-1] += f" {word}"
        else:
            line = (rest if lines else first) + word
            lines.append(line if width_of(line) <= width else line.lstrip().rjust(width))
    return lines
