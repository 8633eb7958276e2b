"""Parsing of the response to an instant query of Prometheus's HTTP API."""

import json
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any, Final, Literal, NotRequired, TypedDict

from hooks.protocol.errors import ShapeError
from hooks.protocol.validation import from_bytes, from_object
from hooks.rotation.model.holds import QueryResult

_ADVICE_ON_STATUS: Final[Mapping[int, str]] = {
    HTTPStatus.UNAUTHORIZED: ". Check the credentials",
    HTTPStatus.FORBIDDEN: ". Check the credentials",
    HTTPStatus.NOT_FOUND: ". Check the path of the address, which must not end in /api/v1",
}


class Series(TypedDict):
    """A series of an instant vector or of a range vector."""

    metric: dict[str, str]


class QueryData(TypedDict):
    """The result of a query. The shape of ``result`` depends on its type."""

    resultType: Literal["vector", "matrix", "scalar", "string"]
    result: list[Any]


class QueryResponse(TypedDict):
    """The body of a response to ``/api/v1/query``."""

    status: Literal["success", "error"]
    data: NotRequired[QueryData | None]
    error: NotRequired[str]
    warnings: NotRequired[list[str] | None]
    isPartial: NotRequired[bool | None]


def parse_query_response(status: int, body: bytes) -> QueryResult:
    """Return the query's result. Only a complete answer without any series has neither series nor error."""
    try:
        response = from_bytes(QueryResponse, body)
        if response["status"] == "error":
            return QueryResult(error=f"Prometheus reports: {response.get('error', 'an error')}")
        if status == HTTPStatus.OK and (data := response.get("data")):
            warnings = response.get("warnings") or []
            # A VictoriaMetrics cluster sets this member instead of a warning.
            if response.get("isPartial"):
                warnings = [*warnings, "isPartial is true, so a storage node has not answered"]
            return _result_of(data, warnings)
    except ShapeError:
        pass
    # The body is not quoted, because the error page of a proxy can repeat the address and the credentials.
    advice = _ADVICE_ON_STATUS.get(status, "")
    return QueryResult(
        error=f"the response (HTTP status {status}) is not a query result{advice}",
        is_unanswered=True,
    )


def _result_of(data: QueryData, warnings: list[str]) -> QueryResult:
    if data["resultType"] in {"scalar", "string"}:
        return QueryResult(
            error=f"the query returns a {data['resultType']}. Write a query that returns a series only"
            " during an incident, such as up == 0"
        )
    found = from_object(list[Series], data["result"])
    if found:
        # Prometheus returns the series in any order.
        return QueryResult(series=min(_format_series(each["metric"]) for each in found))
    # A warning about a store that did not answer means that the series of an incident may be missing.
    # The other warnings only comment on the query.
    for warning in warnings:
        if not warning.startswith("PromQL "):
            return QueryResult(error=f"the result may be incomplete. Prometheus reports: {warning}")
    return QueryResult()


def _format_series(labels: Mapping[str, str]) -> str:
    """Return the series as PromQL writes it, such as ``up{job="api"}``."""
    pairs = (
        f"{key}={json.dumps(value, ensure_ascii=False)}"
        for key, value in sorted(labels.items())
        if key != "__name__"
    )
    return f"{labels.get('__name__', '')}{{{', '.join(pairs)}}}"
