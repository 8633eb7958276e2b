"""Holds with the real Prometheus: the guide's queries, and whole nights on the embedded cluster."""

import time
from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
import yaml

from hooks.prometheus import Prometheus
from hooks.rotation.model.holds import HoldQuery, QueryResult
from tests.support.checkout import ROOT
from tests.support.notify.nights import NIGHTLY, THURSDAY, TwoServers, night
from tests.support.real.prometheus import ALERT, CRITICAL_ALERTS, RealPrometheus, real_prometheus
from tests.support.real.rules.promtool import evaluate
from tests.support.repository.pages import section
from tests.support.twin import catalogue, incidents
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster
from tests.support.twin.measures import EXPIRED, ROTATED, measure, outages
from tests.support.twin.situations import NEVER, app, singles

GUIDE = section((ROOT / "docs/guides/on-call.md").read_text(), "Hold rotations during an incident")
EXAMPLES = yaml.safe_load(GUIDE.split("```yaml\n")[1].split("```")[0])["spec"]["safety"][
    "holdWhile"
]
QUERIES = {each["name"]: each["query"] for each in EXAMPLES}
WINDOW = THURSDAY + HOUR


@pytest.fixture(scope="module")
def running() -> Iterator[RealPrometheus]:
    with real_prometheus() as started:
        yield started


@pytest.fixture
def prometheus(running: RealPrometheus) -> RealPrometheus:
    running.samples.clear()
    running.await_series("ALERTS", present=False)
    return running


def run(prometheus: RealPrometheus, query: str) -> QueryResult:
    return Prometheus(prometheus.url).run([HoldQuery("name", query)], 60)[0]


def test_the_guides_first_query_finds_only_the_critical_alerts_of_others(
    prometheus: RealPrometheus,
) -> None:
    prometheus.set_alert("NodeRotationHalted", firing=True)
    prometheus.set_alert("DiskFills", firing=True)
    assert run(prometheus, QUERIES["critical-alerts"]) == QueryResult()
    prometheus.set_alert(firing=True)
    assert run(prometheus, QUERIES["critical-alerts"]).series.startswith(
        f'ALERTS{{alertname="{ALERT}"'
    )


def test_the_guides_first_query_ignores_an_alert_that_always_fires(tmp_path: Path) -> None:
    rule = {"alert": "Down", "expr": "up == 0", "for": "15m", "labels": {"severity": "critical"}}
    series = [
        {"series": 'up{job="scheduler"}', "values": "0x600"},
        {"series": 'up{job="shop"}', "values": "1x500 0x100"},
    ]
    checks = [
        {
            "expr": f"sum by (job) ({QUERIES['critical-alerts']})",
            "eval_time": moment,
            "exp_samples": [{"labels": f'{{job="{job}"}}', "value": 1} for job in jobs],
        }
        for moment, jobs in (("5h", ["scheduler"]), ("7h", []), ("9h", ["shop"]))
    ]
    case = {"interval": "1m", "input_series": series, "promql_expr_test": checks}
    evaluate(tmp_path, [{"name": "others", "rules": [rule]}], case)


def test_the_guides_second_query_ignores_nodes_that_start_or_leave(
    prometheus: RealPrometheus,
) -> None:
    def add_node(name: str, age: int, *, is_ready: bool) -> None:
        condition = f'kube_node_status_condition{{node="{name}",condition="Ready"'
        prometheus.samples |= {
            f'kube_node_created{{node="{name}"}}': lambda: time.time() - age,
            f'{condition},status="true"}}': lambda: int(is_ready),
            f'{condition},status="unknown"}}': lambda: int(not is_ready),
        }
        prometheus.await_series(f'kube_node_created{{node="{name}"}}')

    taint = 'kube_node_spec_taint{node="leaving",key="karpenter.sh/disrupted",effect="NoSchedule"}'
    prometheus.samples[taint] = lambda: 1
    add_node("healthy", 9000, is_ready=True)
    add_node("starting", 60, is_ready=False)
    add_node("leaving", 9000, is_ready=False)
    assert run(prometheus, QUERIES["nodes-not-ready"]) == QueryResult()
    add_node("lost", 9000, is_ready=False)
    assert 'node="lost"' in run(prometheus, QUERIES["nodes-not-ready"]).series


def test_the_guides_third_query_finds_a_job_with_many_errors(prometheus: RealPrometheus) -> None:
    start = time.monotonic()

    def add_job(name: str, share: float) -> None:
        total = f'http_requests_total{{job="{name}",code='
        prometheus.samples |= {
            f'{total}"200"}}': lambda: (time.monotonic() - start) * 1000 * (1 - share),
            f'{total}"503"}}': lambda: (time.monotonic() - start) * 1000 * share,
        }
        prometheus.await_series(f'count_over_time(http_requests_total{{job="{name}"}}[5m]) > 3')

    add_job("search", 0.01)
    assert run(prometheus, QUERIES["error-rate"]) == QueryResult()
    add_job("shop", 0.2)
    assert run(prometheus, QUERIES["error-rate"]) == QueryResult('{job="shop"}')


@pytest.mark.parametrize(
    ("query", "cause"),
    [("up{", "parse error"), (" ", "no expression found"), ("1 > bool 2", "returns a scalar")],
)
def test_an_invalid_query_is_an_error(prometheus: RealPrometheus, query: str, cause: str) -> None:
    assert cause in run(prometheus, query).error


def cluster_of(*arrivals: Arrival, until: timedelta, query: str = CRITICAL_ALERTS) -> Cluster:
    spec = {"strategy": "MoveFirst", "safety": {"holdWhile": [{"name": "alerts", "query": query}]}}
    return replace(NIGHTLY, arrivals=arrivals, duration=until, features=spec)


def test_a_hold_lets_a_node_expire_and_the_team_hears_why(
    prometheus: RealPrometheus, tmp_path: Path
) -> None:
    prometheus.set_alert(firing=True)
    cluster = cluster_of(*singles(1), until=5 * DAY)
    played, titles, bodies = night(cluster, tmp_path, NODEROTATION_PROMETHEUS_URL=prometheus.url)
    assert (measure(played)[ROTATED], measure(played)[EXPIRED]) == (0, 1)
    assert ["last window" in title for title in titles] == [True, False, False]
    assert all("the query alerts" in body and ALERT in body for body in bodies)
    (record,) = (
        e for e in played.before("RotationRecord", cluster.end) if e["spec"]["outcome"] == "Expired"
    )
    assert record["spec"]["blockedBy"]["reason"] == "OnHold"
    assert ALERT in record["spec"]["blockedBy"]["message"]
    (inventory,) = played.before("NodeInventory", cluster.end)
    assert [ALERT in each["message"] for each in inventory["spec"]["incidents"]] == [True]


def test_a_pod_whose_failure_causes_the_alert_is_still_sent_back(
    prometheus: RealPrometheus, tmp_path: Path
) -> None:
    def fire(stage: TwoServers) -> None:
        assert any("moving" in str(each["metadata"]) for each in stage.api.find("NodeClaim"))
        prometheus.set_alert(firing=True)

    database = app(catalogue.single, kind="StatefulSet")
    image = app(incidents.bad_image, 2 * DAY + 6 * HOUR, repair=NEVER)
    cluster = cluster_of(database, image, until=THURSDAY + 6 * HOUR)
    actions = {WINDOW + 8 * MINUTE: fire}
    played, titles, _ = night(
        cluster, tmp_path, actions, NODEROTATION_PROMETHEUS_URL=prometheus.url
    )
    ((_, (start, end)),) = outages(played)
    assert start < MONDAY + WINDOW + 8 * MINUTE < end < start + 20 * MINUTE
    assert "went back" in titles[0]
    assert played.messages("OnHold")


@pytest.mark.parametrize("is_configured", [True, False])
def test_a_query_that_fails_holds_with_one_warning(
    prometheus: RealPrometheus, tmp_path: Path, is_configured: bool
) -> None:
    cluster = cluster_of(*singles(2), until=THURSDAY + 4 * HOUR, query="up{")
    url = prometheus.url if is_configured else ""
    played, _, _ = night(cluster, tmp_path, NODEROTATION_PROMETHEUS_URL=url)
    events = [life[0].obj for life in played.lives("Event")]
    (warning,) = (each for each in events if "holdWhile" in each["message"])
    assert (warning["type"], warning["reason"]) == ("Warning", "HoldQueryFailed")
    assert ("parse error" if is_configured else "NODEROTATION_PROMETHEUS_URL") in warning["message"]
    assert played.moves == []
