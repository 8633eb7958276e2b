"""The Ready condition: Invalid before Conflict, what to change, and when its status last changed."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from hooks.rotation.model.codes import ObjectCode, fatal
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Exclusion, InvalidPolicy, Policy, Window
from hooks.rotation.model.selectors import Selector
from hooks.rotation.reports.ready_condition import (
    MAX_MESSAGE_LENGTH,
    PreviousCondition,
    ReadyCondition,
    ReadyReason,
    SelectedPools,
    compute_ready_condition,
    group_selected_pools,
)


def utc(text: str) -> datetime:
    return datetime.fromisoformat(text).replace(tzinfo=UTC)


ACCEPTED = "The policy is valid and does not conflict with another policy."
NOW = utc("2026-11-29T22:00")
BEFORE = utc("2026-11-01T08:00")
WED_SAT = (Window("Asia/Tokyo", frozenset({2, 5}), 120, 360),)
API = Selector((("workload", "api"),))
POLICY = Policy("api", API, WED_SAT)
RIVAL = replace(POLICY, name="rival")
BROKEN = InvalidPolicy(
    "api", (fatal(ObjectCode.POLICY_INVALID, "spec.suspend must be true or false"),), API
)
POOL = Pool(
    "api",
    labels={"workload": "api"},
    expire_after=timedelta(days=14),
    termination_grace_period=timedelta(hours=1),
)


def named(*names: str) -> tuple[Pool, ...]:
    return tuple(replace(POOL, name=name) for name in names)


def judged(
    policy: Policy | InvalidPolicy = POLICY,
    *others: Policy | InvalidPolicy,
    pools: tuple[Pool, ...] = (POOL,),
    shown: PreviousCondition | None = None,
    now: datetime = NOW,
) -> ReadyCondition:
    return compute_ready_condition(
        group_selected_pools(policy, (policy, *others), pools), shown, now
    )


def test_a_standing_tells_what_is_won_contested_and_taken() -> None:
    special = replace(
        RIVAL, name="special", selector=Selector((("tier", "1"), ("workload", "api")))
    )
    other = replace(RIVAL, selector=Selector((("team", "x"),)))
    pools = (
        replace(POOL, name="taken", labels={"workload": "api", "tier": "1", "team": "x"}),
        replace(POOL, name="tied", labels={"workload": "api", "team": "x"}),
        replace(POOL, name="alien", labels={"team": "x"}),
        replace(POOL, name="won-2"),
        replace(POOL, name="won-1"),
    )
    assert group_selected_pools(POLICY, (other, POLICY, special), pools) == SelectedPools(
        POLICY, (pools[4], pools[3]), ((pools[1], ("rival",)),), 1
    )


def test_a_policy_without_a_readable_selector_stands_nowhere() -> None:
    blind = replace(BROKEN, selector=None)
    assert group_selected_pools(blind, (blind,), (POOL,)) == SelectedPools(blind)


@pytest.mark.parametrize(
    ("policy", "pools", "message"),
    [
        (POLICY, (POOL,), ACCEPTED),
        (
            POLICY,
            (),
            (
                f"{ACCEPTED} No NodePool matches spec.nodePoolSelector. The selector is compared with "
                "the NodePool's own metadata.labels, not with the labels of its nodes."
            ),
        ),
        (
            replace(POLICY, suspend=True, dry_run=True),
            (POOL,),
            (
                f"{ACCEPTED} No rotation starts, because spec.suspend is true. "
                "No rotation starts, because spec.dryRun is true."
            ),
        ),
        (
            replace(POLICY, exclusions=(Exclusion(NOW, utc("2026-12-01"), "Christmas"),)),
            (POOL,),
            (
                f"{ACCEPTED} No rotation starts until 2026-12-01T00:00:00Z, because an entry of "
                "spec.exclusions is in effect (Christmas)."
            ),
        ),
        (
            replace(POLICY, exclusions=(Exclusion(BEFORE, utc("2026-12-01")),)),
            (POOL,),
            (
                f"{ACCEPTED} No rotation starts until 2026-12-01T00:00:00Z, because an entry of "
                "spec.exclusions is in effect."
            ),
        ),
        (
            replace(
                POLICY,
                exclusions=(
                    Exclusion(BEFORE, NOW),
                    Exclusion(utc("2026-12-01"), utc("2026-12-02")),
                ),
            ),
            (POOL,),
            ACCEPTED,
        ),
    ],
)
def test_an_accepted_policy_says_why_nothing_happens_all_the_same(
    policy: Policy, pools: tuple[Pool, ...], message: str
) -> None:
    accepted = judged(policy, pools=pools)
    assert accepted == ReadyCondition(ReadyReason.ACCEPTED, message, NOW)
    assert accepted.status == "True"


def test_a_policy_that_others_outrank_everywhere_says_so() -> None:
    special = replace(RIVAL, selector=Selector((("tier", "1"), ("workload", "api"))))
    pool = replace(POOL, labels={"workload": "api", "tier": "1"})
    assert judged(POLICY, special, pools=(pool,)) == ReadyCondition(
        ReadyReason.ACCEPTED,
        f"{ACCEPTED} The policy has no effect, because policies with more specific selectors apply to "
        "all of the NodePools that it selects.",
        NOW,
    )


def test_a_tie_names_the_pool_and_the_rivals() -> None:
    tied = judged(POLICY, RIVAL, replace(RIVAL, name="another"))
    assert tied == ReadyCondition(
        ReadyReason.CONFLICT,
        "NodePool api (also selected by policy another and policy rival) is not rotated, because several "
        "RotationPolicies have equally specific selectors. Add a label or an expression to "
        "spec.nodePoolSelector of the policy that should apply, or make the policies select "
        "different NodePools.",
        NOW,
    )
    assert tied.status == "False"


def test_of_many_contested_pools_five_are_named() -> None:
    tied = judged(POLICY, RIVAL, pools=named(*"gfedcba"))
    assert tied.message.startswith(
        "NodePools a (also selected by policy rival), b (also selected by policy rival),"
        " c (also selected by policy rival), "
        "d (also selected by policy rival), e (also selected by policy rival)"
        " and 2 more are not rotated, because"
    )


def test_one_contested_pool_among_others_is_a_conflict() -> None:
    other = replace(RIVAL, selector=Selector((("team", "x"),)))
    pools = (*named("won"), replace(POOL, name="tied", labels={"workload": "api", "team": "x"}))
    assert judged(POLICY, other, pools=pools).reason is ReadyReason.CONFLICT


def test_a_broken_rival_makes_a_conflict_too() -> None:
    assert judged(POLICY, replace(BROKEN, name="broken")).reason is ReadyReason.CONFLICT


def test_invalid_goes_before_conflict() -> None:
    assert judged(BROKEN, RIVAL) == ReadyCondition(
        ReadyReason.INVALID, "spec.suspend must be true or false.", NOW
    )


def test_invalid_goes_before_conflict_also_for_the_very_pool_that_is_contested() -> None:
    weekly = replace(POLICY, windows=(Window("Asia/Tokyo", frozenset({5}), 120, 360),))
    invalid, tied = judged(weekly, RIVAL), judged(RIVAL, weekly)
    assert (invalid.reason, tied.reason) == (ReadyReason.INVALID, ReadyReason.CONFLICT)
    assert invalid.message.startswith("The expireAfter of NodePool api (14d) is too short")


def test_of_many_problems_five_are_told() -> None:
    problems = tuple(fatal(ObjectCode.POLICY_INVALID, f"spec.f{n} must be given") for n in range(7))
    assert judged(replace(BROKEN, problems=problems)).message == (
        "spec.f0 must be given. spec.f1 must be given. spec.f2 must be given. "
        "spec.f3 must be given. spec.f4 must be given. Only the first 5 of 7 problems are shown."
    )


def test_a_message_stays_readable() -> None:
    endless = judged(replace(BROKEN, problems=(fatal(ObjectCode.POLICY_INVALID, "y" * 10_000),)))
    assert len(endless.message) == MAX_MESSAGE_LENGTH


@pytest.mark.parametrize(
    ("policy", "message"),
    [
        (
            replace(POLICY, windows=()),
            (
                "The maintenance windows never open. Add an entry with at least one day to "
                "maintenanceWindows."
            ),
        ),
        (
            replace(POLICY, chances=0),
            (
                "minRotationChances is 0, but each node needs at least one maintenance window. "
                "Set minRotationChances to 1 or more (2 is recommended)."
            ),
        ),
        (
            replace(POLICY, age_threshold=timedelta(0)),
            (
                "ageThreshold is 0s, but must be greater than zero. Set ageThreshold to a positive "
                "duration, or remove it."
            ),
        ),
    ],
)
@pytest.mark.parametrize("pools", [(), (POOL,)])
def test_a_policy_that_can_not_work_for_any_pool_is_invalid(
    policy: Policy, message: str, pools: tuple[Pool, ...]
) -> None:
    assert judged(policy, pools=pools) == ReadyCondition(ReadyReason.INVALID, message, NOW)


def test_a_policy_that_can_not_work_for_a_pool_of_its_own_is_invalid_and_names_it() -> None:
    pools = (replace(POOL, name="short", expire_after=timedelta(days=8)), POOL)
    invalid = judged(pools=pools)
    assert invalid.reason is ReadyReason.INVALID
    assert invalid.message == (
        "The expireAfter of NodePool short (8d) is too short for the maintenance windows. A node "
        "must live through 2 window(s) (minRotationChances), and windows open up to 4d apart. "
        "The rotation itself can take another 1h17m. Raise expireAfter above 193h17m, or add "
        "windows so that they open less than 3d23h21m30s apart, or lower minRotationChances to 1, or "
        "set ageThreshold to calendar, which uses the windows that each node has."
    )


@pytest.mark.parametrize(
    ("shown", "policy", "since"),
    [
        (None, POLICY, NOW),
        (PreviousCondition("True", BEFORE), POLICY, BEFORE),
        (PreviousCondition("False", BEFORE), POLICY, NOW),
        (PreviousCondition("Unknown", BEFORE), POLICY, NOW),
        (None, BROKEN, NOW),
        (PreviousCondition("False", BEFORE), BROKEN, BEFORE),
        (PreviousCondition("True", BEFORE), BROKEN, NOW),
        (PreviousCondition("Unknown", BEFORE), BROKEN, NOW),
    ],
)
def test_the_time_moves_with_the_status_alone(
    shown: PreviousCondition | None, policy: Policy | InvalidPolicy, since: datetime
) -> None:
    assert judged(policy, shown=shown).since == since


def test_the_time_stays_while_only_reason_and_message_change() -> None:
    shown = PreviousCondition("False", BEFORE)
    assert judged(POLICY, RIVAL, shown=shown).since == judged(BROKEN, shown=shown).since == BEFORE
