"""What is told of a drain that is stuck or can't end, word for word, and what is read for it."""

from dataclasses import replace

import pytest

from tests.support.hook_calls.calls import Called, call
from tests.support.hook_calls.fixtures import NODEPOOL, load

DRAINING = "Drained Unknown (Draining), VolumesDetached not begun, InstanceTerminating not begun"
SINCE = "2026-11-29T19:59:10Z"
JOBS = "; ".join(f"default/job-{at:02} (karpenter.sh/do-not-disrupt)" for at in range(10))
BLOCKED = "These Pods block the drain:"
BY_WEB = f"{BLOCKED} default/web-1 (PodDisruptionBudget web allows no disruption)"
BY_ANNOTATION = f"{BLOCKED} default/web-1 (karpenter.sh/do-not-disrupt)"
NO_BUDGETS = "noderotation could not check whether a PodDisruptionBudget blocks the drain"
TOLD = {
    "stuck-behind-a-budget": (BY_WEB, DRAINING),
    "stuck-behind-two-budgets": (
        (
            f"{BLOCKED} default/web-1 (matches 2 PodDisruptionBudgets, including all and web;"
            " Kubernetes cannot evict a Pod that matches more than one)"
        ),
        DRAINING,
    ),
    "stuck-behind-do-not-disrupt": (BY_ANNOTATION, DRAINING),
    "stuck-on-a-pod-that-does-not-die": (
        "No Pod blocks the drain",
        DRAINING,
    ),
    "stuck-behind-a-crowd": (f"{BLOCKED} {JOBS}; and 3 more", DRAINING),
    "stuck-after-the-drain": (
        "The cloud provider has not yet accepted Karpenter's request to terminate the instance",
        "Drained True, VolumesDetached True, InstanceTerminating not begun",
    ),
    "stuck-behind-a-budget-that-allows": ("No Pod blocks the drain", DRAINING),
    "stuck-and-the-budgets-are-not-read": (
        f"{BY_ANNOTATION}. {NO_BUDGETS}",
        DRAINING,
    ),
    "stuck-and-budgets-are-not-served": (NO_BUDGETS, DRAINING),
    "stuck-and-the-pods-are-not-read": (
        "noderotation could not check which Pods block the drain",
        DRAINING,
    ),
    "stuck-and-the-claim-is-not-read": (
        BY_WEB,
        "unknown, because the API request for the NodeClaim failed",
    ),
    "drain-is-stuck": (
        "No Pod blocks the drain",
        "Drained not begun, VolumesDetached not begun, InstanceTerminating not begun",
    ),
}


def _pass(name: str) -> Called:
    return call(load(NODEPOOL, name))


@pytest.mark.parametrize("name", TOLD)
def test_a_stuck_drain_tells_who_blocks_it_and_how_far_it_is(name: str) -> None:
    (line,) = _pass(name).told["log"]
    blockers, progress = TOLD[name]
    assert line == {
        "event": "drain stuck",
        "log_level": "warning",
        "nodepool": "api",
        "nodeclaim": "old",
        "step": "draining",
        "reason": "DrainStuck",
        "request_id": "",
        "since": SINCE,
        "blockers": blockers,
        "progress": progress,
    }


def test_a_drain_that_stays_stuck_is_told_every_half_hour() -> None:
    stuck = load(NODEPOOL, "stuck-behind-a-budget")
    first, same, later = (
        [write["name"] for write in call(replace(stuck, now=f"2026-11-30T{at}:00Z")).told["writes"]]
        for at in ("06:00", "06:29", "06:30")
    )
    assert first == same != later


def test_nothing_is_told_of_a_drain_that_is_over_by_now() -> None:
    told = _pass("stuck-until-a-moment-ago").told
    assert (told["log"], told["writes"]) == ([], [])


def test_a_drain_that_can_not_end_tells_which_pods_stay() -> None:
    (line,) = _pass("drain-can-not-end").told["log"]
    assert (line["event"], line["reason"]) == ("drain can't end", "Draining")
    assert (line["since"], line["blockers"]) == (
        SINCE,
        "Pod default/web-1 (karpenter.sh/do-not-disrupt)",
    )


PODS, BUDGETS, CLAIM = "list pods node-old", "list poddisruptionbudgets", "get nodeclaims old"
OWNER = "get replicasets default/web"


@pytest.mark.parametrize(
    ("name", "reads"),
    [
        ("karpenter-drains", []),
        ("drain-can-end-in-time", []),
        ("drain-can-not-end", [PODS, BUDGETS]),
        ("stuck-behind-a-budget", [PODS, BUDGETS, OWNER, CLAIM]),
        ("stuck-behind-do-not-disrupt", [PODS, BUDGETS, OWNER, CLAIM]),
        ("stuck-and-the-pods-are-not-read", [PODS, CLAIM]),
    ],
)
def test_what_is_read_for_it(name: str, reads: list[str]) -> None:
    assert _pass(name).reads == reads
