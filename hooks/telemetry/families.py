"""Stores histogram data, and converts counters and histograms into prometheus_client metric families.

:mod:`hooks.telemetry.metrics` and :mod:`hooks.telemetry.drains` collect the values, and
:mod:`hooks.telemetry.definitions` names the metrics.

prometheus_client's own Histogram is not used, for two reasons. It cannot be dropped from a scrape
together with the other series of a deleted NodePool, and it also exports its creation time.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias

from prometheus_client.metrics_core import CounterMetricFamily, HistogramMetricFamily
from prometheus_client.metrics_core import Metric as Family

from hooks.telemetry import definitions
from hooks.telemetry.distribution import Distribution

Labels: TypeAlias = tuple[str, ...]


def counter_of(metric: definitions.Metric, values: Mapping[Labels, int]) -> Family:
    """Return a Prometheus counter family with one series for each combination of label values."""
    family = CounterMetricFamily(metric.name, metric.meaning, labels=metric.labels)
    for labels, value in sorted(values.items()):
        family.add_metric(labels, value)
    return family


def histogram_of(metric: definitions.Metric, values: dict[Labels, Distribution]) -> Family:
    """Return a Prometheus histogram family with one series for each combination of label values."""
    family = HistogramMetricFamily(metric.name, metric.meaning, labels=metric.labels)
    for labels, distribution in sorted(values.items(), key=lambda entry: entry[0]):
        family.add_metric(labels, distribution.buckets(), distribution.total)
    return family
