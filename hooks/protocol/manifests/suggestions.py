"""Suggested corrections for invalid values in a manifest, for use in error messages.

Each suggestion function takes the invalid value and returns a hint such as ``write 336h``, or an empty
string if it has no suggestion. :func:`as_sentence` turns a hint into a sentence of the message. Hints are
only shown to the user and are never applied.
"""

import re
import unicodedata
from collections.abc import Iterable
from datetime import date, timedelta
from difflib import get_close_matches
from types import MappingProxyType
from typing import Final

from hooks.protocol.weekdays import parse_weekdays
from hooks.rotation.model.durations import ZERO, format_manifest_duration
from hooks.rotation.policy.windows import WEEKDAY_NAMES
from hooks.rotation.policy.zones import known_zones

_TYPOGRAPHIC_QUOTES: Final = (
    "\u2018\u2019\u201a\u201b\u201c\u201d\u201e\u201f\u00ab\u00bb\u2039\u203a\u00b4`"
)
_TEMPLATE: Final = re.compile(r"\{\{|\$\{|\$\(|<%")
_MAX_VALUE_LENGTH: Final = 64

_TIME_OF_DAY: Final = re.compile(
    r"([01]?[0-9]|2[0-3])(?:[:.h] ?([0-5]?[0-9])(?::[0-9]{2})?|([0-5][0-9]))?"
    r" ?(?:([ap])\.?m\.?|h|uhr)?"
)
_NUMBER: Final = re.compile("0|[1-9][0-9]{0,8}")
_DURATION_PART: Final = re.compile(
    r"([0-9]{1,9}(?:[.,][0-9]{1,9})?) ?"
    r"(w(?:eeks?)?|d(?:ays?)?|h(?:(?:ou)?rs?)?|m(?:in(?:ute)?s?)?|s(?:ec(?:ond)?s?)?)"
    r"(?![a-z]) ?(?:,|and)? ?"
)
_ISO_MONTHS: Final = re.compile(r"p[^t]*m.*")
_OFFSET: Final = re.compile(r"(?:utc|gmt)? ?[+-][0-9:]+")
_UNITS: Final = MappingProxyType(
    {
        "w": timedelta(weeks=1),
        "d": timedelta(days=1),
        "h": timedelta(hours=1),
        "m": timedelta(minutes=1),
        "s": timedelta(seconds=1),
    }
)
_TIMESTAMP: Final = re.compile(
    r"([0-9]{4}-[0-9]{2}-[0-9]{2})(?:[T ]([0-9]{2}:[0-9]{2})(:[0-9]{2})?)? ?"
    r"(?:(Z|UTC)|([+-][0-9]{2}):?([0-9]{2}))?",
    re.IGNORECASE,
)
_DAYS: Final = tuple(day.casefold() for day in WEEKDAY_NAMES)
_RANGE_SEPARATOR: Final = re.compile(r" ?(?:[-\u2013]|\.\.|\bto\b|\bthrough\b) ?")
_WITHOUT_QUOTES: Final = " without quotes"
_ZONES_BY_ABBREVIATION: Final = MappingProxyType(
    {
        "PST": "America/Los_Angeles",
        "PDT": "America/Los_Angeles",
        "MDT": "America/Denver",
        "CST": "America/Chicago",
        "CDT": "America/Chicago",
        "EDT": "America/New_York",
        "BST": "Europe/London",
        "WEST": "Europe/Lisbon",
        "CEST": "Europe/Berlin",
        "EEST": "Europe/Helsinki",
        "MSK": "Europe/Moscow",
        "IST": "Asia/Kolkata",
        "SGT": "Asia/Singapore",
        "HKT": "Asia/Hong_Kong",
        "KST": "Asia/Seoul",
        "JST": "Asia/Tokyo",
        "AEST": "Australia/Sydney",
        "AEDT": "Australia/Sydney",
        "NZST": "Pacific/Auckland",
        "NZDT": "Pacific/Auckland",
    }
)
"""The most likely IANA time zone for each common abbreviation that the IANA database lacks."""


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
    """Return a hint for mistakes that can occur in any field of a manifest, or "" if ``value`` has none.

    These mistakes are unrendered template syntax, such as ``{{`` or ``${``, and curly quotes.
    """
    if not isinstance(value, str):
        return ""
    if _TEMPLATE.search(value):
        return "render the template first, for example with helm template or envsubst"
    has_curly_quotes = any(char in _TYPOGRAPHIC_QUOTES for char in value)
    return "use straight quotes instead of curly quotes" if has_curly_quotes else ""


def no_hint(_: object) -> str:
    """Return an empty hint, for the kinds of error where no correction can be suggested."""
    return ""


def list_hint(value: object) -> str:
    """Suggest brackets around a string that was given where a list is expected. Return "" for other types."""
    return f"write [{value[:_MAX_VALUE_LENGTH]}]" if isinstance(value, str) else ""


def string_hint(value: object) -> str:
    """Suggest quotes around a value that YAML parsed as a number or boolean. Return "" for a string."""
    return "" if isinstance(value, str) else "put the value in quotes"


def time_of_day_hint(value: object) -> str:
    """Suggest the HH:MM form of a time such as ``2:00``, ``2am`` or ``0200``. Return "" if not recognised."""
    match = _TIME_OF_DAY.fullmatch(_normalize(value))
    if match is None:
        return ""
    hours, minutes = int(match[1]), int(match[2] or match[3] or 0)
    if match[4]:
        hours = hours % 12 + (12 if match[4] == "p" else 0)
    return f'write "{hours:02}:{minutes:02}"'


def duration_hint(value: object) -> str:
    """Suggest the Go duration for a value such as ``14d``, ``15 minutes`` or ``PT15M``.

    For a bare number, suggest adding a unit. Return "" if the value is not recognised.
    """
    text = _normalize(value)
    if text != "0" and _NUMBER.fullmatch(text):
        return f"add a unit, for example {text}h, {text}m or {text}s"
    if text.startswith("p") and not _ISO_MONTHS.fullmatch(text):
        text = text[1:].replace("t", "")
    total, position = ZERO, 0
    for part in _DURATION_PART.finditer(text):
        if part.start() != position:
            return ""
        total, position = total + float(part[1].replace(",", ".")) * _UNITS[part[2][0]], part.end()
    return (
        f"write {format_manifest_duration(total)}" if total > ZERO and position == len(text) else ""
    )


def duration_or_zero_hint(value: object) -> str:
    """Suggest a correction for a duration that may be zero."""
    return "write 0s" if _normalize(value) == "0" else duration_hint(value)


def duration_or_keyword_hint(value: object, word: str) -> str:
    """Suggest a correction for a field that accepts a duration or the keyword ``word``, such as ``Never``.

    Return "" if the value resembles neither.
    """
    return f"write {word}" if _normalize(value) == word.casefold() else duration_hint(value)


def age_threshold_hint(value: object) -> str:
    """Suggest a keyword or a Go duration for an invalid ``ageThreshold``, or return "" if neither fits."""
    if _normalize(value).startswith("cal"):
        return "write calendar"
    return duration_or_keyword_hint(value, "auto")


def time_zone_hint(value: object) -> str:
    """Suggest an IANA time zone for an abbreviation, a bare city name or a misspelt time zone.

    For a UTC offset, advise using a named time zone. Return "" if the value is not recognised.
    """
    if not isinstance(value, str):
        return ""
    text = value.strip(_TYPOGRAPHIC_QUOTES + " ").replace(" ", "_")
    if _OFFSET.fullmatch(text.casefold()):
        return "use a named time zone, because a fixed offset ignores daylight saving time"
    if text.upper() in _ZONES_BY_ABBREVIATION:
        return f"use a name instead of the abbreviation, probably {_ZONES_BY_ABBREVIATION[text.upper()]}"
    zones = {name.casefold(): name for name in sorted(known_zones(), reverse=True)}
    cities = {name.rpartition("/")[2]: name for name in zones if "/" in name}
    matches = get_close_matches(text.casefold(), [*zones, *cities], 1, 0.8)
    if not matches:
        return ""
    # Compare the cities too: the shared prefix alone makes Europe/Munich look like Europe/Zurich.
    city, matched_city = (
        zone_name.rpartition("/")[2] for zone_name in (text.casefold(), matches[0])
    )
    if not get_close_matches(city, [matched_city], 1, 0.7):
        return "use the time zone that contains this place, which is usually named after its largest city"
    return f"write {zones[cities.get(matches[0], matches[0])]}"


def timestamp_hint(value: object) -> str:
    """Suggest the full RFC 3339 form of a timestamp that lacks its time of day, seconds or UTC offset.

    Return "" if the value is not recognised.
    """
    match = _TIMESTAMP.fullmatch(value.strip()) if isinstance(value, str) else None
    if match is None:
        return ""
    offset = f"{match[5]}:{match[6]}" if match[5] else "Z"
    return f"write {match[1]}T{match[2] or '00:00'}{match[3] or ':00'}{offset}"


def end_hint(value: object) -> str:
    """Suggest a timestamp for the end of a period. A bare date is taken as the period's last day."""
    try:
        following = date.fromisoformat(_normalize(value)) + timedelta(days=1)
    except ValueError, OverflowError:
        return timestamp_hint(value)
    return f"to include that whole day, write {following}T00:00:00Z"


def boolean_hint(value: object) -> str:
    """Suggest ``true`` or ``false`` for a boolean written as a string or as 0 or 1. Otherwise return ""."""
    for literal, words in (("true", "true yes on 1"), ("false", "false no off 0")):
        if _normalize(value) in words.split():
            return f"write {literal}" + _WITHOUT_QUOTES * isinstance(value, str)
    return ""


def integer_hint(value: object) -> str:
    """Suggest removing the quotes from an integer that was written as a string. Otherwise return ""."""
    text = _normalize(value)
    return f"write {int(text)}{_WITHOUT_QUOTES}" if _NUMBER.fullmatch(text) else ""


def choice_hint(value: object, choices: Iterable[str]) -> str:
    """Suggest the entry of ``choices`` that an invalid value resembles, such as ``Mon`` for ``Monday``.

    The match tolerates a different case, extra letters at the end and typos. If the value is a range of
    days, such as ``Mon-Wed``, the hint lists every day in the range. Return "" if no choice is similar.
    """
    text = _normalize(value)
    words = {choice.casefold(): choice for choice in choices}
    matches = _expand_days(text, list(words)) or _closest_match(text, list(words))
    return f"write {', '.join(words[word] for word in matches)}" if matches else ""


def _closest_match(text: str, words: list[str]) -> list[str]:
    return [word for word in words if text.startswith(word)][:1] or get_close_matches(
        text, words, 1
    )


def _expand_days(text: str, words: list[str]) -> list[str]:
    """Expand a text such as ``fri-mon``, ``sat/sun`` or ``weekend`` to the list of days that it covers.

    ``words`` lists the values that the manifest field allows. Return an empty list unless ``words`` is
    the seven days of the week.
    """
    if tuple(words) != _DAYS:
        return []
    normalized = (
        _RANGE_SEPARATOR.sub("-", text).replace("weekday", "mon-fri").replace("weekend", "sat-sun")
    )
    # Collect every day, so that the hint can suggest all of the days and not just the first.
    ranges = (
        f"{ends[0]}-{ends[-1]}"
        for part in re.findall("[a-z-]+", normalized)
        if (ends := [end[:3] for end in part.split("-") if end[:3] in words])
    )
    return [words[day] for day in dict.fromkeys(parse_weekdays(",".join(ranges)))]


def field_name_hint(value: str, names: Iterable[str]) -> str:
    """Suggest the valid field name in ``names`` that is closest to the misspelt field name ``value``.

    Return "" unless the two are nearly the same. A field from a newer API version may have a similar
    name, and should not be reported as a typo.
    """
    words = {name.casefold(): name for name in names}
    matches = get_close_matches(re.sub("[-_ ]", "", value.casefold()), words, 1, 0.8)
    return f"write {words[matches[0]]}" if matches else ""


def closest_names(name: str, known: Iterable[str]) -> list[str]:
    """Return the three of the ``known`` object names that the user most likely meant by ``name``."""
    text, names = name.casefold(), sorted(known)
    # A part of a name, such as a workload without its namespace, is a better hint than a similar spelling.
    containing = sorted((each for each in names if text and text in each.casefold()), key=len)
    return list(dict.fromkeys([*containing, *get_close_matches(text, names, 3, 0)]))[:3]


def _normalize(value: object) -> str:
    """Convert a string or integer to lowercase text, without surrounding quotes or spaces.

    The text is Unicode-normalised (NFKC), and truncated if it is long. Return "" for any other type.
    """
    if isinstance(value, bool) or not isinstance(value, (str, int)):
        return ""
    text = unicodedata.normalize("NFKC", value if isinstance(value, str) else format_value(value))
    return text[:_MAX_VALUE_LENGTH].strip(_TYPOGRAPHIC_QUOTES + "'\" ").casefold()
