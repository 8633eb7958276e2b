"""What every command's default answer must be like: one screen, in the words of the five pages."""

import re

from hooks.rotation.model.reasons import Reason

_CODES = [reason.value for reason in Reason if re.search("[a-z][A-Z]", reason.value)]
_JARGON = re.compile(
    r"(?i:\b(?:hook server|scout|lane|revision|frozen|unproven|closed to)\b)"
    rf"|(?<![(\w])(?:{'|'.join(_CODES)})\b"
)
"""A reason's name may appear in parentheses, as a key for the reference, if a sentence explains it."""


def on_one_screen(text: str) -> str:
    """Return the text as one line, after checking its height and its words. COLUMNS must be 80."""
    assert len(text.splitlines()) < 24, text
    assert _JARGON.findall(text) == [], text
    return " ".join(text.split())


def row_of(text: str, pool: str) -> dict[str, str]:
    """Return the cells of a NodePool in the table of ``status``, by the titles of their columns."""
    lines = text.splitlines()
    header = next(line for line in lines if line.startswith("POOL "))
    row = next(line for line in lines if line.startswith(f"{pool}  "))
    return dict(zip(re.split(" {2,}", header), re.split(" {2,}", row), strict=True))
