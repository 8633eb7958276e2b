"""This module parses YAML as kubectl does, so that the CLI and the cluster see the same values in a file.

kubectl parses YAML 1.1 with Go's parser and converts the result to JSON. So ``y`` and ``off`` are
booleans, ``12e5`` and ``0o17`` are numbers, ``02:00`` and dates are strings, and every key becomes a
string. This parser differs in how it treats a duplicate key, where kubectl keeps only the last value. If
whole objects follow each other without ``---``, as after ``kubectl get -o yaml >> FILE``, the parser
returns each object. Any other duplicate key is an error.

The values are built straight from libyaml's events. PyYAML's loaders first build a tree of the whole
document, which takes six times as much time and memory.
"""

import math
import re
from collections.abc import Callable, Iterator
from typing import Any, Final

import yaml

type _Event = Any
"""One of PyYAML's event classes, which share no typed interface."""

_TAG: Final = "tag:yaml.org,2002:"
_TEXT_TAGS: Final = frozenset({"!", *(_TAG + name for name in ("str", "binary", "timestamp"))})
_VALUE_TAGS: Final = frozenset(_TAG + name for name in ("null", "bool", "int", "float"))
_COLLECTION_TAGS: Final = frozenset({None, "!", _TAG + "map", _TAG + "seq"})
_NUMBER: Final = re.compile(r"[-+]?\.?[0-9][-+.0-9A-Za-z_]*")
_OCTAL: Final = re.compile("[-+]?0[0-7]+")
_FLOAT: Final = re.compile(r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?")
_WORDS: Final = {
    spelling: value
    for value, words in (
        (None, ("", "~", "null")),
        (True, ("y", "yes", "true", "on")),
        (False, ("n", "no", "false", "off")),
    )
    for word in words
    for spelling in (word, word.title(), word.upper())
}
_EXPONENT_THRESHOLD: Final = 10**21
"""The magnitude from which Go writes a whole number with an exponent."""
_MERGE_KEY: Final = "<<"
_MAX_DEPTH: Final = 200
_MAX_ALIASED_VALUES: Final = 10_000_000
"""How many values the aliases of a text may stand for. A few nested aliases can stand for billions."""


def load_documents(text: str) -> Iterator[object]:
    """Yield the value of each YAML document. Raise YAMLError for bad YAML."""
    return _Builder(text).documents()


def whole_if_possible(number: float) -> int | float:
    """Convert a whole number such as 3.0 to an int, as kubectl does when it converts YAML to JSON."""
    return int(number) if number.is_integer() and abs(number) < _EXPONENT_THRESHOLD else number


class _Builder:
    """Builds JSON values from the events of one YAML text."""

    def __init__(self, text: str) -> None:
        self._next: Callable[[], _Event] = yaml.CBaseLoader(text).get_event
        # Most scalars of a dump occur many times. The cache saves resolving them, and shares the strings.
        self._plain: dict[str, object] = dict(_WORDS)
        self._anchors: dict[str, tuple[object, int]] = {}
        self._values = self._aliased_values = 0

    def documents(self) -> Iterator[object]:
        while (event := self._next()) is not None:
            if not isinstance(event, yaml.DocumentStartEvent):
                continue
            self._anchors.clear()
            root = self._next()
            if isinstance(root, yaml.MappingStartEvent) and root.tag in _COLLECTION_TAGS:
                yield from self._objects()
            else:
                yield self._value(root, 0)

    def _objects(self) -> Iterator[object]:
        """Yield a document's mapping, or each of the objects that were appended to it without ``---``."""
        mapping, repeated = self._entries(self._next(), 1)
        while repeated is not None:
            if not _is_whole_object(mapping):
                raise self._duplicate(repeated)
            yield mapping
            start = repeated
            mapping, repeated = self._entries(start, 1)
            if not _is_whole_object(mapping):
                raise self._duplicate(start)
        yield mapping

    def _entries(self, event: _Event, depth: int) -> tuple[dict[str, object], _Event]:
        """Return the entries from the key ``event`` on, and the event of the first repeated key, or None."""
        mapping: dict[str, object] = {}
        merged: dict[str, object] = {}
        while type(event) is not yaml.MappingEndEvent:
            key = self._key(event)
            if key in mapping:
                break
            value = self._value(self._next(), depth)
            if key == _MERGE_KEY and not getattr(event, "style", None):
                merged |= _merged(value, event)
            else:
                mapping[key] = value
            event = self._next()
        else:
            event = None
        return (merged | mapping if merged else mapping), event

    def _key(self, event: _Event) -> str:
        key = None if isinstance(event, yaml.CollectionStartEvent) else self._value(event, 0)
        if isinstance(key, str):
            return key
        if not isinstance(key, int | float):
            raise _error("a key must be a string", event)
        return str(key).lower()

    def _value(self, event: _Event, depth: int) -> object:
        value: object
        before = self._values
        self._values += 1
        if type(event) is yaml.ScalarEvent:
            text = event.value
            if event.tag is not None:
                value = _tagged_scalar(event)
            elif event.style:
                value = text
            elif text in self._plain:
                value = self._plain[text]
            else:
                value = self._plain[text] = _number_or_text(text)
        elif type(event) is yaml.AliasEvent:
            return self._alias(event)
        else:
            value = self._collection(event, depth + 1)
        if event.anchor is not None:
            self._anchors[event.anchor] = value, self._values - before
        return value

    def _collection(self, start: _Event, depth: int) -> object:
        if depth > _MAX_DEPTH:
            raise _error("exceeded maximum nesting depth", start)
        if start.tag not in _COLLECTION_TAGS:
            raise _unknown_tag(start)
        if type(start) is yaml.MappingStartEvent:
            mapping, repeated = self._entries(self._next(), depth)
            if repeated is not None:
                raise self._duplicate(repeated)
            return mapping
        items = []
        while type(event := self._next()) is not yaml.SequenceEndEvent:
            items.append(self._value(event, depth))
        return items

    def _alias(self, event: _Event) -> object:
        if event.anchor not in self._anchors:
            raise _error("found undefined alias", event)
        value, size = self._anchors[event.anchor]
        self._values += size
        self._aliased_values += size
        if self._aliased_values > _MAX_ALIASED_VALUES:
            raise _error(f"the aliases expand to more than {_MAX_ALIASED_VALUES:,} values", event)
        return value

    def _duplicate(self, key: _Event) -> yaml.YAMLError:
        return _error(f"key {self._key(key)!r} appears twice", key)


def _is_whole_object(mapping: dict[str, object]) -> bool:
    content = "items" if str(mapping.get("kind")).endswith("List") else "metadata"
    return mapping.keys() >= {"apiVersion", "kind", content}


def _merged(value: object, key: yaml.Event) -> dict[str, object]:
    """Return the entries that the merge key ``<<`` adds. Of several mappings, the first has priority."""
    merged: dict[str, object] = {}
    for mapping in reversed(value) if isinstance(value, list) else (value,):
        if not isinstance(mapping, dict):
            raise _error("the value of << must be a mapping or a list of mappings", key)
        merged |= mapping
    return merged


def _tagged_scalar(event: yaml.ScalarEvent) -> object:
    text: str = event.value
    if event.tag in _TEXT_TAGS:
        return text
    if event.tag not in _VALUE_TAGS:
        raise _unknown_tag(event)
    return _WORDS[text] if text in _WORDS else _number_or_text(text)


def _number_or_text(text: str) -> int | float | str:
    """Convert a YAML scalar to a number if kubectl treats it as a number, or else return its text."""
    if not _NUMBER.fullmatch(text):
        return text
    digits = text.replace("_", "")
    try:
        return int(digits, 8 if _OCTAL.fullmatch(digits) else 0)
    except ValueError:
        number = float(digits) if _FLOAT.fullmatch(digits) else math.inf
        return text if math.isinf(number) else whole_if_possible(number)


def _unknown_tag(event: yaml.ScalarEvent | yaml.CollectionStartEvent) -> yaml.YAMLError:
    return _error(f"could not determine a constructor for the tag {event.tag!r}", event)


def _error(problem: str, event: _Event) -> yaml.YAMLError:
    return yaml.constructor.ConstructorError(problem=problem, problem_mark=event.start_mark)
