"""What is missing today of something that a release had, as sentences that name it.

Of members (of JSON objects) and of lists of texts there may be more today, but none may be gone. What refuses
something may be less strict, or gone. All else must be the same.
"""

import math
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import Any, Final

AT_MOST, AT_LEAST, PATTERN, DEFAULT = "at most", "at least", "pattern", "default"
NEEDED, RULES = "must be given", "refused unless"
GUARDED: Final[Mapping[str, Callable[[Any, Any], bool]]] = MappingProxyType(
    {
        AT_MOST: lambda released, today: _or(today, math.inf) >= _or(released, math.inf),
        AT_LEAST: lambda released, today: _or(today, -math.inf) <= _or(released, -math.inf),
        PATTERN: lambda released, today: today in {None, released, _widened(released)},
        DEFAULT: lambda released, today: today == released,
        NEEDED: lambda released, today: {*(today or ())} <= {*(released or ())},
        RULES: lambda released, today: all(_follows(rule, released or ()) for rule in today or ()),
    }
)
"""Members that matter also where only one of both has them (None stands for the other): which pairs keep."""


def broken(released: Any, today: Any, where: str) -> Iterator[str]:
    """A sentence for each thing that is gone or another one."""
    if isinstance(released, dict) and isinstance(today, dict):
        today = _for_integers(today) if released.get("type") == "integer" else today
        rules = [rule for rule in today.get(RULES, ()) if not _needs_a_new_field(rule, released)]
        today = today | {RULES: rules}
        for name, keeps in GUARDED.items():
            before, now = released.get(name), today.get(name)
            if not keeps(before, now):
                yield f"{where}: {name!r} was {before!r} and is {now!r}"
        for name in released.keys() - GUARDED.keys():
            if name in today:
                yield from broken(released[name], today[name], f"{where} / {name}")
            else:
                yield f"{where}: {name} is gone"
    elif _are_texts(released) and _are_texts(today):
        yield from (f"{where}: {one} is gone" for one in released if one not in today)
    elif isinstance(released, list) and isinstance(today, list) and len(released) == len(today):
        for at, pair in enumerate(zip(released, today, strict=True), 1):
            yield from broken(*pair, f"{where}, {at}.")
    elif released != today:
        yield f"{where} was {released!r} and is {today!r}"


def brief(**members: Any) -> dict[str, Any]:
    """An object without the members that say nothing."""
    return {name: value for name, value in members.items() if value not in (None, [], {})}


def _for_integers(field: dict[str, Any]) -> dict[str, Any]:
    """Return the bounds that a field which also takes a percentage sets for an integer."""
    rule = r"type\(self\) == int \? self (?:== (\d+)|>= (\d+) && self <= (\d+)) : .*"
    match = re.fullmatch(rule, " ".join(field.get(RULES, ())))
    if match is None or len(field[RULES]) > 1 or "type" in field:
        return field
    least, most = (each and int(each) for each in match.groups()[1:])
    bounds = {"values": [match[1]], AT_LEAST: least, AT_MOST: most, RULES: []}
    return field | {"type": "integer"} | bounds


def _widened(pattern: str | None) -> str | None:
    """A pattern that takes all that this one does; of two arbitrary ones that is hard to tell."""
    return pattern and pattern.replace("^[12][0-9]{3}-", "^[0-9]{4}-").replace(
        "^(auto|", "^(auto|calendar|"
    )


def _follows(rule: str, released: Iterable[str]) -> bool:
    """Whether a CEL rule is a released one, or a released one that allows one more word or a zero."""
    return any(
        re.fullmatch(rf"(self == '\w+' \|\| )?{re.escape(each)}", rule)
        or (each, rule) == ("duration(self) >= duration('1us')", "duration(self) >= duration('0s')")
        for each in released
    )


def _needs_a_new_field(rule: str, released: Mapping[str, Any]) -> bool:
    """Whether a CEL rule refuses only objects with a field that the release did not have."""
    nested = re.fullmatch(r"!has\(self\.(\w+)\) \|\| !has\(self\.\1\.(.*)", rule)
    if nested is not None and nested[1] in released.get("fields", ()):
        return _needs_a_new_field(f"!has(self.{nested[2]}", released["fields"][nested[1]])
    match = re.fullmatch(r"!has\(self\.(\w+)\) \|\| [^?]*", rule)
    return match is not None and match[1] not in released.get("fields", (match[1],))


def _or(limit: float | None, none: float) -> float:
    return none if limit is None else limit


def _are_texts(value: object) -> bool:
    return isinstance(value, list) and all(isinstance(one, str) for one in value)
