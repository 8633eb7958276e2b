"""Reads docs/reasons.md, and generates the rows that follow from the table of reasons (``make reasons``).

The manual can say more than the commands do. The generator keeps what follows ``<br>`` in a reason's row, and
the description in an Event's row.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence

from forecast.model.causes import as_sentence
from hooks import names
from hooks.rotation.model.reason_traits import On, Topic
from hooks.rotation.model.reasons import Reason
from tests.docs.pages import ROOT

PATH = ROOT / "docs" / "reasons.md"
REASONS = PATH.read_text(encoding="utf-8")
_KINDS = {
    names.NODEPOOL_KIND: On.POOL | On.BLOCKED_POOL,
    names.NODECLAIM_KIND: On.CLAIM | On.SKIPPED_CLAIM | On.SLOW_SURGE,
}


def subsection(heading: str) -> str:
    """Return the text below a third-level heading of docs/reasons.md."""
    return REASONS.split(f"\n### {heading}\n")[1].split("\n##", maxsplit=1)[0]


def rows(text: str) -> list[list[str]]:
    """Return the cells of every table row in ``text``, without headers, backticks and bold marks."""
    lines = re.findall(r"^\| (.*) \|\n(?!\|---)", text, re.MULTILINE)
    return [re.sub(r"[`*]", "", line).split(" | ") for line in lines]


def generate(page: str) -> str:
    """Return the page with one current row for each reason, and for each Event of a reason."""
    for topic in Topic:
        reasons = [reason for reason in Reason if reason.traits.topic is topic]
        page = _with_rows(page, topic.value, reasons, _reason_cells)
    with_event = [reason for reason in Reason if reason.traits.event]
    return _with_rows(page, "Events that are named after a reason", with_event, _event_cells)


def _with_rows(
    page: str, heading: str, reasons: Sequence[Reason], cells: Callable[[Reason, str], str]
) -> str:
    start = page.index("---|\n", page.index(f"\n### {heading}\n")) + len("---|\n")
    end = page.index("\n\n", start)
    old = dict(re.findall(r"(?m)^\| `(\w+)` \| (.*) \|$", page[start:end]))
    rows = (f"| `{reason}` | {cells(reason, old.get(reason, ''))} |" for reason in reasons)
    return page[:start] + "\n".join(rows) + page[end:]


def _reason_cells(reason: Reason, old: str) -> str:
    traits = reason.traits
    text = f"{traits.note or as_sentence(traits.meaning)} {traits.advice}".rstrip()
    return "".join((text, *old.partition("<br>")[1:]))


def _event_cells(reason: Reason, old: str) -> str:
    traits = reason.traits
    assert traits.event is not None
    when = (
        "Once a day, while the node is skipped because"
        if traits.emits(On.SKIPPED_CLAIM)
        else "When"
    )
    description = old.rpartition(" | ")[2] or f"{when} {traits.meaning}."
    kinds = (kind for kind, on in _KINDS.items() if on & traits.event.on)
    return f"{', '.join(kinds)} | {traits.event.type} | {description}"


if __name__ == "__main__":
    PATH.write_text(generate(REASONS), encoding="utf-8")
