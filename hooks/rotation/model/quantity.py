"""Parses and formats Kubernetes resource quantities, such as ``500m`` or ``1.5Gi``, as exact fractions.

The rules are those of ``resource.Quantity`` in Kubernetes' API machinery (``pkg/api/resource``). The
caller decides what a quantity measures.
"""

import re
from collections.abc import Mapping
from fractions import Fraction
from functools import lru_cache
from math import ceil
from typing import Final

type Quantity = Fraction
"""An exact amount of a resource in its base unit, such as cores, bytes or a number of devices."""
type Resources = Mapping[str, Quantity]
"""A mapping from a resource name, such as ``cpu``, to a quantity."""


_MAX_TEXT_LENGTH: Final = 256
_MAX_EXPONENT: Final = 300
"""The largest exponent accepted. It is far above real quantities, yet prevents huge integers."""

_MAX_BINARY_QUANTITY: Final = Fraction(2**63 - 1)
"""The value at which Kubernetes caps a quantity with a binary suffix such as ``Gi``. Others have no cap."""

_NANO: Final = 10**9

_GRAMMAR: Final = re.compile(
    r"(?P<sign>[+-]?)"
    r"(?P<number>[0-9]+(?:\.[0-9]*)?|\.[0-9]+)"
    r"(?:(?P<binary>[KMGTPE]i)|[eE](?P<exponent>[+-]?[0-9]+)|(?P<decimal>[numkMGTPE]))?"
)

_BINARY: Final = {"Ki": 10, "Mi": 20, "Gi": 30, "Ti": 40, "Pi": 50, "Ei": 60}
_DECIMAL: Final = {"n": -9, "u": -6, "m": -3, "k": 3, "M": 6, "G": 9, "T": 12, "P": 15, "E": 18}


def parse_quantity(text: object) -> Quantity:
    """Parse a Kubernetes resource quantity, such as ``500m``, from a string or a JSON number.

    Raise ValueError if the value is invalid or unreasonably large.
    """
    # The limits on the length and on the exponent ensure that any input is handled quickly. A number is
    # treated like its text.
    match text:
        case str() if len(text) <= _MAX_TEXT_LENGTH:
            return _parse(text)
        case bool():
            raise ValueError(
                "a quantity must be a string or a number, such as 500m or 2, but this value is a boolean"
            )
        case int() if text.bit_length() <= _MAX_EXPONENT:
            return Fraction(text)
        case float():
            return _parse(repr(text))
        case str() | int():
            raise ValueError(
                "the quantity is too long. Write a shorter value with a suffix, such as 1.5Gi"
            )
        case _:
            raise ValueError(
                "a quantity must be a string or a number, such as 500m or 2, but this value has the"
                f" type {type(text).__name__}"
            )


@lru_cache(maxsize=4096)
def _parse(text: str) -> Quantity:
    match = _GRAMMAR.fullmatch(text)
    if match is None:
        raise ValueError(f"{text!r} is not a quantity such as 500m, 2, 1.5Gi or 1e3")
    amount = Fraction(match["number"]) * _suffix_multiplier(match)
    # As in Kubernetes, a quantity with a binary suffix is capped, and precision finer than nano is rounded
    # away from zero.
    if match["binary"]:
        amount = min(amount, _MAX_BINARY_QUANTITY)
    nanos = ceil(amount * _NANO)
    return Fraction(-nanos if match["sign"] == "-" else nanos, _NANO)


def _suffix_multiplier(match: re.Match[str]) -> Fraction:
    """Return the factor that the quantity's suffix or exponent stands for, such as 1024 for ``Ki``."""
    if match["binary"]:
        return Fraction(1 << _BINARY[match["binary"]])
    if match["decimal"]:
        return Fraction(10) ** _DECIMAL[match["decimal"]]
    exponent = int(match["exponent"] or 0)
    if abs(exponent) > _MAX_EXPONENT:
        raise ValueError(
            f"the exponent of the quantity {match.string!r} is out of bounds. The exponent must be"
            f" between -{_MAX_EXPONENT} and {_MAX_EXPONENT}"
        )
    return Fraction(10) ** exponent


def format_quantity(amount: Quantity) -> str:
    """Format a resource quantity as a Kubernetes quantity string, such as ``2`` or ``1500m``."""
    # Precision finer than nano is rounded away from zero.
    nanos = ceil(abs(amount) * _NANO)
    sign = "-" if amount < 0 else ""
    # Use the largest suffix that makes the value a whole number.
    for suffix, unit in (("", 10**9), ("m", 10**6), ("u", 10**3)):
        if nanos % unit == 0:
            return f"{sign}{nanos // unit}{suffix}"
    return f"{sign}{nanos}n"
