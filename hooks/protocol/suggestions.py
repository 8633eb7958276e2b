"""What somebody probably meant by a value that can't be read, so that a refusal says what to write.

Owns the guesses. They are only told, never acted on. Each takes the value that was found and gives a
phrase such as ``write 336h``, or nothing when there is nothing to guess.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable
from datetime import timedelta
from difflib import get_close_matches
from types import MappingProxyType
from typing import Final

from hooks.rotation.model.durations import ZERO, format_setting
from hooks.rotation.policy.windows import DAYS
from hooks.rotation.policy.zones import known_zones

_QUOTES: Final = "\u2018\u2019\u201a\u201b\u201c\u201d\u201e\u201f\u00ab\u00bb\u2039\u203a\u00b4`"
_TEMPLATE: Final = re.compile(r"\{\{|\$\{|\$\(|<%")
_LONGEST: Final = 64

_CLOCK: Final = re.compile(
    r"([01]?[0-9]|2[0-3])(?:[:.h] ?([0-5]?[0-9])(?::[0-9]{2})?|([0-5][0-9]))?"
    r" ?(?:([ap])\.?m\.?|h|uhr)?"
)
_NUMBER: Final = re.compile("0|[1-9][0-9]{0,8}")
_PART: Final = re.compile(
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
_INSTANT: Final = re.compile(
    r"([0-9]{4}-[0-9]{2}-[0-9]{2})(?:[T ]([0-9]{2}:[0-9]{2})(:[0-9]{2})?)? ?"
    r"(?:(Z|UTC)|([+-][0-9]{2}):?([0-9]{2}))?",
    re.IGNORECASE,
)
_DAYS: Final = tuple(day.casefold() for day in DAYS)
_THROUGH: Final = re.compile(r" ?(?:[-\u2013]|\.\.|\bto\b|\bthrough\b) ?")
_BARE: Final = ", without quotes"
_PLACES: Final = MappingProxyType(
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
"""Where abbreviations that the IANA database doesn't have are used most."""


def shown(found: object) -> str:
    """A value as people recognise it in their file; long ones are cut."""
    if isinstance(found, str):
        return repr(found[:_LONGEST])
    if found is None or isinstance(found, bool):
        return {None: "null", True: "true", False: "false"}[found]
    if isinstance(found, (int, float)):
        return f"{found:.15g}" if abs(found) < 10**_LONGEST else "a huge number"
    return "a list" if isinstance(found, list) else "an object"


def of_any_text(found: object) -> str:
    """What is wrong with a text whatever was to stand there."""
    if not isinstance(found, str):
        return ""
    if _TEMPLATE.search(found):
        return "fill in the template first, as with helm template or envsubst"
    return "use straight quotes" if any(char in _QUOTES for char in found) else ""


def nothing(_: object) -> str:
    """For what nobody can guess."""
    return ""


def listed(found: object) -> str:
    """For a single value where several may stand."""
    return f"write [{found[:_LONGEST]}]" if isinstance(found, str) else ""


def quoted(found: object) -> str:
    """For what YAML reads as a number or a truth value."""
    return "" if isinstance(found, str) else "put what stands there in quotes"


def clock(found: object) -> str:
    """A time of day such as ``2:00``, ``2am`` or ``0200``."""
    match = _CLOCK.fullmatch(_plain(found))
    if match is None:
        return ""
    hours, minutes = int(match[1]), int(match[2] or match[3] or 0)
    if match[4]:
        hours = hours % 12 + (12 if match[4] == "p" else 0)
    return f'write "{hours:02}:{minutes:02}"'


def duration(found: object) -> str:
    """A duration such as ``14d``, ``15 minutes``, ``PT15M`` or a bare number."""
    text = _plain(found)
    if text != "0" and _NUMBER.fullmatch(text):
        return f"write its unit, too: {text}h, {text}m or {text}s"
    if text.startswith("p") and not _ISO_MONTHS.fullmatch(text):
        text = text[1:].replace("t", "")
    total, at = ZERO, 0
    for part in _PART.finditer(text):
        if part.start() != at:
            return ""
        total, at = total + float(part[1].replace(",", ".")) * _UNITS[part[2][0]], part.end()
    return f"write {format_setting(total)}" if total > ZERO and at == len(text) else ""


def duration_or(found: object, word: str) -> str:
    """A duration, or the one word that may stand instead."""
    return f"write {word}" if _plain(found) == word.casefold() else duration(found)


def age(found: object) -> str:
    """What may stand in ``ageThreshold``."""
    return duration_or(found, "auto")


def zone(found: object) -> str:
    """A time zone by its abbreviation, its city alone, or misspelt."""
    if not isinstance(found, str):
        return ""
    text = found.strip(_QUOTES + " ").replace(" ", "_")
    if _OFFSET.fullmatch(text.casefold()):
        return "write the zone of a place, for an offset knows no summer time"
    if text.upper() in _PLACES:
        return f"write the zone of a place, as {_PLACES[text.upper()]}"
    zones = {name.casefold(): name for name in sorted(known_zones(), reverse=True)}
    cities = {name.rpartition("/")[2]: name for name in zones if "/" in name}
    near = get_close_matches(text.casefold(), [*zones, *cities], 1, 0.8)
    if not near:
        return ""
    # The same continent alone makes Munich look like Zurich.
    city, other = (each.rpartition("/")[2] for each in (text.casefold(), near[0]))
    if not get_close_matches(city, [other], 1, 0.7):
        return "write the zone that the place is in: most are called after their largest city"
    return f"write {zones[cities.get(near[0], near[0])]}"


def instant(found: object) -> str:
    """A time without its clock, its seconds or its zone."""
    match = _INSTANT.fullmatch(found.strip()) if isinstance(found, str) else None
    if match is None:
        return ""
    offset = f"{match[5]}:{match[6]}" if match[5] else "Z"
    return f"write {match[1]}T{match[2] or '00:00'}{match[3] or ':00'}{offset}"


def truth(found: object) -> str:
    """A truth value in quotes, or as a number."""
    for value, words in (("true", "true yes on 1"), ("false", "false no off 0")):
        if _plain(found) in words.split():
            return f"write {value}" + _BARE * isinstance(found, str)
    return ""


def whole(found: object) -> str:
    """A whole number in quotes."""
    text = _plain(found)
    return f"write {int(text)}{_BARE}" if _NUMBER.fullmatch(text) else ""


def one_of(found: object, choices: Iterable[str]) -> str:
    """One of several words, in other letters, longer or misspelt, such as ``Monday`` for ``Mon``."""
    text = _plain(found)
    words = {choice.casefold(): choice for choice in choices}
    meant = _several(text, list(words)) or _nearest(text, list(words))
    return f"write {', '.join(words[word] for word in meant)}" if meant else ""


def _nearest(text: str, words: list[str]) -> list[str]:
    return [word for word in words if text.startswith(word)][:1] or get_close_matches(
        text, words, 1
    )


def _several(text: str, words: list[str]) -> list[str]:
    """Days in one text, as ``Fri-Mon`` or ``Sat/Sun``: to name the first alone would lose the others."""
    if tuple(words) != _DAYS:
        return []
    spelt = _THROUGH.sub("-", text).replace("weekday", "mon-fri").replace("weekend", "sat-sun")
    meant: list[str] = []
    for part in re.findall("[a-z-]+", spelt):
        ends = [words.index(end[:3]) for end in part.split("-") if end[:3] in words]
        if ends:
            meant += (words * 2)[ends[0] :][: (ends[-1] - ends[0]) % len(words) + 1]
    return list(dict.fromkeys(meant))


def field(found: str, names: Iterable[str]) -> str:
    """The name of a field, misspelt a little; what is new to us and only similar stays as it is."""
    words = {name.casefold(): name for name in names}
    near = get_close_matches(re.sub("[-_ ]", "", found.casefold()), words, 1, 0.8)
    return f"write {words[near[0]]}" if near else ""


def _plain(found: object) -> str:
    """The text without the quotes and blanks that nobody sees, in small letters."""
    if isinstance(found, bool) or not isinstance(found, (str, int)):
        return ""
    text = unicodedata.normalize("NFKC", found if isinstance(found, str) else shown(found))
    return text[:_LONGEST].strip(_QUOTES + "'\" ").casefold()
