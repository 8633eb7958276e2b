"""Counts the calls to the API server by verb, resource and result.

This module defines the values of the ``result`` label. :mod:`hooks.cluster.verbs` makes the calls.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Final

from hooks.cluster import errors
from hooks.cluster.connection import Connection
from hooks.cluster.resources import Resource
from hooks.telemetry.metrics import Metrics

RESULTS: Final = (
    (errors.NotFound, "notFound"),
    (errors.AlreadyExists, "alreadyExists"),
    (errors.Conflict, "conflict"),
    (errors.NotServed, "notServed"),
    (errors.Refused, "refused"),
    (errors.OutOfTime, "outOfTime"),
    (errors.ClusterError, "unavailable"),
)
"""The value of the ``result`` label for each exception class. The first matching entry is used."""


def count_calls(connection: Connection, metrics: Metrics) -> Connection:
    """Return a copy of ``connection`` whose API clients count their calls in ``metrics``."""
    return replace(connection, count=partial(_count, metrics))


@contextmanager
def _count(metrics: Metrics, verb: str, resource: Resource) -> Iterator[None]:
    try:
        yield
    except errors.ClusterError as error:
        result = next(label for kind, label in RESULTS if isinstance(error, kind))
        metrics.count_api_call(verb, resource.plural, result)
        raise
    metrics.count_api_call(verb, resource.plural, "ok")
