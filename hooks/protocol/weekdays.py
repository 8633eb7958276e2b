"""Parses lists of weekdays as people write them, such as ``Mon-Fri``, ``sat, sunday`` or ``daily``."""

from typing import Final

_DAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_DAY_NUMBERS: Final = {
    name[:length]: n for n, name in enumerate(_DAYS) for length in range(3, len(name) + 1)
}
_DAY_SETS: Final = {
    "daily": "mon-sun",
    "weekdays": "mon-fri",
    "weekend": "sat-sun",
    "weekends": "sat-sun",
}


def parse_weekdays(text: str) -> list[int]:
    """Return the numbers of the days in the order given, or nothing if the text is invalid. Monday is 0."""
    days: list[int] = []
    for part in text.lower().replace(" ", "").split(","):
        first, dash, last = _DAY_SETS.get(part, part).partition("-")
        begin, finish = _DAY_NUMBERS.get(first), _DAY_NUMBERS.get(last if dash else first)
        if begin is None or finish is None:
            return []
        days += ((begin + n) % len(_DAYS) for n in range((finish - begin) % len(_DAYS) + 1))
    return days
