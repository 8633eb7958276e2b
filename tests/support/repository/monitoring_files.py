"""Loads the alerts, the recording rules and the dashboard's queries from the monitoring overlay."""

import json
import re
from typing import Any, NamedTuple

import yaml

from hooks.telemetry import definitions
from tests.support.checkout import ROOT
from tests.support.repository.manifest_files import MANIFESTS

FOLDER = MANIFESTS / "overlays" / "monitoring"
RULE: dict[str, Any] = yaml.safe_load((FOLDER / "prometheusrule.yaml").read_text())
RULES: list[dict[str, Any]] = [rule for group in RULE["spec"]["groups"] for rule in group["rules"]]
ALERTS = {rule["alert"]: rule for rule in RULES if "alert" in rule}
RECORDS = {rule["record"]: rule for rule in RULES if "record" in rule}
DASHBOARD: dict[str, Any] = json.loads((FOLDER / "noderotation.json").read_text())
PANELS: list[dict[str, Any]] = [panel for panel in DASHBOARD["panels"] if panel["type"] != "row"]
RUNBOOK = (ROOT / "docs" / "runbook.md").read_text()
OBSERVABILITY = (ROOT / "docs" / "reference/observability.md").read_text()


class Query(NamedTuple):
    """A PromQL query, with the name of the rule or panel that contains it."""

    where: str
    text: str


def queries_of_rules() -> list[Query]:
    """Return the queries of all alerts and recording rules, including those in the alerts' annotations."""
    found = []
    for rule in RULES:
        name = rule.get("alert") or rule["record"]
        found.append(Query(name, rule["expr"]))
        for text in rule.get("annotations", {}).values():
            inner = re.findall(r'query \(printf "([^"]*)"', text)
            found += [Query(f"{name}, annotation", query.replace("%q", '"api"')) for query in inner]
    return found


def queries_of_the_dashboard() -> list[Query]:
    """Return the dashboard's queries as Grafana sends them when all NodePools are selected."""
    found = [
        Query(f"{panel['title']} {target['refId']}", resolved(target["expr"]))
        for panel in PANELS
        for target in panel["targets"]
    ]
    for variable in DASHBOARD["templating"]["list"]:
        inner = re.fullmatch(r"label_values\((\w+), \w+\)", variable.get("definition", ""))
        found += [Query(f"variable {variable['name']}", inner[1])] if inner else []
    return found


def resolved(query: str) -> str:
    """Return the query with Grafana's variables replaced by values."""
    whole = query.replace("$nodepool", ".*").replace("$__rate_interval", "5m")
    assert "$" not in whole
    return whole


def series_of(metric: definitions.Metric) -> dict[str, tuple[str, ...]]:
    """Return the name of each series that the metric exports, with the names of its labels."""
    if metric.kind != "histogram":
        return {metric.name: metric.labels}
    plain = dict.fromkeys((f"{metric.name}_sum", f"{metric.name}_count"), metric.labels)
    return plain | {f"{metric.name}_bucket": (*metric.labels, "le")}
