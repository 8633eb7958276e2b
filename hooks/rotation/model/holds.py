"""Defines the queries of ``safety.holdWhile``, and the record of a query that holds a NodePool."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

MAX_HOLD_QUERIES: Final = 10


class HoldQuery(NamedTuple):
    """An entry of a RotationPolicy's ``safety.holdWhile``. ``query`` is PromQL."""

    name: str
    query: str


class QueryResult(NamedTuple):
    """The first series that a query returned, or why the query failed. Both are empty if it returned none."""

    series: str = ""
    error: str = ""
    is_unanswered: bool = False
    """Whether Prometheus has not answered at all, so that the error says nothing about the query."""


type RunQueries = Callable[[Sequence[HoldQuery]], Sequence[QueryResult]]
"""Returns one result for each query. It raises ReadTimeoutError if the sync has no time left for them."""


@dataclass(frozen=True, slots=True)
class Hold:
    """The NodePool's ``hold`` annotation: the query that pauses its rotations, and that query's result."""

    name: str
    since: datetime
    """Since when one query or another has held without a break."""
    at: datetime
    """When the result was recorded."""
    series: str = ""
    error: str = ""

    @property
    def cause(self) -> str:
        """A clause that fits after "because"."""
        if self.error:
            return f"the query {self.name} (safety.holdWhile) has failed: {self.error}"
        return f"the query {self.name} (safety.holdWhile) returns the series {self.series}"

    @property
    def message(self) -> str:
        """A sentence that says why the NodePool's rotations are paused."""
        return f"Rotations are on hold, because {self.cause.removesuffix('.')}."
