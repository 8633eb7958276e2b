"""The text of every documentation page, and helpers that find its parts."""

from __future__ import annotations

import re

from tests.support.checkout import ROOT

PAGES = {
    path.relative_to(ROOT): path.read_text()
    for path in (ROOT / "README.md", ROOT / "CHANGELOG.md", *(ROOT / "docs").rglob("*.md"))
}


def section(text: str, heading: str) -> str:
    """What stands below a heading, up to the next one of its level."""
    return text.split(f"\n## {heading}\n")[1].split("\n## ", maxsplit=1)[0]


def anchors(text: str) -> set[str]:
    """The anchors that a page's headings get."""
    headings = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return {
        re.sub(r"[^\w -]", "", heading.replace("`", "")).lower().replace(" ", "-")
        for heading in headings
    }
