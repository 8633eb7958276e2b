"""Write YAML in few lines: a value stays on the line of its key if it fits there."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Final

from noderotation.output.layout import SCREEN

_PLAIN: Final = re.compile(r"[A-Za-z][A-Za-z0-9_./-]*|([0-9]+[hms])+")
_KEYWORDS: Final = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})
"""The words that YAML 1.1, which kubectl uses, does not read as text."""


def yaml_lines(fields: Mapping[str, object], indent: str = "") -> Iterator[str]:
    """Yield the lines of a YAML mapping."""
    for key, value in fields.items():
        head = f"{indent}{_flow(key)}:"
        line = f"{head} {_flow(value)}"
        is_long = len(line) > SCREEN.width
        if isinstance(value, dict) and (is_long or key == "spec"):
            yield head
            yield from yaml_lines(value, f"{indent}  ")
        elif isinstance(value, list) and (is_long or key == "maintenanceWindows"):
            yield head
            yield from (f"{indent}- {_flow(item)}" for item in value)
        else:
            yield line


def _flow(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{_flow(key)}: {_flow(part)}" for key, part in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(_flow, value))}]"
    if isinstance(value, str) and _PLAIN.fullmatch(value) and value.lower() not in _KEYWORDS:
        return value
    return json.dumps(value, ensure_ascii=not str(value).isprintable())
