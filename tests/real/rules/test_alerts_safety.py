"""The alerts of workload safety, and what the other alerts do while workload safety makes a pool wait."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from hooks import names
from hooks.rotation.model.decision import Decision, PoolGauges
from hooks.rotation.model.present import Action, NextStep
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.events import NOT_COUNTED
from hooks.rotation.reports.missed_windows import LAST_WINDOW
from tests.support.real.rules.alerting import (
    AT_REST,
    DAY,
    DUE,
    HOUR,
    IN_WINDOW,
    Fired,
    begun,
    ended,
    judged,
    shown,
)
from tests.support.real.rules.cases import stalled
from tests.support.servers.halts import HALT, PRESENT


def halted(deadline: str = "2026-12-02T03:00:00Z", present: str = "") -> Fired:
    return Fired(
        "NodeRotationHalted",
        "NodePool api is halted, because workloads or a new node have failed.",
        f"{present}For details, run `noderotation status api`. When the halt began, the failed workloads"
        " were Deployment shop/web, StatefulSet shop/db, the new image was ami-bad, and the last good image"
        f" was ami-good. Next node expiry: {deadline}.",
    )


DRIFT_LOOP = Fired(
    "NodeRotationDriftLoop",
    "Karpenter marks new nodes of NodePool api as Drifted right after launch.",
    "A node of NodePool api became Drifted within 10 minutes of its creation, and so did the successor"
    " of the next rotation. To avoid an endless loop, noderotation has stopped rotating drifted nodes in"
    " this NodePool for up to a week. To find the cause, read the Drifted condition of"
    " the newest NodeClaim. After you fix the cause, run `noderotation resume api`.",
)
LAST_CHANCE = Fired(
    "NodeRotationLastChance",
    "noderotation drained a node of NodePool api despite a risk to its Pods.",
    "In the last hour, noderotation drained 1 node(s) of NodePool api although a"
    " safety check had found a risk,"
    " such as a running Job or a PodDisruptionBudget that allows no eviction."
    " A node was about to expire, or past its drift deadline. Check the workloads of the Pods that the"
    " LastChance Events name: `kubectl get events -n default --field-selector reason=LastChance`.",
)
HEALTH_UNKNOWN = Fired(
    "NodeRotationHealthUnknown",
    "noderotation cannot check the health of a workload in NodePool api.",
    "A rotation in NodePool api has been waiting for at least 15 minutes, because noderotation cannot"
    " determine whether a workload is healthy. Common causes are a missing RBAC permission and a"
    " PodDisruptionBudget whose status is out of date. To see the workload and the error, run `kubectl get"
    " events -n default --field-selector reason=HealthUnknown`.",
)


def warned(reason: str) -> Decision:
    decision = ended(NOT_COUNTED)
    return replace(decision, events=(replace(decision.events[0], reason=reason),))


@pytest.mark.parametrize(
    ("figures", "after", "fired"),
    [
        (replace(AT_REST, halt=HALT, halt_urgent=True), 0, halted()),
        (replace(AT_REST, drift_loop=True), 0, DRIFT_LOOP),
        (replace(AT_REST, health_unknown=True), 15, HEALTH_UNKNOWN),
    ],
)
def test_a_state_that_one_replica_has_seen_fires_while_it_lasts(
    tmp_path: Path, figures: PoolGauges, after: int, fired: Fired
) -> None:
    story, first, _ = begun()
    first.pass_over(figures)
    story.minutes(30)
    shown(story, AT_REST)
    story.minutes(10)
    judged(tmp_path, story, {29 + after: [], 30 + after: [fired], 59: [fired], 60: []})


def test_a_page_begins_with_what_the_replica_with_the_latest_sync_has_seen(tmp_path: Path) -> None:
    story, _, second = begun(replace(AT_REST, halt=HALT, halt_urgent=True, present=PRESENT))
    step = NextStep(Action.WAIT, "Wait:", "noderotation status api --watch")
    later = replace(PRESENT, at=PRESENT.at + timedelta(minutes=30), workloads=(), step=step)
    second.pass_over(replace(AT_REST, halt=HALT, halt_urgent=True, present=later))
    story.minutes(5)
    before = "Down now: StatefulSet shop/db. Rotations are halted. Next step: Pin the image. "
    after = (
        "Down now: nothing that a rotation has affected. Rotations are halted. Next step: Wait:"
        " `noderotation status api --watch`. "
    )
    judged(tmp_path, story, {29: [halted(present=before)], 31: [halted(present=after)]})


def test_replicas_that_disagree_on_the_first_deadline_fire_one_alert(tmp_path: Path) -> None:
    story, first, second = begun()
    first.pass_over(replace(AT_REST, halt=HALT, halt_urgent=True))
    second.pass_over(replace(AT_REST, halt=replace(HALT, deadline=HALT.at), halt_urgent=True))
    story.minutes(5)
    judged(tmp_path, story, {33: [halted("2026-11-29T19:30:00Z")]})


def test_a_halt_that_lasts_for_days_fires_only_its_own_alert(tmp_path: Path) -> None:
    story, first, _ = begun(DUE)
    first.count(warned(names.VERIFICATION_HAS_FAILED))
    shown(story, replace(IN_WINDOW, halt=HALT, halt_urgent=True), Reason.HALTED)
    story.minutes(2 * DAY + HOUR)
    judged(tmp_path, story, {minute: [halted()] for minute in (35, 3 * HOUR, 2 * DAY + HOUR)})


@pytest.mark.parametrize("new_replica", [False, True])
def test_a_last_chance_drain_fires_for_an_hour(tmp_path: Path, *, new_replica: bool) -> None:
    story, first, _ = begun()
    (story.replica("hooks-3") if new_replica else first).count(warned(names.LAST_CHANCE_TAKEN))
    story.minutes(2 * HOUR)
    judged(tmp_path, story, {29: [], 32: [LAST_CHANCE], 85: [LAST_CHANCE], 95: []})


@pytest.mark.parametrize("new_replica", [False, True])
def test_only_a_missed_last_window_fires(tmp_path: Path, *, new_replica: bool) -> None:
    story, first, _ = begun()
    missed = warned(names.WINDOW_MISSED)
    first.count(missed)
    story.minutes(10)
    last = replace(missed, events=(replace(missed.events[0], outcome=LAST_WINDOW),))
    (story.replica("hooks-3") if new_replica else first).count(last)
    story.minutes(2 * HOUR)
    fired = Fired(
        "NodeRotationLastWindowMissed",
        "A node of NodePool api has missed its last maintenance window.",
        "1 node(s) of NodePool api were not rotated in their last usable maintenance window. Unless you"
        " add a window, Karpenter may expire them without a successor. To see the nodes, their"
        " expiry and the reasons, run `kubectl get events -n default --field-selector reason=WindowMissed`.",
    )
    judged(tmp_path, story, {39: [], 42: [fired], 95: [fired], 105: []})


def test_health_that_stays_unknown_in_a_window_fires_only_its_own_alert(tmp_path: Path) -> None:
    story, *_ = begun(DUE)
    shown(story, replace(IN_WINDOW, health_unknown=True), Reason.HEALTH_UNKNOWN)
    story.minutes(3 * HOUR)
    judged(tmp_path, story, {minute: [HEALTH_UNKNOWN] for minute in (45, 61, 3 * HOUR)})


def test_health_that_is_unknown_for_moments_hides_no_stalled_window(tmp_path: Path) -> None:
    story, *_ = begun(DUE)
    for _ in range(4):
        shown(story, replace(IN_WINDOW, health_unknown=True), Reason.NO_HEADROOM)
        story.minutes(2)
        shown(story, IN_WINDOW, Reason.NO_HEADROOM)
        story.minutes(8)
    judged(tmp_path, story, {59: [], 60: [stalled("NoHeadroom", "31m 0s")]})


@pytest.mark.parametrize(
    ("figures", "reason"),
    [
        (replace(IN_WINDOW, verifying=1), Reason.AWAITING_REPLACEMENT),
        (replace(IN_WINDOW, canary=True), Reason.AWAITING_CANARY),
        (IN_WINDOW, Reason.JOB_PROTECTED),
        (IN_WINDOW, Reason.POD_PROTECTED),
    ],
)
def test_a_wait_that_the_user_has_configured_fires_nothing(
    tmp_path: Path, figures: PoolGauges, reason: Reason
) -> None:
    story, *_ = begun(DUE)
    shown(story, figures, reason)
    story.minutes(3 * HOUR)
    judged(tmp_path, story, {61: [], 3 * HOUR: []})


@pytest.mark.parametrize(
    ("figures", "reason"),
    [
        (replace(IN_WINDOW, verifying=1, verifications_overdue=1), Reason.AWAITING_REPLACEMENT),
        (IN_WINDOW, Reason.DISRUPTION_NOT_ALLOWED),
        (IN_WINDOW, Reason.WORKLOAD_DEGRADED),
    ],
)
def test_an_unhealthy_workload_that_blocks_a_window_is_reported_with_the_reason(
    tmp_path: Path, figures: PoolGauges, reason: Reason
) -> None:
    story, *_ = begun(DUE)
    shown(story, replace(figures, max_rotation_time=timedelta(days=1)), reason)
    story.minutes(HOUR)
    judged(tmp_path, story, {59: [], 60: [stalled(reason.value, "31m 0s")]})
