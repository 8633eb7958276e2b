"""Choose the parts of an answer that fit on one screen, by their importance."""

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from noderotation.output.layout import SCREEN_HEIGHT, Screen

SEE_ALL: Final = "Add --all to see the rest."


class Part(NamedTuple):
    """A piece of an answer, such as a paragraph or a table."""

    rank: int
    """Parts with a lower rank get their lines first. A part with the rank 0 is always shown."""
    forms: Sequence[Sequence[str]]
    """The lines of the whole part, followed by any shorter forms."""
    is_required: bool = False
    """Whether the shortest form is shown even if the part's rank leaves it no room."""


def paragraph(rank: int, text: str, screen: Screen, indent: str = "", least: int = 0) -> Part:
    """Return a text as a part. With ``least``, the text may be cut to that many lines."""
    whole = screen.wrap(text, indent, f"{indent}  ")
    lengths = range(min(len(whole) - 1, SCREEN_HEIGHT), least - 1, -1) if least else ()
    cut = (screen.wrap(text, indent, f"{indent}  ", most=most) for most in lengths)
    return Part(rank, [whole, *cut])


def one_screen(
    topics: Sequence[Sequence[Part]],
    screen: Screen,
    hint: str = SEE_ALL,
    height: int = SCREEN_HEIGHT,
) -> list[str]:
    """Return as much of the topics as fits, with an empty line between two of them.

    ``hint`` becomes the last line if something is left out. An unlimited screen gets everything.
    """
    whole = _joined([[part.forms[0] for part in topic] for topic in topics])
    if screen.unlimited or screen.height(whole) <= height:
        return whole
    last = screen.wrap(hint)
    shown = [[_least(part) for part in topic] for topic in topics]
    places = [(t, p) for t, topic in enumerate(topics) for p in range(len(topic))]
    full_topics = set()
    for t, p in sorted(places, key=lambda place: topics[place[0]][place[1]].rank):
        # A less important part would make no sense without the one that was left out.
        if t in full_topics:
            continue
        least = shown[t][p]
        for form in (*topics[t][p].forms, least):
            shown[t][p] = form
            if screen.height([*_joined(shown), *last]) <= height:
                break
        if not shown[t][p] and topics[t][p].forms[0]:
            full_topics.add(t)
    lines = [*_joined(shown), *last]
    # If the required parts fill the screen, the empty lines make room.
    return lines if screen.height(lines) <= height else list(filter(None, lines))


def _least(part: Part) -> Sequence[str]:
    return part.forms[-1] if part.is_required or not part.rank else ()


def _joined(topics: Iterable[Iterable[Sequence[str]]]) -> list[str]:
    lines: list[str] = []
    for topic in topics:
        own = [line for part in topic for line in part]
        if lines and own:
            lines.append("")
        lines += own
    return lines
