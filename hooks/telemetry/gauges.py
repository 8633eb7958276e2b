"""Converts the state of a NodePool into the numbers that its Prometheus gauges export.

Durations become seconds, times become Unix timestamps, and booleans become 0 or 1. The details of a
halt or of a return become label values.
"""

from datetime import datetime, timedelta
from math import inf
from typing import Final

from hooks.rotation.model.decision import PoolGauges, Trouble
from hooks.rotation.model.durations import ALWAYS, NEVER, format_timestamp
from hooks.rotation.model.moves import Return
from hooks.rotation.model.present import Present
from hooks.rotation.model.trial import Halt
from hooks.rotation.state.halt import name_image, name_workloads
from hooks.telemetry.definitions import POOL_GAUGES, Metric

MAX_LABEL_LENGTH: Final = 512
"""The length at which a label value is cut. The values come from an annotation, which can hold any text."""
_MAX_SENTENCES_LENGTH: Final = 1000
"""The same for the present state. A step can name two images, whose IDs can be long paths."""


def gauge_values_of(figures: PoolGauges) -> dict[Metric, float]:
    """Return a number for each Prometheus gauge of a NodePool, taken from the fields of ``figures``."""
    return {metric: _as_number(getattr(figures, name)) for name, metric in POOL_GAUGES.items()}


def _as_number(figure: float | timedelta | datetime | Halt | None) -> float:
    if figure is None or figure == ALWAYS:
        return 0.0
    if isinstance(figure, datetime):
        # A freeze whose time is invalid never ends.
        return inf if figure == NEVER else figure.timestamp()
    if isinstance(figure, timedelta):
        return figure.total_seconds()
    return 1.0 if isinstance(figure, Halt) else figure


def halt_labels_of(halt: Halt) -> tuple[str, ...]:
    """Return the values of the labels of ``noderotation_halt_info`` that follow ``nodepool``."""
    # Prometheus drops a label whose value is empty, so a missing value is spelled out.
    values = (
        name_workloads(halt.workloads) or "none",
        name_image(halt.trial.new),
        name_image(halt.trial.old),
        "none" if halt.deadline is None else format_timestamp(halt.deadline),
    )
    return tuple(value[:MAX_LABEL_LENGTH] for value in values)


def return_labels_of(latest: Return) -> tuple[str, ...]:
    """Return the values of the labels of ``noderotation_return_info`` that follow ``nodepool``."""
    values = (
        latest.node or "unknown",
        format_timestamp(latest.at),
        "never" if latest.expires is None else format_timestamp(latest.expires),
        latest.cause or "The cause was not recorded.",
    )
    return tuple(value[:MAX_LABEL_LENGTH] for value in values)


def trouble_labels_of(trouble: Trouble) -> tuple[str, ...]:
    """Return the values of the labels of ``noderotation_failed_workload_urgent`` that follow ``nodepool``."""
    workload = trouble.workload
    values = (
        trouble.node or "none",
        "never" if trouble.returned_at is None else format_timestamp(trouble.returned_at),
        "unknown" if workload is None else workload.namespace,
        "unknown" if workload is None else workload.title,
        trouble.urgency.value,
        "true" if trouble.in_incident else "false",
    )
    return tuple(value[:MAX_LABEL_LENGTH] for value in values)


def present_labels_of(present: Present) -> tuple[str, ...]:
    """Return the values of the labels of ``noderotation_present_timestamp`` that follow ``nodepool``."""
    values = (
        " ".join(present.describe_workloads()),
        " ".join(present.stops) or "Only the nodes of the failed workloads wait.",
        present.step.message,
    )
    return tuple(value[:_MAX_SENTENCES_LENGTH] for value in values)
