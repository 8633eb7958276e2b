"""The text of every documentation page, and helpers that find its parts."""

import re

from tests.support.checkout import ROOT

PAGES = {
    path.relative_to(ROOT): path.read_text()
    for pattern in ("*.md", "docs/**/*.md", "benchmarks/**/*.md", "tests/**/*.md")
    for path in sorted(ROOT.glob(pattern))
}


def section(text: str, heading: str) -> str:
    """Return the text below a heading, up to the next heading of the same or a higher level."""
    found = re.search(rf"\n(##+) {re.escape(heading)}\n", text)
    assert found, heading
    return re.split(rf"\n#{{2,{len(found[1])}}} ", text[found.end() :], maxsplit=1)[0]


def anchors(text: str) -> set[str]:
    """The anchors that a page's headings get."""
    headings = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return {
        re.sub(r"[^\w -]", "", heading.replace("`", "")).lower().replace(" ", "-")
        for heading in headings
    }
