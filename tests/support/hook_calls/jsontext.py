"""Writes JSON for people: what fits into a line stands in one, and only what doesn't is broken up."""

import json
from typing import Any

WIDTH = 100


def text_of(value: Any, indent: int = 0, taken: int = 0) -> str:
    """The value as text; ``taken`` is how much of its first line is taken already."""
    line = _line(value)
    if not isinstance(value, dict | list) or not value or indent + taken + len(line) <= WIDTH:
        return line
    inner = indent + 1
    if isinstance(value, dict):
        keys = [f"{_line(key)}: " for key in value]
        parts = [key + text_of(one, inner, len(key) + 1)
                 for key, one in zip(keys, value.values(), strict=True)]  # fmt: skip
    else:
        parts = [text_of(one, inner, 1) for one in value]
    opening, closing = "{}" if isinstance(value, dict) else "[]"
    pad = "\n" + " " * inner
    return opening + pad + f",{pad}".join(parts) + "\n" + " " * indent + closing


def _line(value: Any) -> str:
    text = json.dumps(value, ensure_ascii=False)
    # Half a surrogate pair is no character that a file could hold.
    return text if text.isascii() or _is_encodable(text) else json.dumps(value)


def _is_encodable(text: str) -> bool:
    return not any("\ud800" <= letter <= "\udfff" for letter in text)
