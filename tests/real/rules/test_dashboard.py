"""The dashboard's queries on what both servers export; needs promtool."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path

from hooks.drain.reasons import Answer, Outcome
from hooks.drain.reasons import Reason as DrainReason
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.events import FAILURE, SUCCESS
from hooks.telemetry import definitions
from tests.support.real.rules.alerting import IN_WINDOW, begun, ended, shown
from tests.support.real.rules.promtool import judge
from tests.support.repository.monitoring_files import queries_of_the_dashboard
from tests.support.servers.halts import HALT, RETURN


def test_every_query_of_the_dashboard_finds_what_is_exported(tmp_path: Path) -> None:
    story, first, second = begun()
    webhook = story.webhook("eviction-1")
    figures = replace(IN_WINDOW, in_progress=True, halt=HALT, returns=(RETURN,), pre_pull=True)
    shown(story, figures, Reason.SURGE_PENDING)
    first.metrics.count_api_call("get", "nodes", "ok")
    second.metrics.count_api_call("get", "nodes", "notFound")
    webhook.evictions.count_response(Answer.DENY, DrainReason.ROLLOUT_REQUESTED)
    story.minutes(30)
    first.count(ended(SUCCESS))
    second.count(ended(FAILURE))
    second.rollouts.count_outcome(Outcome.COMPLETED, timedelta(seconds=40))
    webhook.evictions.count_response(Answer.ALLOW, DrainReason.SUCCESSOR_READY)
    story.minutes(30)
    # Nothing is frozen, and NaN is no answer.
    queries = [f"count(({query.text}) > -Inf) > bool 0" for query in queries_of_the_dashboard()
               if definitions.POOL_GAUGES["freeze_until"].name not in query.text]  # fmt: skip
    answer = [{"labels": "{}", "value": 1}]
    tests = [{"expr": query, "eval_time": "89m", "exp_samples": answer} for query in queries]
    judge(tmp_path, story, promql_expr_test=tests)
