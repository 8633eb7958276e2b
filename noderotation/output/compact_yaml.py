"""Write YAML in few lines: a value stays on the line of its key if it fits there."""

import json
import re
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Final

from noderotation.console import printable
from noderotation.output.layout import SCREEN

_PLAIN: Final = re.compile(r"[A-Za-z][A-Za-z0-9_./-]*|([0-9]+[hms])+")
_KEYWORDS: Final = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})
"""The words that YAML 1.1, which kubectl uses, does not read as text."""


def yaml_lines(fields: Mapping[str, object], indent: str = "") -> Iterator[str]:
    """Yield the lines of a YAML mapping."""
    for key, value in fields.items():
        head = f"{indent}{yaml_line(key)}:"
        line = f"{head} {yaml_line(value)}"
        is_long = bool(value) and len(line) > SCREEN.width
        if isinstance(value, dict) and (is_long or key == "spec"):
            yield head
            yield from yaml_lines(value, f"{indent}  ")
        elif isinstance(value, list) and (
            len(value) > 1 if key == "maintenanceWindows" else is_long
        ):
            yield head
            yield from (f"{indent}- {yaml_line(item)}" for item in value)
        else:
            yield line


def _is_plain(text: str) -> bool:
    return bool(_PLAIN.fullmatch(text)) and text.lower() not in _KEYWORDS


def yaml_line(value: object, is_plain: Callable[[str], object] = _is_plain) -> str:
    """Return a JSON value as YAML on one line. ``is_plain`` selects the strings that need no quotes."""
    line = partial(yaml_line, is_plain=is_plain)
    if isinstance(value, dict):
        return "{" + ", ".join(f"{line(key)}: {line(part)}" for key, part in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(line, value))}]"
    if isinstance(value, str) and is_plain(value):
        return value
    # YAML has Python's escape sequences, but not JSON's surrogate pairs.
    return printable(json.dumps(value, ensure_ascii=False))
