"""Who holds up a drain: Karpenter's and the eviction API's rules, one by one, on values."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from hooks.rotation.checks.may_move.drain_blockers import (
    TERMINATION_CONDITIONS,
    blocker_after_drain,
    describe_blocking_pods,
    describe_unevictable_pods,
    join_first,
    join_for_event,
    termination_progress,
    why_drain_cannot_finish,
)
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Budget, Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.selectors import NO_PODS, Requirement, Selector
from noderotation.forecast.model.engine.fleet import Fleet
from tests.support.rotation.health_objects import reader_of

NOW = datetime(2026, 11, 29, 20, 0, tzinfo=UTC)
MINUTE = timedelta(minutes=1)
READY = (("Ready", "True", ""),)
WEB = Pod(
    "web-1", "shop", labels={"app": "web"}, phase="Running", conditions=READY,
    started=NOW - 30 * MINUTE, controller_kind="ReplicaSet",
)  # fmt: skip
HELD = Budget("web", "shop", Selector((("app", "web"),)))
STILL_TERMINATING = "still terminating, although its grace period ended at"
BY_WEB = ("shop/web-1 (PodDisruptionBudget web allows no disruption)",)
KEPT = "karpenter.sh/do-not-disrupt"


def _expression(operator: str, *values: str) -> Selector:
    return Selector(match_expressions=(Requirement("app", operator, values),))


@pytest.mark.parametrize(
    ("budget", "held"),
    [
        (HELD, BY_WEB),
        (replace(HELD, allowed=1), ()),
        (replace(HELD, allowed=-1), BY_WEB),
        (replace(HELD, namespace="bank"), ()),
        (replace(HELD, selector=Selector((("app", "api"),))), ()),
        (replace(HELD, selector=Selector((("app", "web"), ("tier", "front")))), ()),
        (replace(HELD, selector=_expression("In", "web", "api")), BY_WEB),
        (replace(HELD, selector=_expression("NotIn", "web")), ()),
        (replace(HELD, selector=_expression("Exists")), BY_WEB),
        (replace(HELD, selector=_expression("DoesNotExist")), ()),
        (replace(HELD, selector=Selector()), BY_WEB),
        (replace(HELD, selector=NO_PODS), ()),
        # Either of these lets only such Pods pass as aren't ready.
        (replace(HELD, always_evicts_unhealthy=True), BY_WEB),
        (replace(HELD, enough_healthy=True), BY_WEB),
    ],
)
def test_a_budget(budget: Budget, held: tuple[str, ...]) -> None:
    assert describe_blocking_pods((WEB,), (budget,), NOW) == held


@pytest.mark.parametrize("conditions", [(), (("Ready", "False", ""), ("PodScheduled", "True", ""))])
def test_a_budget_over_a_pod_that_is_not_ready(
    conditions: tuple[tuple[str, str, str], ...],
) -> None:
    pod = replace(WEB, conditions=conditions)
    assert describe_blocking_pods((pod,), (HELD,), NOW) == BY_WEB
    assert describe_blocking_pods((pod,), (replace(HELD, enough_healthy=True),), NOW) == ()
    assert describe_blocking_pods((pod,), (replace(HELD, always_evicts_unhealthy=True),), NOW) == ()


def test_no_budget_is_asked_about_a_pod_that_has_not_begun() -> None:
    pod = replace(WEB, phase="Pending", conditions=())
    assert describe_blocking_pods((pod,), (HELD, replace(HELD, name="all")), NOW) == ()


def test_a_pod_with_several_budgets_can_not_be_evicted_whatever_they_allow() -> None:
    free = [replace(HELD, name=name, allowed=5) for name in ("d", "c", "b", "a")]
    assert describe_blocking_pods((WEB,), free[2:], NOW) == (
        (
            "shop/web-1 (matches 2 PodDisruptionBudgets, including a and b; Kubernetes cannot"
            " evict a Pod that matches more than one)"
        ),
    )
    assert describe_blocking_pods((WEB,), free, NOW) == (
        (
            "shop/web-1 (matches 4 PodDisruptionBudgets, including a and b and c; Kubernetes"
            " cannot evict a Pod that matches more than one)"
        ),
    )
    elsewhere = replace(HELD, namespace="bank")
    assert describe_blocking_pods((WEB,), (replace(HELD, allowed=1), elsewhere), NOW) == ()


@pytest.mark.parametrize(
    ("text", "started", "hold"),
    [
        (None, WEB.started, ""),
        ("true", WEB.started, KEPT),
        ("true", None, KEPT),
        # Karpenter takes anything else for a duration, and what it can't read for nothing.
        ("false", WEB.started, ""),
        ("True", WEB.started, ""),
        ("", WEB.started, ""),
        ("1d", WEB.started, ""),
        ("0", WEB.started, ""),
        ("-1h", WEB.started, ""),
        ("31m", WEB.started, f"{KEPT} until 2026-11-29T20:01:00Z"),
        ("30m1s", WEB.started, f"{KEPT} until 2026-11-29T20:00:01Z"),
        ("30m", WEB.started, ""),
        ("29m", WEB.started, ""),
        ("87600h", WEB.started, f"{KEPT} until 2036-11-26T19:30:00Z"),
        # Without a readable start Karpenter leaves the Pod alone.
        ("5m", NEVER, f"{KEPT} for 5m from the Pod's start"),
    ],
)
def test_do_not_disrupt(text: str | None, started: datetime, hold: str) -> None:
    pod = replace(WEB, do_not_disrupt=text, started=started)
    assert describe_blocking_pods((pod,), (), NOW) == ((f"shop/web-1 ({hold})",) if hold else ())


def test_all_that_holds_a_pod_is_told() -> None:
    pod = replace(WEB, do_not_disrupt="true")
    assert describe_blocking_pods((pod,), (HELD,), NOW) == (
        f"shop/web-1 ({KEPT}, PodDisruptionBudget web allows no disruption)",
    )


@pytest.mark.parametrize(
    ("ends_by", "held"),
    [
        (NOW - MINUTE, (f"shop/web-1 ({STILL_TERMINATING} 2026-11-29T19:59:00Z)",)),
        (NOW - MINUTE - timedelta(seconds=1), ()),
        (NOW, ()),
        (NOW + MINUTE, ()),
        (NEVER, ()),
    ],
)
def test_a_terminating_pod_is_held_by_nothing_but_itself(
    ends_by: datetime, held: tuple[str, ...]
) -> None:
    pod = replace(WEB, deleting=True, ends_by=ends_by, do_not_disrupt="true")
    assert describe_blocking_pods((pod,), (HELD,), NOW) == held


PASSED_OVER = [
    replace(WEB, mirror=True),
    replace(WEB, outlives_drain=True),
    replace(WEB, phase="Succeeded"),
    replace(WEB, phase="Failed"),
]


@pytest.mark.parametrize("pod", PASSED_OVER)
def test_a_drain_does_not_wait_for_these(pod: Pod) -> None:
    assert describe_blocking_pods((replace(pod, do_not_disrupt="true"),), (HELD,), NOW) == ()
    assert describe_unevictable_pods(reader_of(), (replace(pod, do_not_disrupt="true"),), ()) == {}


def test_karpenter_drains_daemons_too_unless_they_tolerate_its_taint() -> None:
    pod = replace(WEB, controller_kind="DaemonSet", do_not_disrupt="true")
    assert describe_blocking_pods((pod,), (), NOW) == (f"shop/web-1 ({KEPT})",)
    assert describe_blocking_pods((replace(pod, outlives_drain=True),), (), NOW) == ()


def test_the_order_is_by_namespace_and_name() -> None:
    pods = [replace(WEB, name=name, namespace=where) for name, where in (
        ("b", "shop"), ("a", "shop"), ("c", "bank"))]  # fmt: skip
    budgets = [replace(HELD, name="all", namespace=where) for where in ("shop", "bank")]
    expected = (
        "bank/c (PodDisruptionBudget all allows no disruption)",
        "shop/a (PodDisruptionBudget all allows no disruption)",
        "shop/b (PodDisruptionBudget all allows no disruption)",
    )
    assert describe_blocking_pods(pods, budgets, NOW) == expected
    assert describe_blocking_pods(pods[::-1], budgets[::-1], NOW) == expected


@pytest.mark.parametrize(
    ("pod", "never_goes"),
    [
        (replace(WEB, do_not_disrupt="true"), (f"Pod shop/web-1 ({KEPT})",)),
        (replace(WEB, do_not_disrupt="true", deleting=True), ()),
        (replace(WEB, do_not_disrupt="24h"), ()),
        (WEB, ()),
    ],
)
def test_what_never_goes(pod: Pod, never_goes: tuple[str, ...]) -> None:
    found = describe_unevictable_pods(reader_of(), (pod,), ())
    assert [*found.items()] == [(pod.key, text) for text in never_goes]


def test_what_is_listed_is_bounded() -> None:
    ten = [f"p{at}" for at in range(10)]
    assert join_first([]) == ""
    assert join_first(["a", "b"]) == "a; b"
    assert join_first(ten) == "p0; p1; p2; p3; p4; p5; p6; p7; p8; p9"
    assert join_first([*ten, "x"]) == "p0; p1; p2; p3; p4; p5; p6; p7; p8; p9; and 1 more"
    assert join_first([*ten, "x", "y", "z"]).endswith("p9; and 3 more")


@pytest.mark.parametrize(
    ("conditions", "text"),
    [
        ((), "Drained not begun, VolumesDetached not begun, InstanceTerminating not begun"),
        (
            (("Ready", "True", "Ready"), ("Drained", "Unknown", "Draining")),
            "Drained Unknown (Draining), VolumesDetached not begun, InstanceTerminating not begun",
        ),
        (
            (
                ("InstanceTerminating", "Unknown", ""),
                ("VolumesDetached", "False", "TooLate"),
                ("Drained", "True", "Drained"),
            ),
            "Drained True, VolumesDetached False (TooLate), InstanceTerminating Unknown",
        ),
    ],
)
def test_progress(conditions: tuple[tuple[str, str, str], ...], text: str) -> None:
    assert termination_progress(conditions) == text


@pytest.mark.parametrize(
    ("statuses", "says"),
    [
        (("True", "Unknown", ""), "Volumes are still attached"),
        (("True", "False", ""), "cloud provider"),
        (("True", "True", "True"), "a finalizer"),
    ],
)
def test_what_holds_a_drained_node(statuses: tuple[str, ...], says: str) -> None:
    assert says in blocker_after_drain(
        (stage, status, "") for stage, status in zip(TERMINATION_CONDITIONS, statuses, strict=True)
    )


@pytest.mark.parametrize(("length", "named"), [(10, 10), (98, 5), (600, 1)])
def test_an_event_names_fewer_pods_if_their_descriptions_are_long(length: int, named: int) -> None:
    parts = ["x" * length] * 12
    assert join_for_event(parts).split("; ") == [*parts[:named], f"and {12 - named} more"]


def test_the_user_is_never_advised_to_remove_the_protection_of_a_job() -> None:
    job = replace(WEB, name="report", controller_kind="Job", do_not_disrupt="true")
    claim = Claim("a", "a", NOW, node_name="a")
    only_job, both = (
        why_drain_cannot_finish(Fleet((), {}, {}, {}, {"a": pods}), Safety(), claim) or ""
        for pods in ((job,), (job, replace(WEB, do_not_disrupt="true")))
    )
    assert ("shop/report" in only_job, "Remove" in only_job) == (True, False)
    assert ("shop/report" in both, "shop/web-1" in both, "Remove" in both) == (False, True, True)
