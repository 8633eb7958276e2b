"""Tests the alerts on the current state of a NodePool or of the hook server."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from hooks.rotation.model.decision import PoolGauges
from hooks.rotation.model.reasons import Reason
from tests.support.real.rules.alerting import AT_REST, HOUR, Fired, begun, judged, shown

STATES = [
    (
        replace(AT_REST, in_progress=True, drain_stuck=True),
        replace(AT_REST, in_progress=True),
        0,
        Fired(
            "NodeRotationDrainStuck",
            "The drain of a node in NodePool api is stuck.",
            "Karpenter has been draining a node of NodePool api for longer than the node's"
            " terminationGracePeriod (or 1 hour if that is not set). Nodes that share a workload"
            " with its remaining Pods are not rotated until the drain ends. To"
            " see what blocks the drain, run `kubectl get events -n default --field-selector"
            " reason=DrainStuck`.",
        ),
    ),
    (
        replace(AT_REST, short_lead=3),
        AT_REST,
        15,
        Fired(
            "NodeRotationShortLead",
            "Nodes of NodePool api may expire before they can be rotated.",
            "3 node(s) of NodePool api have an expireAfter that is too short. They may"
            " get fewer maintenance windows than minRotationChances in the RotationPolicy"
            " requires. These nodes may expire before"
            " noderotation can rotate them. To see which nodes will not be rotated in time, run"
            " `noderotation plan`.",
        ),
    ),
    (
        replace(AT_REST, slack=timedelta(minutes=76)),
        replace(AT_REST, slack=timedelta(minutes=78)),
        15,
        Fired(
            "NodeRotationDeadlineNear",
            "A node of NodePool api is about to expire and is not being rotated.",
            "A node of NodePool api reaches its expireAfter in 1h 16m 0s, and no rotation is making"
            " progress. When the node expires,"
            " Karpenter deletes it without provisioning a successor first,"
            " even outside a maintenance window. Next step: run"
            " `noderotation status api`, which names the node, the obstacle and how to remove it.",
        ),
    ),
    (
        replace(AT_REST, oldest_age=timedelta(days=31, hours=1)),
        replace(AT_REST, oldest_age=timedelta(days=31)),
        15,
        Fired(
            "NodeRotationNodeTooOld",
            "A node of NodePool api is older than the maximum node age.",
            "The oldest node of NodePool api is 31d 1h 0m 0s old. The NodePool's next expiry is in"
            " 9d 0h 0m 0s. To see why the node has not been replaced, run `noderotation status api`.",
        ),
    ),
    (
        replace(AT_REST, retry_count=3),
        replace(AT_REST, retry_count=2),
        0,
        Fired(
            "NodeRotationRetries",
            "The rotation of one node in NodePool api keeps failing.",
            "noderotation has failed 3 times to rotate the same node of NodePool api. The node may expire"
            " before an attempt succeeds. To see why the attempts fail, run `kubectl get events -n default"
            " --field-selector reason=RotationFailed`.",
        ),
    ),
    (
        replace(AT_REST, conflict=True),
        AT_REST,
        15,
        Fired(
            "NodeRotationPolicyConflict",
            "NodePool api has conflicting or invalid RotationPolicies.",
            "Either several RotationPolicies select NodePool api with equally specific selectors, or the"
            " RotationPolicy that applies is invalid. No rotation starts in this NodePool until you fix"
            " the policies, and Karpenter still deletes nodes when they expire. To see what to change, run"
            " `kubectl describe rotationpolicies` and read the Ready conditions.",
        ),
    ),
]


@pytest.mark.parametrize(("bad", "good", "after", "fired"), STATES)
def test_a_state_is_told_while_it_lasts(
    tmp_path: Path, bad: PoolGauges, good: PoolGauges, after: int, fired: Fired
) -> None:
    story, first, _ = begun(good)
    # Only one of the replicas has seen it.
    first.pass_over(bad)
    story.minutes(30)
    shown(story, good)
    story.minutes(30)
    early: dict[int, list[Fired]] = {30 + after - 1: []} if after else {}
    judged(tmp_path, story, {29: [], **early, 30 + after: [fired], 59: [fired], 60: [], 89: []})


@pytest.mark.parametrize(
    "figures",
    [
        pytest.param(replace(AT_REST, slack=timedelta(0)), id="no node has a deadline"),
        pytest.param(PoolGauges(slack=timedelta(minutes=5)), id="no policy governs the pool"),
        pytest.param(
            replace(AT_REST, slack=timedelta(minutes=5), in_progress=True), id="its turn has come"
        ),
    ],
)
def test_a_near_deadline_that_needs_nobody_is_not_told(tmp_path: Path, figures: PoolGauges) -> None:
    story, *_ = begun(figures)
    story.minutes(30)
    judged(tmp_path, story, {59: []})


NO_PASS = Fired(
    "NodeRotationNoPass",
    "noderotation has not reconciled any NodePool for at least 15 minutes.",
    "noderotation's server has not reconciled any NodePool for at least 15 minutes, or"
    " Prometheus cannot scrape the server. If reconciliation has stopped, no rotation starts or makes"
    " progress. The other"
    " NodeRotation alerts are unreliable until this alert resolves. First check the server's Pods:"
    " `kubectl get pods -n node-rotation-system`.",
    labels={},
)


def test_replicas_that_are_gone_are_told(tmp_path: Path) -> None:
    story, *_ = begun()
    story.replicas.clear()
    story.minutes(HOUR)
    judged(tmp_path, story, {29: [], 45: [], 60: [NO_PASS]})


def test_calls_that_all_fail_are_told(tmp_path: Path) -> None:
    story, *_ = begun()
    story.minutes(HOUR, 503)
    judged(tmp_path, story, {29: [], 45: [], 60: [NO_PASS]})


UNATTENDED = Fired(
    "NodeRotationUnattended",
    "noderotation stopped working during a rotation in NodePool api.",
    "Down now: unknown."
    " A node of NodePool api was being rotated when noderotation's server stopped reconciling"
    " NodePools, or when Prometheus stopped scraping it. Nothing checks whether the evicted workloads"
    " recover. Next step: check whether Pods fail on the new node: `kubectl get pods -A -o wide`.",
)


@pytest.mark.parametrize("dead", ["the hook server", "Metacontroller"])
@pytest.mark.parametrize(
    ("figures", "pages"),
    [
        (replace(AT_REST, in_progress=1), True),
        (replace(AT_REST, verifying=1), True),
        (replace(AT_REST, in_progress=1, waiting_drains=1), False),
    ],
)
def test_syncs_that_stop_during_a_rotation_page(
    tmp_path: Path, dead: str, figures: PoolGauges, pages: bool
) -> None:
    story, *_ = begun(figures)
    if dead == "the hook server":
        story.replicas.clear()
        story.minutes(3 * HOUR)
    else:
        story.without_syncs(3 * HOUR)
    page = [UNATTENDED] * pages
    judged(tmp_path, story, {29: [], 34: [], 42: page, 200: [*page, NO_PASS]})


def test_syncs_that_stop_after_a_rotation_do_not_page(tmp_path: Path) -> None:
    story, *_ = begun(replace(AT_REST, in_progress=1), minutes=28)
    shown(story, AT_REST)
    story.minutes(2)
    story.replicas.clear()
    story.minutes(HOUR)
    judged(tmp_path, story, {45: [], 60: [NO_PASS]})


def test_one_replica_of_two_is_enough(tmp_path: Path) -> None:
    story, *_ = begun()
    story.replicas.pop()
    story.minutes(HOUR)
    judged(tmp_path, story, {60: [], 85: []})


def test_max_age_replaces_the_age_limit_and_the_alert_names_the_blocker_and_the_expiry(
    tmp_path: Path,
) -> None:
    young = replace(AT_REST, max_age=timedelta(days=40), oldest_age=timedelta(days=39))
    overdue = replace(young, oldest_age=timedelta(days=41), slack=timedelta(days=6))
    story, _, _ = begun(young)
    shown(story, young, Reason.COOLING_DOWN)
    story.minutes(10)
    shown(story, young, Reason.DISRUPTION_NOT_ALLOWED)
    story.minutes(10)
    shown(story, overdue, Reason.OUTSIDE_WINDOW)
    story.minutes(20)
    fired = Fired(
        "NodeRotationNodeTooOld",
        "A node of NodePool api is older than the maximum node age.",
        "The oldest node of NodePool api is 41d 0h 0m 0s old. The NodePool's next expiry is in"
        " 6d 0h 0m 0s. The NodePool last reported the reason"
        " DisruptionNotAllowed. To see why the node has not been replaced, run"
        " `noderotation status api`.",
    )
    judged(tmp_path, story, {49: [], 66: [fired]})
