"""Parses the annotations of a NodePool's lanes, as :class:`~hooks.rotation.model.lane.Lane` declares them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from operator import eq
from typing import Any, Final

from hooks.protocol.errors import ShapeError
from hooks.protocol.records import valid_record
from hooks.rotation.model.durations import parse_timestamp
from hooks.rotation.model.lane import (
    ACTIVE_ROTATION_KEYS,
    LANE_KEYS,
    NO_WORKLOADS,
    STORED_FIELDS,
    Lane,
    Mode,
)
from hooks.rotation.model.parsed import ParsedTime
from hooks.rotation.model.records import VerificationRecord


def _parse_hashes(text: str) -> frozenset[str]:
    return frozenset(text.split(",") if text else ()) - {NO_WORKLOADS}


_PARSERS: Final[Mapping[object, Callable[[str], Any]]] = {
    str | None: lambda text: text or None,
    ParsedTime: parse_timestamp,
    Mode: lambda text: next((mode for mode in Mode if mode == text), Mode.SURGE),
    frozenset[str]: _parse_hashes,
    frozenset[str] | None: _parse_hashes,
    VerificationRecord | None: partial(valid_record, VerificationRecord),
}
"""The function that parses an annotation's value, for each type of field other than ``bool``."""
_FIELDS: Final = {
    stored.key: (name, partial(eq, stored.true_value) if kind is bool else _PARSERS[kind])
    for name, (kind, stored) in STORED_FIELDS.items()
}


def parse_lanes(annotations: Mapping[str, object]) -> tuple[Lane, ...]:
    """Return lane 1 and each further lane that has an annotation, in the order of their numbers.

    Raise ShapeError if a value is not a string.
    """
    by_lane: dict[int, dict[str, str]] = {1: {}}
    for key, text in annotations.items():
        if key not in LANE_KEYS:
            continue
        if not isinstance(text, str):
            raise ShapeError(f"metadata.annotations.{key}", "should be a valid string")
        number, plain_key = LANE_KEYS[key]
        by_lane.setdefault(number, {})[plain_key] = text
    return tuple(_parse_lane(number, texts) for number, texts in sorted(by_lane.items()))


def _parse_lane(number: int, texts: Mapping[str, str]) -> Lane:
    values = {name: parse(texts[key]) for key, (name, parse) in _FIELDS.items() if key in texts}
    lane = Lane(number, leftovers=frozenset(texts).intersection(ACTIVE_ROTATION_KEYS), **values)
    # An invalid `moving` record is replaced before the delete, and a record of another NodeClaim was left
    # behind by an older release.
    is_foreign = lane.to_verify is not None and lane.to_verify.claim != lane.anchor
    return replace(lane, to_verify=None) if is_foreign else lane
