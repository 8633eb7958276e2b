"""Tests the alerts of the MoveFirst strategy, and what the other alerts do during a move and after it."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from hooks.rotation.model.decision import Decision, PoolGauges, Urgency
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.events import FAILURE
from tests.support.real.rules.alerting import (
    AT_REST,
    DUE,
    HOUR,
    IN_WINDOW,
    Fired,
    begun,
    ended,
    judged,
    shown,
)
from tests.support.real.rules.cases import FAILED
from tests.support.real.rules.promtool import POOL
from tests.support.servers.halts import PRESENT, RETURN, TROUBLE

NOT_PERMITTED = Fired(
    "NodeRotationMoveNotPermitted",
    "noderotation may not move the Pods of NodePool api.",
    "NodePool api has the strategy MoveFirst, but noderotation may not evict Pods or taint Nodes. Each"
    " node waits for its last maintenance window, and is then drained without a way back. To see what to"
    " apply, run `noderotation doctor api`.",
)
DEADLINE_NEAR = Fired(
    "NodeRotationDeadlineNear",
    "A node of NodePool api is about to expire and is not being rotated.",
    "A node of NodePool api reaches its expireAfter in 1h 0m 0s, and no rotation is making progress."
    " When the node expires, Karpenter deletes it"
    " without provisioning a successor first, even outside a maintenance window. Next step: run"
    " `noderotation status api`, which names the node, the obstacle and how to remove it.",
)
MOVING = replace(IN_WINDOW, in_progress=1)


WORKLOAD = {"nodepool": POOL, "workload_namespace": "shop", "workload": "Deployment shop/web"}
WARNING = Fired(
    "NodeRotationWorkloadFailed",
    "Deployment shop/web has failed on a new node.",
    "A Pod of Deployment shop/web did not become Ready when noderotation rotated its node in NodePool api."
    " The nodes that run this workload wait, and can miss their patches. Ask the team that owns the"
    " namespace shop to fix the cause, which `noderotation status api` shows. noderotation then tries"
    " again by itself.",
    WORKLOAD,
)


def returned(why: str, at: str = "2026-11-29T19:30:00Z") -> Fired:
    return Fired(
        "NodeRotationMoveReturned",
        "A move in NodePool api went back, and the cause cannot wait.",
        f"For details, run `noderotation status api`. {why}noderotation keeps Node {RETURN.node} of NodePool"
        f" api. The move went back at {at}. Node expiry: 2026-12-02T03:00:00Z. {RETURN.cause}",
        {"nodepool": POOL, "node": RETURN.node, "returned_at": "2026-11-29T19:30:00Z"},
    )


def kept(urgency: Urgency) -> PoolGauges:
    return replace(AT_REST, returns=(RETURN,), troubles=(TROUBLE._replace(urgency=urgency),))


def going_back() -> Decision:
    decision = ended(FAILURE)
    return replace(decision, events=(replace(decision.events[0], reason=Reason.MOVE_RETURNED),))


@pytest.mark.parametrize(
    ("urgency", "why"),
    [
        (Urgency.WORKLOAD_DOWN, "is down"),
        (Urgency.REVISION_AT_FAULT, "fails on the new image or template"),
        (Urgency.NODE_EXPIRING, "cannot move, and its node expires within three days"),
    ],
)
def test_a_return_pages_once_and_only_while_it_is_urgent(
    tmp_path: Path, urgency: Urgency, why: str
) -> None:
    story, *_ = begun()
    again = replace(kept(urgency), returns=(replace(RETURN, at=RETURN.at + timedelta(days=1)),))
    for figures in (kept(Urgency.NONE), kept(urgency), again, kept(Urgency.NONE), AT_REST):
        shown(story, figures)
        story.minutes(20)
    why = f"Deployment shop/web {why}. "
    expected = {
        49: [WARNING],
        64: [WARNING],
        65: [WARNING, returned(why)],
        71: [WARNING, returned(why, "2026-11-30T19:30:00Z")],
        90: [WARNING],
        110: [],
    }
    judged(tmp_path, story, expected)


def test_the_page_of_a_return_begins_with_what_is_down(tmp_path: Path) -> None:
    story, *_ = begun(replace(kept(Urgency.REVISION_AT_FAULT), present=PRESENT))
    page = returned("Deployment shop/web fails on the new image or template. ")
    present = "Down now: StatefulSet shop/db. Rotations are halted. Next step: Pin the image. "
    judged(tmp_path, story, {20: [WARNING, replace(page, description=present + page.description)]})


def test_a_workload_that_stays_down_after_a_drain_pages(tmp_path: Path) -> None:
    down = replace(AT_REST, troubles=(TROUBLE._replace(node="", urgency=Urgency.WORKLOAD_DOWN),))
    story, *_ = begun(replace(down, present=PRESENT))
    page = Fired(
        "NodeRotationWorkloadDown",
        "Deployment shop/web is down after a rotation.",
        "Deployment shop/web has no working Pod. That follows a rotation or a new image in NodePool api."
        " Next step: Pin the"
        " image. For details, run `noderotation status api`, or `kubectl describe pods -n shop`.",
        WORKLOAD,
    )
    judged(tmp_path, story, {14: [WARNING], 15: [WARNING, page]})


def test_a_long_hold_is_a_warning_until_a_node_expires_within_three_days(tmp_path: Path) -> None:
    held = replace(AT_REST, long_hold=True)
    story, *_ = begun(held)
    for figures in (held, AT_REST):
        shown(story, replace(figures, slack=timedelta(hours=71)))
        story.minutes(20)
    warning = Fired(
        "NodeRotationLongHold",
        "NodePool api has been on hold for a whole maintenance window or day.",
        "A query of safety.holdWhile keeps returning a series or failing, so no node of NodePool api is"
        " rotated. Nodes still expire. To see the query and its result, run `noderotation status api`.",
    )
    page = replace(DEADLINE_NEAR, description=DEADLINE_NEAR.description.replace("1h", "2d 23h"))
    judged(tmp_path, story, {29: [warning], 45: [warning, page], 69: []})


@pytest.mark.parametrize("new_replica", [False, True])
def test_a_return_fires_only_its_own_alert_and_hides_no_other_failure(
    tmp_path: Path, *, new_replica: bool
) -> None:
    story, first, second = begun(DUE)
    (story.replica("hooks-3") if new_replica else first).count(going_back())
    for reason in (Reason.RETURNING, Reason.WAITING_AFTER_RETURN, Reason.REPEATED_RETURNS):
        shown(story, replace(IN_WINDOW, returns=(RETURN,), troubles=(TROUBLE,)), reason)
        story.minutes(35)
    first.count(going_back())
    story.minutes(5)
    second.count(ended(FAILURE))
    story.minutes(5)
    quiet = {minute: [WARNING] for minute in (32, 64, 91, 99, 134, 138)}
    judged(tmp_path, story, quiet | {142: [WARNING, FAILED]})


def test_a_nodepool_that_stays_unprotected_fires_a_warning(tmp_path: Path) -> None:
    story, *_ = begun()
    shown(story, replace(AT_REST, unprotected=True))
    story.minutes(20)
    shown(story, AT_REST)
    story.minutes(2)
    not_protected = Fired(
        "NodeRotationNotProtected",
        "NodePool api is not protected.",
        "NodePool api lacks disruption budgets that its RotationPolicy relies on. Karpenter can replace"
        " Drifted nodes at any hour, or consolidate nodes during a rotation. To see why, and what to do, run"
        " `noderotation status api`.",
    )
    judged(tmp_path, story, {44: [], 45: [not_protected], 50: []})


def test_a_drift_block_that_is_handed_back_pages(tmp_path: Path) -> None:
    story, *_ = begun()
    shown(story, replace(AT_REST, handing_back=True))
    story.minutes(20)
    shown(story, AT_REST)
    story.minutes(2)
    cannot_start = Fired(
        "NodeRotationCannotStart",
        "No rotation can start in NodePool api, so its drift block is running out.",
        "No Drifted node of NodePool api could get a successor before its drift deadline. Within a week,"
        " Karpenter will replace those nodes, at any hour and without a way back. Next step: run"
        " `noderotation status api`, which names the obstacle and the end of the block.",
    )
    judged(tmp_path, story, {44: [], 45: [cannot_start], 50: []})


def test_a_permission_that_stays_missing_fires_a_warning(tmp_path: Path) -> None:
    story, *_ = begun()
    shown(story, replace(AT_REST, move_not_permitted=True), Reason.MOVE_NOT_PERMITTED)
    story.minutes(20)
    shown(story, AT_REST)
    story.minutes(2)
    judged(tmp_path, story, {44: [], 45: [NOT_PERMITTED], 50: []})


@pytest.mark.parametrize(
    ("figures", "reason"),
    [(MOVING, Reason.MOVING_PODS), (replace(MOVING, soaking_moves=1), Reason.WORKLOAD_BUSY)],
)
def test_a_long_move_or_soak_fires_nothing(
    tmp_path: Path, figures: PoolGauges, reason: Reason
) -> None:
    story, *_ = begun(DUE)
    shown(story, figures, reason)
    story.minutes(2 * HOUR)
    judged(tmp_path, story, {2 * HOUR + 25: []})


def test_a_soak_hides_no_coming_expiry_of_another_node(tmp_path: Path) -> None:
    story, *_ = begun(DUE)
    pressed = replace(MOVING, slack=timedelta(hours=1))
    shown(story, pressed, Reason.MOVING_PODS)
    story.minutes(20)
    shown(story, replace(pressed, soaking_moves=1), Reason.MOVING_PODS)
    story.minutes(20)
    judged(tmp_path, story, {49: [], 65: [DEADLINE_NEAR]})
