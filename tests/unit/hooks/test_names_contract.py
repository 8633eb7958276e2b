"""The code, the docs, the alert rules and the dashboard use the same names."""

import ast
import re
from datetime import timedelta
from typing import Any

import pytest
from prometheus_client.parser import text_string_to_metric_families

from hooks import names
from hooks.drain.reasons import Outcome
from hooks.rotation.model.decision import Decision, PoolGauges, Step
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.events import DRAIN, EXPIRED, FAILURE, SUCCESS, SURGE_WAIT
from hooks.telemetry import definitions
from hooks.telemetry.certificate import CertificateExpiryMetric
from hooks.telemetry.drain_metrics import EvictionMetrics, RolloutMetrics
from hooks.telemetry.drainlog import EVICTION_LOG_EVENTS, OUTCOME_LOG_EVENTS
from hooks.telemetry.metrics import Metrics
from hooks.telemetry.notifications import NotificationMetrics
from tests.support.checkout import ROOT
from tests.support.repository.event_kinds import EVENT_KINDS
from tests.support.repository.monitoring_files import (
    ALERTS,
    OBSERVABILITY,
    PANELS,
    RECORDS,
    RULES,
    RUNBOOK,
    Query,
    queries_of_rules,
    queries_of_the_dashboard,
    series_of,
)
from tests.support.repository.promql import grouped_by, selectors
from tests.support.servers.halts import HALT, PRESENT, RETURN, TROUBLE

KNOWN = (*definitions.HOOK_SERVER_METRICS, *definitions.EVICTION_SERVER_METRICS)
SERIES = {name: labels for metric in KNOWN for name, labels in series_of(metric).items()}
INCIDENT = "nodepool:noderotation_incident:page"
RECORDED = {
    "nodepool_outcome:noderotation_completed:increase1h": ("nodepool", "outcome"),
    "nodepool:noderotation_returns:increase1h": ("nodepool",),
    "nodepool:noderotation_nothing_to_do:timestamp": ("nodepool",),
    "nodepool:noderotation_getting_on:timestamp": ("nodepool",),
    "nodepool:noderotation_running:last": ("nodepool",),
    INCIDENT: ("node", "nodepool", "returned_at", "workload", "workload_namespace"),
}
VALUES = {
    "result": {"sent", "failed"},
    "outcome": {SUCCESS, FAILURE, EXPIRED, *Outcome},
    "last": {"true", "false"},
    "incident": {"true", "false"},
    "phase": {SURGE_WAIT, DRAIN},
    "reason": {*Reason},
    "hook": {names.SYNC_NODEPOOL},
    "status": {"200"},
    "nodepool": {".*", "api"},
    # tests/support/repository/monitoring_files.py puts this value into each query of an alert's description.
    "node": {"api", "none", ""},
    "returned_at": {"api"},
}
"""The values that a query may match for each label."""
REASONS_PAGE = (ROOT / "docs" / "reference/reasons.md").read_text()
QUERIES = [*queries_of_rules(), *queries_of_the_dashboard()]


def rows(heading: str) -> list[list[str]]:
    """Return the table rows in one section of docs/reference/observability.md, as cells without backticks."""
    text = OBSERVABILITY.replace("`", "").split(f"\n## {heading}\n")[1].split("\n## ")[0]
    lines = [line for line in text.splitlines() if line.startswith("| ")]
    return [[cell.strip() for cell in line[1:-1].split("|")] for line in lines]


def exported(metrics: Metrics) -> set[str]:
    text = metrics.exposition().decode()
    return {
        sample.name for family in text_string_to_metric_families(text) for sample in family.samples
    }


def test_the_hook_server_that_has_seen_one_of_everything_exports_what_names_says() -> None:
    metrics = Metrics()
    metrics.register(RolloutMetrics())
    metrics.register(NotificationMetrics())
    figures = PoolGauges(
        period=timedelta(days=1),
        halt=HALT,
        present=PRESENT,
        returns=(RETURN,),
        troubles=(TROUBLE,),
        pre_pull=True,
    )
    metrics.set_pool_gauges("api", figures, Reason.HALTED)
    metrics.count("api", Decision(Step.COMPLETED, Reason.ROTATION_COMPLETED), frozenset())
    metrics.observe_hook_call(names.SYNC_NODEPOOL, 200, 0.01, 10)
    metrics.count_api_call("get", "nodes", "ok")
    assert exported(metrics) == {
        name for one in definitions.HOOK_SERVER_METRICS for name in series_of(one)
    }


def test_the_eviction_server_exports_what_names_says_beside_its_hooks_and_calls() -> None:
    metrics = Metrics()
    metrics.register(EvictionMetrics())
    metrics.register(CertificateExpiryMetric(lambda: 0.0))
    metrics.observe_hook_call(names.ADMISSION_EVICTION, 200, 0.01, 10)
    metrics.count_api_call("get", "pods", "ok")
    beside = (definitions.HOOK_DURATION, definitions.HOOK_BYTES, definitions.API_CALLS)
    wanted = (*definitions.EVICTION_SERVER_METRICS, *beside)
    assert exported(metrics) == {name for one in wanted for name in series_of(one)}


def test_the_docs_tell_every_metric_as_it_is() -> None:
    told = [row for row in rows("Metrics") if row[0] != "Metric"]
    assert told == [[one.name, one.kind, ", ".join(one.labels), one.help_text] for one in KNOWN]


def log_lines() -> dict[str, set[str]]:
    """Return the event name and the levels of each log line that a NodePool sync can write."""
    found: dict[str, set[str]] = {}
    for path in (ROOT / "hooks").rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text())):
            if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "LogLine":
                event = ast.literal_eval(node.args[0])
                found.setdefault(event, set()).update(levels(node))
    return found


def levels(call: ast.Call) -> set[str]:
    for keyword in call.keywords:
        if keyword.arg == "warning":
            return {"warning"} if isinstance(keyword.value, ast.Constant) else {"info", "warning"}
    return {"info"}


@pytest.mark.long
def test_the_docs_tell_every_log_line_and_its_level() -> None:
    told = {row[0]: set(re.findall("info|warning", row[1])) for row in rows("Log lines")[1:]}
    assert told == log_lines()


def test_the_docs_tell_every_log_line_of_a_graceful_drain() -> None:
    told = [row[0] for row in rows("Log lines of the graceful drain")[1:]]
    source = (ROOT / "hooks" / "telemetry" / "drainlog.py").read_text()
    assert told
    assert all(f'"{event}"' in source for event in told)
    assert {*EVICTION_LOG_EVENTS.values(), *OUTCOME_LOG_EVENTS.values(), "tracking cleared"} <= {
        *told
    }


def test_what_is_recorded_has_the_labels_that_it_keeps() -> None:
    assert {name: tuple(sorted(grouped_by(one["expr"]))) for name, one in RECORDS.items()} == (
        RECORDED
    )


@pytest.mark.parametrize("query", QUERIES, ids=lambda query: query.where)
def test_a_query_names_only_what_is_exported_and_its_labels(query: Query) -> None:
    selected = selectors(query.text)
    known = SERIES | RECORDED
    assert selected
    assert {one.metric for one in selected} <= known.keys()
    for one in selected:
        for label, value in one.matchers:
            assert label in known[one.metric], (one.metric, label)
            assert set(value.split("|")) <= VALUES[label], (one.metric, label, value)
    # The incident's rule chooses between series that have different labels. Each line has one of them.
    for part in query.text.splitlines() if query.where == INCIDENT else [query.text]:
        for one in selectors(part):
            assert grouped_by(part) - {"le"} <= set(known[one.metric])


NEAREST = ("NodeRotationDeadlineNear", definitions.POOL_GAUGES["slack"].name)
"""The only alert that aggregates a gauge with min, to get the nearest deadline of any replica."""


@pytest.mark.parametrize("query", QUERIES, ids=lambda query: query.where)
def test_gauges_are_taken_as_the_highest_of_the_replicas_and_counts_as_their_sum(
    query: Query,
) -> None:
    if query.where.startswith("variable"):
        return  # A dashboard variable only lists the values of a label.
    kinds = {name: one.kind for one in KNOWN for name in series_of(one)}
    for metric in {one.metric for one in selectors(query.text)} & kinds.keys():
        for place in re.finditer(rf"\b{metric}\b", query.text):
            outer = re.findall(r"\b(?:max|sum|min|avg|count)\b", query.text[: place.start()])
            by_kind = "max" if kinds[metric] == "gauge" else "sum"
            expected = "min" if (query.where, metric) == NEAREST else by_kind
            assert outer[-1:] == [expected], metric


@pytest.mark.parametrize("alert", ALERTS)
def test_an_alert_speaks_of_labels_that_it_has(alert: str) -> None:
    rule = ALERTS[alert]
    # The alerts aggregate the incident's series, so they keep only some of its labels.
    whole = (one for one in selectors(rule["expr"]) if one.metric != INCIDENT)
    kept = grouped_by(rule["expr"]) | {
        label for one in whole for label in RECORDED.get(one.metric, ())
    }
    spoken = set(re.findall(r"\$labels\.(\w+)", " ".join(rule["annotations"].values())))
    assert spoken <= kept
    assert spoken == (kept & {"nodepool", "node", "workload", "workload_namespace"})


def test_a_legend_of_the_dashboard_names_labels_that_its_query_keeps() -> None:
    for panel in PANELS:
        for target in panel["targets"]:
            shown = set(re.findall(r"\{\{(\w+)\}\}", target["legendFormat"]))
            assert shown <= grouped_by(target["expr"]), panel["title"]


def test_every_metric_is_shown_by_the_dashboard_or_watched_by_an_alert() -> None:
    used = {one.metric for query in QUERIES for one in selectors(query.text)}
    left = {one.name for one in KNOWN if not used & series_of(one).keys()}
    assert left == set()


def test_every_column_of_a_policy_that_counts_pools_can_be_seen_on_the_dashboard() -> None:
    whole = " ".join(query.text for query in queries_of_the_dashboard())
    assert definitions.POOL_GAUGES["in_progress"].name in whole
    assert definitions.POOL_GAUGES["next_window"].name in whole


def test_the_runbook_has_a_section_for_each_alert_and_for_nothing_else() -> None:
    sections = re.findall(r"^### (\w+)$", RUNBOOK, re.MULTILINE)
    assert sections == sorted(ALERTS, key=lambda e: ALERTS[e]["labels"]["severity"] != "critical")


def test_the_runbook_and_the_docs_look_for_events_that_there_are() -> None:
    of_others = {"SyncError", *names.DRAIN_EVENTS}
    looked = re.findall(r"involvedObject\.kind=(\w+)(?:,\S*?reason=(\w+))?", RUNBOOK + REASONS_PAGE)
    for kind, reason in looked:
        if (kind, reason) == ("DecoratorController", ""):
            continue  # Metacontroller emits Events on this object when it cannot start the controller.
        assert kind in {names.NODEPOOL_KIND, names.NODECLAIM_KIND}
        assert not reason or kind in EVENT_KINDS[reason]
    named = set(re.findall(r"reason=(\w+)", RUNBOOK + REASONS_PAGE))
    assert named <= EVENT_KINDS.keys() | of_others


def test_annotations_that_the_runbook_names_are_ours() -> None:
    held: set[Any] = {value for value in vars(names).values() if isinstance(value, str)}
    text = RUNBOOK.replace("noderotation\\.io", "noderotation.io")
    assert set(re.findall(r"noderotation\.io/([a-z-]+[a-z])", text)) <= {
        value.removeprefix(names.PREFIX) for value in held if value.startswith(names.PREFIX)
    }


def test_names_are_unique() -> None:
    assert len({one.name for one in KNOWN}) == len(KNOWN)
    assert len(RULES) == len(ALERTS) + len(RECORDS)
