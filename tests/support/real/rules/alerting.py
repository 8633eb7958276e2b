"""Provides sample NodePool states, and a helper that checks which alerts fire and what they say."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from hooks.rotation.model.decision import Decision, PoolGauges, Step
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import DRAIN, SUCCESS, SURGE_WAIT
from tests.support.real.rules.promtool import POOL, Replica, Story, judge
from tests.support.repository.monitoring_files import ALERTS

HOUR = 60
DAY = 24 * HOUR
NOW = datetime(2026, 11, 29, 20, tzinfo=UTC)
AT_REST = PoolGauges(
    age_threshold=timedelta(days=5),
    chances=2,
    capacity=7,
    expected_rotation_time=timedelta(minutes=25),
    max_rotation_time=timedelta(minutes=77),
    period=timedelta(days=1),
    next_window=NOW,
    slack=timedelta(days=9),
)
DUE = replace(AT_REST, candidates=2)
IN_WINDOW = replace(DUE, window_active=True)


@dataclass
class Fired:
    """An alert that a test expects to fire. The runbook link is derived from the name."""

    alert: str
    summary: str
    description: str
    labels: Mapping[str, str] = field(default_factory=lambda: {"nodepool": POOL})


def judged(folder: Path, story: Story, expected: dict[int, list[Fired]]) -> None:
    """Assert that exactly the expected alerts fire at each of the given minutes."""
    tests = []
    for minute, alerts in expected.items():
        tests += [
            {
                "eval_time": f"{minute}m",
                "alertname": name,
                "exp_alerts": [alert(one) for one in alerts if one.alert == name],
            }
            for name in ALERTS
        ]
    judge(folder, story, alert_rule_test=tests)


def alert(fired: Fired) -> dict[str, Any]:
    return {
        "exp_labels": {**ALERTS[fired.alert]["labels"], **fired.labels},
        "exp_annotations": {
            "summary": fired.summary,
            "description": fired.description,
            "runbook_url": f"docs/runbook.md#{fired.alert.lower()}",
        },
    }


def ended(outcome: str, name: str = "e") -> Decision:
    spans = ((SURGE_WAIT, timedelta(minutes=3)), (DRAIN, timedelta(minutes=8)))
    told = EmitEvent(name, "Reason", outcome, warning=False, kind="NodePool", regarding=POOL,
                    regarding_uid="uid", note="", at=NOW,
                    durations=spans if outcome == SUCCESS else ())  # fmt: skip
    return Decision(Step.COMPLETED, Reason.ROTATION_COMPLETED, events=(told,))


def begun(figures: PoolGauges = AT_REST, minutes: int = 30) -> tuple[Story, Replica, Replica]:
    """Return a history in which two replicas have synced the NodePool for ``minutes``, and the replicas."""
    story = Story()
    first, second = story.replica("hooks-1"), story.replica("hooks-2")
    shown(story, figures)
    story.minutes(minutes)
    return story, first, second


def shown(story: Story, figures: PoolGauges, reason: Reason = Reason.NO_CANDIDATE) -> None:
    for replica in story.replicas:
        replica.pass_over(figures, reason)
