"""Which rotation comes next, and when: what the verdict holds against it, and what it doesn't."""

import pytest

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.order import cooldown_kept, earliest_first
from tests.support.simulator.verdict import histories
from tests.support.simulator.verdict.histories import GOOD, POOL, HistoryBuilder, history_of
from tests.support.simulator.verdict.sequences import cools_for, next_one, older, waits


def second_policy(history: HistoryBuilder) -> None:
    spec = history.objects["RotationPolicy", "weekend"]["spec"]
    history.put("RotationPolicy", "mild", spec=spec | {"surge": {"cooldownAfter": "0s"}})


@pytest.mark.parametrize(
    ("span", "found"),
    [
        (
            "2m5s",
            [
                "the rotation of new began 120 s after the rotation of old ended, instead of waiting 0:02:05"
            ],
        ),
        ("2m", []),
        ("2m1s", []),
        ("0s", []),
        ("Never", []),
    ],
)
def test_the_cooldown_lies_between_two_rotations(span: str, found: list[str]) -> None:
    case = Case(history_of(*GOOD, cools_for(span), waits, next_one), POOL)
    assert cooldown_kept(case) == found


def test_a_rotation_that_replaced_nothing_needs_no_cooldown() -> None:
    steps = [step for step in GOOD if step not in {histories.deleted, histories.claim_gone}]
    assert cooldown_kept(Case(history_of(*steps, cools_for("1h"), next_one), POOL)) == []


def test_one_of_several_policies_will_do() -> None:
    case = Case(history_of(*GOOD, cools_for("1h"), second_policy, next_one), POOL)
    assert cooldown_kept(case) == []


def test_a_node_with_an_earlier_deadline_is_not_passed_over() -> None:
    case = Case(history_of(histories.beginning, older, waits, histories.anchored), POOL)
    assert earliest_first(case) == [
        (
            "older was skipped although it expires first: its deadline was Sat 13:00:00, while"
            " that of old was Sun 01:00:00"
        )
    ]


def test_one_that_became_fit_just_now_may_be_passed_over() -> None:
    case = Case(history_of(histories.beginning, waits, older, histories.anchored), POOL)
    assert earliest_first(case) == []


NOT_READY = histories.condition("Ready", true=False)
TAINTED: Object = {"taints": [{"key": "karpenter.sh/disrupted"}]}
MARK: Object = {"annotations": {"karpenter.sh/do-not-disrupt": "true"}}
STATE: Object = {"annotations": {"noderotation.io/state": "failed"}}
LEAVING: Object = {"deletionTimestamp": "2026-01-03T01:00:00Z"}


@pytest.mark.parametrize(
    ("kind", "parts"),
    [
        ("Node", {"status": NOT_READY}),
        ("Node", {"spec": TAINTED}),
        ("Node", {"metadata": MARK}),
        ("Node", {"metadata": LEAVING}),
        ("NodeClaim", {"metadata": STATE}),
        ("NodeClaim", {"metadata": LEAVING}),
        ("NodeClaim", {"status": {"nodeName": "older"} | NOT_READY}),
        ("NodeClaim", {"status": {}}),
        ("NodeClaim", {"spec": {"expireAfter": "Never"}}),
    ],
)
def test_one_that_could_not_go_is_passed_over(kind: str, parts: dict[str, Object]) -> None:
    def unfit(history: HistoryBuilder) -> None:
        history.put(kind, "older", **parts)

    case = Case(history_of(histories.beginning, older, unfit, waits, histories.anchored), POOL)
    assert earliest_first(case) == []
