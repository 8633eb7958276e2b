"""The twin test's pager fires when promtool fires the shipped critical alerts on the same metrics."""

from collections import defaultdict
from dataclasses import replace
from pathlib import Path

import pytest

from tests.support.real.rules.promtool import evaluate, rule_groups
from tests.support.twin import catalogue, incidents
from tests.support.twin.clusters import DAY, EVERY_DAY, HOUR, MINUTE, MONDAY, Cluster
from tests.support.twin.pager import DEADLINE_NEAR, HALTED, RETURNED, Pager
from tests.support.twin.playing import TwinStage, play
from tests.support.twin.situations import NEVER, app

BAD_NIGHT = Cluster(
    [app(catalogue.single, 4 * HOUR), app(incidents.bad_image, 3 * DAY + 6 * HOUR, repair=NEVER)],
    duration=4 * DAY + 5 * HOUR,
    lifetime=4 * DAY,
    days=EVERY_DAY,
)
"""The node meets a bad image on Friday at 01:00, and expires at 04:00."""
MINUTES = 270


@pytest.mark.parametrize(
    ("strategy", "alerts"), [("Surge", [HALTED]), ("MoveFirst", [RETURNED, DEADLINE_NEAR])]
)
def test_the_pager_agrees_with_promtool_in_every_minute(
    strategy: str, alerts: list[str], tmp_path: Path
) -> None:
    scrapes: list[str] = []

    def scraped_each_minute(cluster: Cluster) -> TwinStage:
        stage = TwinStage(cluster)
        for minute in range(MINUTES):
            moment = MONDAY + 4 * DAY + minute * MINUTE
            stage.cluster.at(moment, lambda: scrapes.append(stage.replicas[0].scrape()))
        return stage

    cluster = replace(
        BAD_NIGHT,
        # A maxAge that equals the lifetime leaves no reserve, so the node waits for its last window.
        features={"strategy": strategy, "minRotationChances": 1, "maxAge": "96h"},
    )
    play(cluster, make_stage=scraped_each_minute)
    pager = Pager(lambda: None)
    values: dict[str, list[str]] = defaultdict(lambda: ["stale"] * MINUTES)
    checks = []
    for minute, scrape in enumerate(scrapes):
        for line in (line for line in scrape.splitlines() if not line.startswith("#")):
            name, _, value = line.rpartition(" ")
            values[name][minute] = value
        pager.evaluate(scrape, MONDAY + 4 * DAY + minute * MINUTE)
        firing = [{"labels": f'{{alertname="{page.alert}"}}', "value": 1} for page in pager.firing]
        query = 'count by (alertname) (ALERTS{alertstate="firing", severity="critical"})'
        checks.append({"expr": query, "eval_time": f"{minute}m", "exp_samples": firing})
    assert [page.alert for page in pager.pages] == alerts
    series = [{"series": name, "values": " ".join(each)} for name, each in values.items()]
    case = {"interval": "1m", "input_series": series, "promql_expr_test": checks}
    evaluate(tmp_path, rule_groups(), case)

    # An ordinary run has far fewer syncs and scrapes, but must get the same pages.
    sparse = [page for page in play(cluster).pages if page.alert in alerts]
    for page, exact in zip(sparse, pager.pages, strict=True):
        assert abs(page.at - exact.at) <= 10 * MINUTE
