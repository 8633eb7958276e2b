"""This module parses YAML as kubectl does, so that the CLI and the cluster see the same values in a file.

kubectl parses YAML 1.1 with Go's parser and converts the result to JSON. So ``y`` and ``off`` are
booleans, ``12e5`` and ``0o17`` are numbers, ``02:00`` and dates are strings, and every key becomes a
string. This parser is stricter in one respect: it rejects duplicate keys.
"""

from __future__ import annotations

import math
import re
from collections.abc import Hashable
from typing import Any, Final

import yaml
from typing_extensions import override

_TAG: Final = "tag:yaml.org,2002:"
_NUMBER_TAG: Final = "!number"
_OCTAL: Final = re.compile("[-+]?0[0-7]+")
_FLOAT: Final = re.compile(r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?")
_TRUE_WORDS: Final = frozenset({"y", "yes", "true", "on"})
_EXPONENT_THRESHOLD: Final = 10**21
"""The magnitude from which Go writes a whole number with an exponent and no longer reads it as an integer."""


class KubectlLoader(yaml.CSafeLoader):
    """A safe YAML loader that interprets unquoted values as kubectl does, producing JSON types."""

    @override
    def construct_mapping(self, node: yaml.MappingNode, deep: bool = False) -> dict[Hashable, Any]:
        """Return a YAML mapping as a dictionary with string keys.

        Raise ConstructorError if a key appears twice, is null or is not a scalar.
        """
        key_names = set()
        for key, _ in node.value:
            if key.tag == _TAG + "merge":
                continue
            if not isinstance(key, yaml.ScalarNode) or key.tag == _TAG + "null":
                raise _error("a key must be a string", key)
            name = _key_to_string(self.construct_object(key))
            if name in key_names:
                raise _error(f"key {name!r} appears twice", key)
            key_names.add(name)
        return {
            _key_to_string(key): value
            for key, value in super().construct_mapping(node, deep).items()
        }


def whole_if_possible(number: float) -> int | float:
    """Convert a whole number such as 3.0 to an int, as kubectl does when it converts YAML to JSON.

    A number with a fractional part stays a float, and so does a very large number.
    """
    # From _EXPONENT_THRESHOLD upwards, Go writes a number with an exponent instead of as an integer.
    return int(number) if number.is_integer() and abs(number) < _EXPONENT_THRESHOLD else number


def _error(problem: str, node: yaml.Node) -> yaml.constructor.ConstructorError:
    return yaml.constructor.ConstructorError(problem=problem, problem_mark=node.start_mark)


def _key_to_string(key: object) -> str:
    """Return a YAML mapping key as a string, writing booleans as ``true`` and ``false``."""
    return str(key).lower() if isinstance(key, bool) else str(key)


def _construct_bool(_: KubectlLoader, node: yaml.ScalarNode) -> bool:
    return node.value.lower() in _TRUE_WORDS


def _construct_number(_: KubectlLoader, node: yaml.ScalarNode) -> int | float | str:
    """Convert a YAML scalar to a number if kubectl treats it as a number, or else return its text."""
    text: str = node.value
    digits = text.replace("_", "")
    try:
        return int(digits, 8 if _OCTAL.fullmatch(digits) else 0)
    except ValueError:
        number = float(digits) if _FLOAT.fullmatch(digits) else math.inf
        return text if math.isinf(number) else whole_if_possible(number)


KubectlLoader.yaml_implicit_resolvers = {}
KubectlLoader.add_implicit_resolver(
    _TAG + "null", re.compile("(?:~|null|Null|NULL|)$"), ["~", "n", "N", ""]
)
KubectlLoader.add_implicit_resolver(_TAG + "merge", re.compile("<<$"), ["<"])
KubectlLoader.add_implicit_resolver(
    _TAG + "bool",
    re.compile(
        "(?:y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON|n|N|no|No|NO|false|False|FALSE|off|Off|OFF)$"
    ),
    list("yYnNtTfFoO"),
)
KubectlLoader.add_implicit_resolver(
    _NUMBER_TAG, re.compile(r"[-+]?\.?[0-9][-+.0-9A-Za-z_]*$"), list("-+.0123456789")
)
KubectlLoader.add_constructor(_TAG + "bool", _construct_bool)
KubectlLoader.add_constructor(_NUMBER_TAG, _construct_number)
