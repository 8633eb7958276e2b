"""Parses objects that were read from the API server, without importing the Kubernetes client."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from hooks.cluster.errors import MalformedObject
from hooks.protocol.errors import ShapeError

Value = TypeVar("Value")


def parse_api_object(
    parse: Callable[[dict[str, Any]], Value], what: str, live: dict[str, Any]
) -> Value:
    """Parse an object that was read from the API server. Raise MalformedObject if it is invalid.

    ``what`` names the object in the error message, for example "NodePool api". The parser's
    ShapeError is converted because it would blame the sender of the hook request, whereas here the
    invalid data came from the cluster.
    """
    try:
        return parse(live)
    except ShapeError as error:
        raise MalformedObject(f"{what} can't be read: {error}") from error
