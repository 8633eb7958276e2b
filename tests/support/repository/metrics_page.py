"""Generates the tables of the metrics and the alerts in docs/reference/observability.md."""

import re
from collections.abc import Iterable

from hooks.telemetry.definitions import EVICTION_SERVER_METRICS, HOOK_SERVER_METRICS, Metric
from tests.support.repository.flags_page import table
from tests.support.repository.monitoring_files import ALERTS

_LABELS = {"nodepool": "POOL", "workload": "A workload"}


def generate(page: str) -> str:
    """Return the page with current tables. The text around them is kept."""
    tables = {
        "Metrics of the hook server": _metrics(HOOK_SERVER_METRICS),
        "Metrics of the graceful drain": _metrics(EVICTION_SERVER_METRICS),
        "Alerts": _alerts(),
    }
    for heading, rows in tables.items():
        start = page.index("\n| ", page.index(f"# {heading}\n")) + 1
        page = page[:start] + rows + page[page.index("\n\n", start) + 1 :]
    return page


def _metrics(metrics: Iterable[Metric]) -> str:
    rows = (
        (
            f"`{each.name}`",
            each.kind,
            ", ".join(f"`{label}`" for label in each.labels),
            each.help_text,
        )
        for each in metrics
    )
    return table(("Metric", "Type", "Labels", "Description"), rows)


def _alerts() -> str:
    rows = []
    for name, rule in ALERTS.items():
        summary = rule["annotations"]["summary"]
        summary = re.sub(r"{{ \$labels\.(\w+) }}", lambda found: _LABELS[found[1]], summary)
        rows.append(
            (f"[{name}](../runbook.md#{name.lower()})", rule["labels"]["severity"], summary)
        )
    return table(("Alert", "Severity", "Summary"), rows)
