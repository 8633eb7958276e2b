"""Parses objects that were read from the API server."""

from collections.abc import Callable
from typing import Any

from hooks.cluster.errors import MalformedObject
from hooks.protocol.errors import ShapeError


def parse_api_object[Value](
    parse: Callable[[dict[str, Any]], Value], what: str, live: dict[str, Any]
) -> Value:
    """Return ``parse(live)``, where ``live`` is the JSON of a Kubernetes object from the API server.

    Raise MalformedObject if ``parse`` rejects the JSON. ``what`` names the object in the error message,
    for example "NodePool default".
    """
    try:
        return parse(live)
    except ShapeError as error:
        # Callers take a ShapeError to mean a bad hook request, but this data came from the cluster.
        raise MalformedObject(
            f"{what} has a field that noderotation cannot parse: {error}"
        ) from error


def parse_optional[Value](
    parse: Callable[[dict[str, Any]], Value], what: str, live: dict[str, Any] | None
) -> Value | None:
    """Return ``parse(live)`` as :func:`parse_api_object` does, or None if the object does not exist."""
    return None if live is None else parse_api_object(parse, what, live)


def parse_named[Value](
    parse: Callable[[dict[str, Any]], Value], kind: str, live: dict[str, Any]
) -> Value:
    """Return ``parse(live)`` as :func:`parse_api_object` does, with the object's own name in any error."""
    name = (live.get("metadata") or {}).get("name", "")
    return parse_api_object(parse, f"{kind} {name}", live)
