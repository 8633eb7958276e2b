"""Reads docs/reference/reasons.md, and generates the rows from the table of reasons (``make reference``).

The manual can say more than the commands do. The generator keeps what follows ``<br>`` in a reason's row.
"""

import re
from collections.abc import Iterable

from hooks import names
from hooks.rotation.model.reason_traits import On, Topic
from hooks.rotation.model.reasons import Reason
from noderotation.forecast.model.engine.causes import as_sentence
from tests.support.checkout import ROOT
from tests.support.repository.pages import section

PATH = ROOT / "docs" / "reference/reasons.md"
REASONS = PATH.read_text(encoding="utf-8")
_KINDS = {
    names.NODEPOOL_KIND: On.POOL | On.BLOCKED_POOL,
    names.NODECLAIM_KIND: On.CLAIM | On.SKIPPED_CLAIM | On.SLOW_SURGE,
}


def subsection(heading: str) -> str:
    """Return the text below a third-level heading of docs/reference/reasons.md."""
    return REASONS.split(f"\n### {heading}\n")[1].split("\n##", maxsplit=1)[0]


def rows(text: str) -> list[list[str]]:
    """Return the cells of every table row in ``text``, without headers, backticks and bold marks."""
    lines = re.findall(r"^\| (.*) \|\n(?!\|---)", text, re.MULTILINE)
    return [re.sub(r"[`*]", "", line).split(" | ") for line in lines]


def events(text: str) -> list[list[str]]:
    """Return the name, the kinds of object and the type of each Event in the tables of ``text``."""
    return [[name, *row[1:3]] for row in rows(text) for name in row[0].split(", ")]


def generate(page: str) -> str:
    """Return the page with one current row for each reason, and with the Events of the reasons."""
    added = dict(re.findall(r"(?m)^\| `(\w+)` \| .*?(<br>.*) \|$", section(page, "Reasons")))
    for topic in Topic:
        reasons = (reason for reason in Reason if reason.traits.topic is topic)
        lines = (_reason_row(reason, added.get(reason, "")) for reason in reasons)
        page = _with_rows(page, topic.value, lines)
    return _with_rows(page, "Events that are named after a reason", _event_rows())


def _with_rows(page: str, heading: str, lines: Iterable[str]) -> str:
    start = page.index("---|\n", page.index(f"\n### {heading}\n")) + len("---|\n")
    return page[:start] + "\n".join(lines) + page[page.index("\n\n", start) :]


def _reason_row(reason: Reason, added: str) -> str:
    traits = reason.traits
    text = f"{traits.note or as_sentence(traits.meaning)} {traits.advice}".rstrip()
    return f"| `{reason}` | {text}{added} |"


def _event_rows() -> list[str]:
    """Return one row for each group of Events with the same kinds of object and the same type."""
    groups: dict[str, list[str]] = {}
    for reason in Reason:
        if event := reason.traits.event:
            kinds = ", ".join(kind for kind, on in _KINDS.items() if on & event.on)
            groups.setdefault(f"{kinds} | {event.type}", []).append(f"`{reason}`")
    return [f"| {', '.join(group)} | {cells} |" for cells, group in groups.items()]
