"""Format a short answer as Markdown for a chat.

Names come from the cluster, so they must not become mentions, links or markup. Every word that is not plain
text is therefore put in a code span. Some chat services act on mentions and links even inside code, so the
characters that form those are replaced by escape sequences.
"""

import re
from collections.abc import Sequence
from typing import Final

from noderotation.console import printable
from noderotation.output.layout import SCREEN, Block, Items

_ACTIVE: Final = re.compile(r"[`<>@&\[\]]|(?<=:)/")
_TOKEN: Final = re.compile(r"`(?P<code>[^` ][^`]*)`(?P<end>[.,;:]?)(?!\S)|\S+")
_WORD: Final = re.compile(r'(?P<before>[("]?)(?P<core>.+?)(?P<after>[)"]?[.,;:]?)')
_PLAIN: Final = re.compile(r"[A-Za-z0-9]+(?:[-,'][A-Za-z0-9]+)*|\d\d:\d\d(?:-\d\d:\d\d)?|%")


def markdown_text(blocks: Sequence[Block]) -> str:
    """Return the blocks as Markdown. The first paragraph is bold, and each table is a code block."""
    parts: list[str] = []
    for block in blocks:
        if isinstance(block, str):
            parts.append(_inline(block) if parts else f"**{_inline(block)}**")
        elif isinstance(block, Items):
            parts.append("\n".join(f"- {_inline(row)}" for row in block.rows if row))
        elif block.rows:
            rows = [list(map(_inert, row)) for row in block.rows]
            lines = (line for row in block._replace(rows=rows).lines(SCREEN) for line in row)
            parts.append("\n".join(("```", *lines, "```")))
    return "\n\n".join(filter(None, parts))


def _inert(text: str) -> str:
    return _ACTIVE.sub(lambda found: f"\\x{ord(found[0]):02x}", printable(text))


def _inline(text: str) -> str:
    return _TOKEN.sub(_token, printable(text))


def _token(found: re.Match[str]) -> str:
    if found["code"]:
        return f"`{_inert(found['code'])}`{found['end']}"
    word = _WORD.fullmatch(found[0])
    if word is None or _PLAIN.fullmatch(word["core"]):
        return found[0]
    return f"{word['before']}`{_inert(word['core'])}`{word['after']}"
