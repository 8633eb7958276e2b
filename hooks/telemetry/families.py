"""Stores histogram data, and converts values into prometheus_client metric families.

:mod:`hooks.telemetry.metrics` and :mod:`hooks.telemetry.drain_metrics` collect the values, and
:mod:`hooks.telemetry.definitions` names the metrics.

prometheus_client's own Histogram is not used, for two reasons. It cannot be dropped from a scrape
together with the other series of a deleted NodePool, and it also exports its creation time.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping
from itertools import accumulate
from typing import TypeAlias

from prometheus_client.metrics_core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    HistogramMetricFamily,
)
from prometheus_client.metrics_core import Metric as Family

from hooks.telemetry import definitions

Labels: TypeAlias = tuple[str, ...]


def gauge_of(metric: definitions.Metric, values: Mapping[Labels, float]) -> Family:
    """Return a Prometheus gauge family with one series for each combination of label values."""
    family = GaugeMetricFamily(metric.name, metric.help_text, labels=metric.labels)
    for labels, value in values.items():
        family.add_metric(labels, value)
    return family


def counter_of(metric: definitions.Metric, values: Mapping[Labels, int]) -> Family:
    """Return a Prometheus counter family with one series for each combination of label values."""
    family = CounterMetricFamily(metric.name, metric.help_text, labels=metric.labels)
    for labels, value in sorted(values.items()):
        family.add_metric(labels, value)
    return family


def histogram_of(metric: definitions.Metric, values: dict[Labels, Distribution]) -> Family:
    """Return a Prometheus histogram family with one series for each combination of label values."""
    family = HistogramMetricFamily(metric.name, metric.help_text, labels=metric.labels)
    for labels, distribution in sorted(values.items(), key=lambda entry: entry[0]):
        family.add_metric(labels, distribution.buckets(), distribution.total)
    return family


class Distribution:
    """The bucket counts and the sum of one histogram series.

    ``bounds`` are the inclusive upper bounds of the buckets, in ascending order.
    """

    def __init__(self, bounds: tuple[float, ...]) -> None:
        self._labels = [*(repr(float(bound)) for bound in bounds), "+Inf"]
        self._bounds = bounds
        self._counts = [0] * len(self._labels)
        self.total = 0.0

    def observe(self, value: float) -> None:
        """Count a value in its histogram bucket, and add the value to the sum."""
        self._counts[bisect_left(self._bounds, value)] += 1
        self.total += value

    def buckets(self) -> list[tuple[str, float]]:
        """Return each bucket's ``le`` label and cumulative count, ending with the ``+Inf`` bucket."""
        return list(zip(self._labels, map(float, accumulate(self._counts)), strict=True))
