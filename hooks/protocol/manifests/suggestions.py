"""Suggests corrections for invalid values in a manifest. They are only shown, and never applied.

Each function returns a hint such as ``write 336h``, or "" if it has none.
"""

import re
from collections.abc import Iterable
from difflib import get_close_matches
from typing import Final

from hooks.protocol.weekdays import parse_weekdays
from hooks.rotation.model.durations import ZERO, format_manifest_duration, parse_flag_duration
from hooks.rotation.policy.windows import WEEKDAY_NAMES
from hooks.rotation.policy.zones import known_zones

_CURLY_QUOTE: Final = re.compile("[\u2018-\u201f\u00ab\u00bb\u2039\u203a\u00b4`]")
_TEMPLATE: Final = re.compile(r"\{\{|\$\{|\$\(|<%")
_MAX_VALUE_LENGTH: Final = 64


def format_value(value: object) -> str:
    """Format a manifest value for an error message, so that the user recognises it from the file.

    A long string is truncated. A list or a mapping is described only by its type.
    """
    if isinstance(value, str):
        return repr(value[:_MAX_VALUE_LENGTH])
    if value is None or isinstance(value, bool):
        return {None: "null", True: "true", False: "false"}[value]
    if isinstance(value, (int, float)):
        return f"{value:.15g}" if abs(value) < 10**_MAX_VALUE_LENGTH else "a huge number"
    return "a list" if isinstance(value, list) else "an object"


def as_sentence(hint: str) -> str:
    """Return a hint as a sentence that follows another one, such as ``. Write 48h``, or "" for no hint.

    The result has no final full stop, because the caller ends the whole message.
    """
    return f". {hint[0].upper()}{hint[1:]}" if hint else ""


def general_hint(value: object) -> str:
    """Name a mistake that can occur in any field: an unrendered template, or curly quotes."""
    text = value if isinstance(value, str) else ""
    if _TEMPLATE.search(text):
        return "render the template first, for example with helm template or envsubst"
    return "use straight quotes instead of curly quotes" if _CURLY_QUOTE.search(text) else ""


def no_hint(_: object) -> str:
    """Return no hint, for a requirement that already shows what to write."""
    return ""


def list_hint(value: object) -> str:
    """Suggest brackets around a string that was given where a list is expected."""
    return f"write [{value[:_MAX_VALUE_LENGTH]}]" if isinstance(value, str) else ""


def string_hint(value: object) -> str:
    """Suggest quotes around a value that YAML parsed as a number or boolean."""
    return "" if isinstance(value, str) else "put the value in quotes"


def unquoted_hint(value: object) -> str:
    """Suggest no quotes around a number or boolean that YAML parsed as a string."""
    return "write the value without quotes" if isinstance(value, str) else ""


def duration_hint(value: object) -> str:
    """Suggest the hours for a duration in days, which Go does not know."""
    try:
        span = parse_flag_duration(str(value))
    except ValueError:
        return ""
    return f"write {format_manifest_duration(span)}" if span >= ZERO else ""


def time_zone_hint(value: object) -> str:
    """Suggest the IANA time zone whose city is spelt nearly like ``value``."""
    # Whole names must not be compared: the shared prefix makes Europe/Munich look like Europe/Zurich.
    cities = {name.rpartition("/")[2]: name for name in sorted(known_zones(), reverse=True)}
    city = closest(str(value).rpartition("/")[2], cities)
    # In Etc/GMT+2, the sign is the opposite of the one that people mean.
    return f"write {cities[city]}" if city and not re.search("[0-9]", str(value)) else ""


def choice_hint(value: object, choices: Iterable[str]) -> str:
    """Suggest the entry of ``choices`` that ``value`` resembles, or each day of a range such as Mon-Wed."""
    words = tuple(choices)
    days = parse_weekdays(str(value)[:_MAX_VALUE_LENGTH]) if words == WEEKDAY_NAMES else []
    meant = ", ".join(words[day] for day in days) or closest(str(value), words)
    return f"write {meant}" if meant else ""


def closest(text: str, words: Iterable[str]) -> str:
    """Return the word of which ``text`` is a misspelling, or "" if none is nearly the same."""
    plain = {_letters(word): word for word in words}
    matches = get_close_matches(_letters(text), plain, 1, 0.8)
    return plain[matches[0]] if matches else ""


def closest_names(name: str, known: Iterable[str]) -> list[str]:
    """Return the three of the ``known`` object names that the user most likely meant by ``name``."""
    text, names = name.casefold(), sorted(known)
    # A part of a name, such as a workload without its namespace, is a better hint than a similar spelling.
    containing = sorted((each for each in names if text and text in each.casefold()), key=len)
    return list(dict.fromkeys([*containing, *get_close_matches(text, names, 3, 0)]))[:3]


def _letters(text: str) -> str:
    return re.sub(r"[\W_]", "", text[:_MAX_VALUE_LENGTH].casefold())
