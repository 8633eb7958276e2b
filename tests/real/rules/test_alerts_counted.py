"""Tests the alerts on counters and on the certificate, and that no alert fires while all is well."""

from datetime import timedelta
from pathlib import Path

import pytest
import yaml

from hooks.drain.reasons import Outcome
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.events import EXPIRED, FAILURE, FALLBACK, SUCCESS
from tests.support.real.rules.alerting import (
    AT_REST,
    DAY,
    HOUR,
    IN_WINDOW,
    Fired,
    begun,
    ended,
    judged,
    shown,
)
from tests.support.real.rules.cases import FAILED
from tests.support.real.rules.promtool import POOL, promtool, rule_groups

EXPIRY = Fired(
    "NodeRotationExpired",
    "A node of NodePool api was deleted before its successor was ready.",
    "In the last hour, 1 node(s) of NodePool api were deleted while noderotation was still preparing to"
    " replace them. The cause is Karpenter's expireAfter, an interruption of the instance, or a manual"
    " deletion. The evicted Pods may have no node to run on. First check for Pending Pods: `kubectl get"
    " pods -A --field-selector status.phase=Pending`.",
    {"nodepool": POOL, "outcome": "expired"},
)
FELL_BACK = Fired(
    "NodeRotationForcefulFallback",
    "noderotation deleted a node of NodePool api without waiting for a successor.",
    "In the last hour, noderotation deleted 1 node(s) of NodePool api without provisioning a successor"
    " first, because they were about to expire. The RotationPolicy allows this with"
    " surge.forcefulFallback. Check that the evicted Pods have found a node: `kubectl get pods -A"
    " --field-selector status.phase=Pending`.",
)
COUNTED = [(FAILURE, FAILED), (EXPIRED, EXPIRY), (FALLBACK, FELL_BACK)]


def test_the_rules_are_rules(tmp_path: Path) -> None:
    file = tmp_path / "rules.yaml"
    file.write_text(yaml.safe_dump({"groups": rule_groups()}))
    promtool("check", "rules", "--lint-fatal", str(file))


def test_nothing_fires_while_all_is_well(tmp_path: Path) -> None:
    story, first, _ = begun()
    shown(story, IN_WINDOW, Reason.SURGE_PENDING)
    story.minutes(30)
    first.count(ended(SUCCESS))
    shown(story, AT_REST)
    story.minutes(6 * HOUR)
    judged(tmp_path, story, {1: [], 29: [], 59: [], 65: [], 3 * HOUR: [], 6 * HOUR: []})


@pytest.mark.parametrize(("outcome", "fired"), COUNTED)
def test_what_one_replica_counted_is_told_for_an_hour(
    tmp_path: Path, outcome: str, fired: Fired
) -> None:
    story, first, _ = begun()
    first.count(ended(outcome))
    story.minutes(2 * HOUR)
    judged(tmp_path, story, {29: [], 32: [fired], 85: [fired], 95: []})


@pytest.mark.parametrize(("outcome", "fired"), COUNTED)
def test_what_a_new_replica_counted_before_its_first_scrape_is_told_as_well(
    tmp_path: Path, outcome: str, fired: Fired
) -> None:
    story, *_ = begun()
    new = story.replica("hooks-3")
    new.pass_over(AT_REST)
    new.count(ended(outcome))
    story.minutes(2 * HOUR)
    judged(tmp_path, story, {29: [], 31: [fired], 85: [fired], 95: []})


@pytest.mark.parametrize(("outcome", "fired"), COUNTED)
def test_what_was_counted_long_ago_is_not_told_again_after_failed_scrapes(
    tmp_path: Path, outcome: str, fired: Fired
) -> None:
    story, first, _ = begun()
    first.count(ended(outcome))
    story.minutes(2 * HOUR)
    story.outage(10)
    story.minutes(2 * HOUR)
    judged(tmp_path, story, {60: [fired]} | {minute: [] for minute in range(150, 270, 5)})


TIMED_OUT = Fired(
    "GracefulDrainTimeout",
    "The replacement Pod of a single-replica Deployment was not ready in time.",
    "Before a Deployment's only Pod is evicted, noderotation starts a rollout to replace that Pod. In the"
    " last hour, 1 of these rollouts timed out. A move of the strategy MoveFirst keeps the old Pod. In any"
    " other drain, that Pod is evicted unless a PodDisruptionBudget protects it,"
    " so the Deployment may be down. To find the Deployments, run `kubectl get events -A"
    " --field-selector reason=GracefulDrainTimeout`.",
    labels={},
)


ENDS = [(outcome, [TIMED_OUT] if outcome is Outcome.TIMEOUT else []) for outcome in Outcome]


@pytest.mark.parametrize(("outcome", "fired"), ENDS)
def test_a_rollout_that_timed_out_is_told_for_an_hour(
    tmp_path: Path, outcome: Outcome, fired: list[Fired]
) -> None:
    story, _, second = begun()
    second.rollouts.count_outcome(outcome, timedelta(minutes=10))
    story.minutes(2 * HOUR)
    judged(tmp_path, story, {29: [], 32: fired, 85: fired, 95: []})


def test_a_rollout_that_timed_out_before_a_new_replica_s_first_scrape_is_told_as_well(
    tmp_path: Path,
) -> None:
    story, *_ = begun()
    new = story.replica("hooks-3")
    new.pass_over(AT_REST)
    new.rollouts.count_outcome(Outcome.TIMEOUT, timedelta(minutes=10))
    story.minutes(2 * HOUR)
    judged(tmp_path, story, {29: [], 31: [TIMED_OUT], 85: [TIMED_OUT], 95: []})


def ending(expiry: str) -> Fired:
    return Fired(
        "GracefulDrainCertificateEnds",
        "The TLS certificate of the eviction webhook expires within 7 days, or has expired.",
        f"The TLS certificate of noderotation's eviction webhook {expiry}. With an expired certificate,"
        " the API server skips the webhook, and Pods of single-replica Deployments are evicted before"
        " their replacements are ready. Renew the certificate in Secret"
        " node-rotation-system/noderotation-eviction-tls.",
        labels={},
    )


def test_a_certificate_that_ends_is_told_a_week_before_and_until_all_show_another(
    tmp_path: Path,
) -> None:
    story, *_ = begun()
    first, second = story.webhook("webhook-1"), story.webhook("webhook-2")
    first.not_after = second.not_after = float((7 * DAY + HOUR) * 60)
    story.minutes(HOUR)
    second.not_after += 90 * DAY * 60
    story.minutes(HOUR)
    # Move the expiry closer, because simulating a whole week would take too long.
    first.not_after = float(3 * HOUR * 60)
    story.minutes(2 * HOUR)
    first.not_after = second.not_after
    story.minutes(HOUR)
    judged(
        tmp_path,
        story,
        {
            50: [],
            74: [],
            80: [ending("expires in 6d 23h 40m 0s")],
            2 * HOUR: [ending("expires in 6d 23h 0m 0s")],
            4 * HOUR: [ending("expired 1h 0m 0s ago")],
            5 * HOUR + 20: [],
        },
    )


@pytest.mark.parametrize("minute", [1, 90])
def test_a_failed_notification_fires_for_an_hour(tmp_path: Path, minute: int) -> None:
    story, first, _ = begun(minutes=minute)
    first.notifications.count(is_sent=False)
    story.minutes(70)
    fired = Fired(
        "NodeRotationNotificationFailed",
        "noderotation could not send a notification.",
        "In the last hour, the hook server could not send a notification, or found an invalid URL. It"
        ' has given up on that message. For the cause, look for "notification failed" in `kubectl logs'
        " -n node-rotation-system -l app.kubernetes.io/component=hooks --tail=-1`.",
        {},
    )
    judged(tmp_path, story, {minute + 2: [fired], minute + 65: []})
