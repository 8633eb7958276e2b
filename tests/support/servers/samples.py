"""Reads the samples that a scrape of the metrics returns."""

from typing import Any

from prometheus_client.parser import text_string_to_metric_families

from hooks.telemetry import definitions
from hooks.telemetry.metrics import Metrics


def shown(metrics: Metrics) -> list[Any]:
    return list(text_string_to_metric_families(metrics.exposition().decode()))


def samples(metrics: Metrics, name: str) -> dict[tuple[str, ...], float]:
    """The series of one metric: values of labels in their order, a bucket's bound last, to value."""
    metric = next(
        metric for metric in definitions.HOOK_SERVER_METRICS if name.startswith(metric.name)
    )
    labels = (*metric.labels, "le") if name.endswith("_bucket") else metric.labels
    return {
        tuple(sample.labels[label] for label in labels): sample.value
        for family in shown(metrics)
        for sample in family.samples
        if sample.name == name
    }
