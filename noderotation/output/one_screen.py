"""Choose the parts of an answer that fit on one screen, by their importance.

:func:`_choose` decides for every command. :func:`one_screen` gives it lines that are already laid out, and
:func:`fit_to_screen` the rows of blocks that become text or Markdown afterwards.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import chain
from typing import Final, NamedTuple

from noderotation.forecast.wording import counted
from noderotation.output.layout import SCREEN_HEIGHT, Block, Items, Screen, Table, screen_lines

_HINT: Final = "Add --all to see {}."
SEE_ALL: Final = _HINT.format("the rest")


class Part[Line = str](NamedTuple):
    """A piece of an answer, such as a paragraph or a row of a table."""

    rank: int
    """Parts with a lower rank get their lines first. A part with the rank 0 is always shown."""
    forms: Sequence[Sequence[Line]]
    """The lines of the whole part, followed by any shorter forms."""
    is_required: bool = False
    """Whether the shortest form is shown even if the part's rank leaves it no room."""
    noun: str = ""
    """The word with which the last line counts the part if it is left out, such as "more node"."""


type _Choice[Line] = list[list[Sequence[Line]]]
"""For each topic, the form of each of its parts. That of a part that is left out is empty."""


def _choose[Line](
    topics: Sequence[Sequence[Part[Line]]], fits: Callable[[_Choice[Line]], bool]
) -> _Choice[Line]:
    """Give each part, in the order of the ranks, the longest form with which the answer still fits."""
    whole = [[part.forms[0] for part in topic] for topic in topics]
    if fits(whole):
        return whole
    shown = [
        [part.forms[-1] if part.is_required or not part.rank else () for part in topic]
        for topic in topics
    ]
    places = [(t, p) for t, topic in enumerate(topics) for p in range(len(topic))]
    full_topics = set()
    for t, p in sorted(places, key=lambda place: topics[place[0]][place[1]].rank):
        least = shown[t][p]
        # A less important part would make no sense without the one that was left out.
        if t in full_topics or least == whole[t][p]:
            continue
        for form in topics[t][p].forms:
            shown[t][p] = form
            if fits(shown):
                break
        else:
            shown[t][p] = least
        if not shown[t][p] and whole[t][p]:
            full_topics.add(t)
    return shown


def paragraph(rank: int, text: str, screen: Screen, indent: str = "", least: int = 0) -> Part:
    """Return a text as a part. With ``least``, the text may be cut to that many lines."""
    whole = screen.wrap(text, indent, f"{indent}  ")
    lengths = range(min(len(whole) - 1, SCREEN_HEIGHT), least - 1, -1) if least else ()
    cut = (screen.wrap(text, indent, f"{indent}  ", most=most) for most in lengths)
    return Part(rank, [whole, *cut])


def bullets(
    noun: str, texts: Iterable[str], screen: Screen, title: str = "", rank: int = 0
) -> list[Part]:
    """Return a list below its title. ``rank`` is that of the first item, and each further one ranks lower."""
    parts: list[Part] = []
    for text in texts:
        lines = [*([] if parts else screen.wrap(title)), *screen.wrap(text, "- ", most=2)]
        parts.append(Part(rank + len(parts), [lines], noun=f"more {noun}"))
    return parts


def one_screen(
    topics: Sequence[Sequence[Part]],
    screen: Screen,
    hint: str = _HINT,
    height: int = SCREEN_HEIGHT,
    totals: Mapping[str, int] | None = None,
) -> list[str]:
    """Return as much of the topics as fits, with an empty line between two of them.

    ``hint`` becomes the last line if something is left out, with a phrase for that in place of any ``{}``.
    ``totals`` counts the nouns of which only some have a part. An unlimited screen gets everything.
    """
    parts = list(chain.from_iterable(topics))
    nouns = Counter(totals) | Counter(part.noun for part in parts if part.noun)

    def render(shown: _Choice[str]) -> list[str]:
        lines: list[str] = []
        for topic in shown:
            if lines and any(topic):
                lines.append("")
            lines += chain.from_iterable(topic)
        forms = list(zip(parts, chain.from_iterable(shown), strict=True))
        omitted = nouns - Counter(part.noun for part, form in forms if form)
        lacks_details = any(form != part.forms[0] for part, form in forms if not part.noun)
        if omitted or lacks_details:
            lines += screen.wrap(
                hint.format(_rest(omitted, lacks_details=lacks_details) or "the rest")
            )
        return lines

    lines = render(
        _choose(topics, lambda shown: screen.unlimited or screen.height(render(shown)) <= height)
    )
    # If the required parts fill the screen, the empty lines make room.
    return (
        lines if screen.unlimited or screen.height(lines) <= height else list(filter(None, lines))
    )


def _rest(omitted: Counter[str], *, lacks_details: bool) -> str:
    """Return a phrase that counts the first kind of rows that are left out, or "" if no row is."""
    counts = [counted(count, noun) for noun, count in omitted.items() if count]
    if not counts:
        return ""
    return f"{counts[0]} and other details" if lacks_details or len(counts) > 1 else counts[0]


def fit_to_screen(blocks: Sequence[Block], screen: Screen) -> list[Block]:
    """Return the blocks with as many rows as fit on one screen, and a last line about the other rows."""
    if screen.unlimited:
        return list(blocks)
    lists = {n: block for n, block in enumerate(blocks) if not isinstance(block, str)}
    turns = sorted(
        (_round(block, row), -block.wanted, n, row)
        for n, block in lists.items()
        for row in range(min(len(block.rows), max(block.required, SCREEN_HEIGHT)))
    )
    topics: list[list[Part[int]]] = [[] for _ in blocks]
    for rank, (*_, n, row) in enumerate(turns, 1):
        topics[n].append(Part(rank, [[row]], is_required=row < lists[n].required))

    def fits(shown: _Choice[int]) -> bool:
        return screen.height(screen_lines(_cut(screen, blocks, shown), screen)) <= SCREEN_HEIGHT

    return _cut(screen, blocks, _choose(topics, fits))


def _round(block: Table | Items, row: int) -> int:
    """Return in which round a row gets the chance to take a line of the screen."""
    if isinstance(block, Items) and block.is_urgent and not row:
        return -1
    return max(row + 1 - block.wanted, 0)


def _cut(screen: Screen, blocks: Sequence[Block], shown: _Choice[int]) -> list[Block]:
    kept: list[Block] = []
    omitted: Counter[str] = Counter()
    lacks_columns = False
    for block, forms in zip(blocks, shown, strict=True):
        if isinstance(block, str):
            kept.append(block)
            continue
        count = sum(map(len, forms))
        if isinstance(block, Table):
            table = block._replace(rows=block.rows[:count]).narrowed(screen)
            lacks_columns |= len(table.header) < len(block.header)
            kept.append(table)
        else:
            kept.append(block._replace(rows=block.rows[:count]))
        if block.noun:
            omitted[f"more {block.noun}"] += len(block.rows) - count
    if omitted.total() or lacks_columns:
        kept.append(_HINT.format(_rest(omitted, lacks_details=lacks_columns) or "every column"))
    return kept
