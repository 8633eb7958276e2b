"""Shortens the lists of names in messages."""

from collections.abc import Sequence


def format_name_list(
    items: Sequence[str], limit: int = 5, *, omitted: int = 0, separator: str = ", "
) -> str:
    """Return the first ``limit`` items as a list for a message, as in "a, b and 3 more".

    ``omitted`` counts the items that ``items`` already lacks. A semicolon is kept before "and".
    """
    text = separator.join(items[:limit])
    more = len(items[limit:]) + omitted
    return f"{text}{separator.strip(', ')} and {more} more" if more else text
