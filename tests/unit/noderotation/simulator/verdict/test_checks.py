"""What the verdict says about histories written by hand: each promise broken, by name."""

import pytest

from noderotation.simulator.verdict.case import CORDON, DO_NOT_DISRUPT, Case, OperatorMark
from noderotation.simulator.verdict.checks import (
    ALWAYS,
    AT_THE_END,
    IN_THEIR_TIME,
    SUPPOSED,
    Violation,
    complaints,
    judge,
)
from noderotation.simulator.verdict.operators import forbidden_stay, operators_marks_kept
from noderotation.simulator.verdict.readability import readable
from tests.support.simulator.verdict import histories
from tests.support.simulator.verdict.breaches import (
    also_cooling,
    another_anchor,
    another_claim_goes,
    both_pods_gone,
    candidate_bare,
    claim_state_stays,
    host_bare,
    host_claim_leaves,
    host_cordoned,
    host_not_ready,
    hurried,
    long_gone_night,
    long_wait,
    older_one,
    operator_forbids,
    placeholder_on_the_candidate,
    placeholder_terminates,
    policy_of_others,
    second_new_claim,
    uncordoned,
)
from tests.support.simulator.verdict.histories import (
    GOOD,
    POOL,
    HistoryBuilder,
    Step,
    also,
    history_of,
    moved,
    without,
)


def by(*checks: str) -> tuple[str, ...]:
    """The checks that are expected to complain, by the beginnings of their names."""
    return checks


UNPLACED = without(
    histories.placeholder_created, histories.placeholder_running, histories.placeholder_gone
)
OVERDRAINED = tuple(both_pods_gone if step is histories.drained else step for step in GOOD)
UNANCHORED = also(another_claim_goes, before=histories.anchored)
SUCCESSOR, CORDON_FIRST, ONE = "successor_first", "cordoned_first", "one_at_a_time"
NEW, STAYS, REPLACED = "one_new_node_each", "placeholder_leaves", "all_replaced"
MARKS, LEFT, BUDGET = "marks_go_with_the_anchor", "nothing_left", "budgets_kept"
DEADLINE, WINDOW, UNREADABLE = "before_the_deadline", "inside_the_windows", "readable"
PROTECTED, FORBIDDEN, SOON = "protected_meanwhile", "forbidden_stay", "cooldown_kept"
ORDER = "earliest_first"
LEAVES = by(SUCCESSOR, CORDON_FIRST, ONE, DEADLINE)
CASES: tuple[tuple[str, tuple[Step, ...], tuple[str, ...]], ...] = (
    ("good", GOOD, by()),
    ("no placeholder", UNPLACED, by(SUCCESSOR)),
    ("placeholder pending", without(histories.placeholder_running), by(SUCCESSOR)),
    ("dropped early", moved(histories.placeholder_gone, before=histories.deleted), by(SUCCESSOR)),
    ("terminating", also(placeholder_terminates, before=histories.deleted), by(SUCCESSOR)),
    (
        "on the candidate",
        also(placeholder_on_the_candidate, before=histories.deleted),
        by(SUCCESSOR),
    ),
    ("host not ready", also(host_not_ready, before=histories.deleted), by(SUCCESSOR)),
    ("host leaving", also(host_claim_leaves, before=histories.delete_decided), LEAVES),
    ("cordon late", moved(histories.cordoned, before=histories.host_there), by(CORDON_FIRST)),
    ("no cordon", without(histories.cordoned), by(CORDON_FIRST, PROTECTED)),
    ("cordon undone", also(uncordoned, before=histories.deleted), by(CORDON_FIRST)),
    (
        "anchor overwritten",
        also(another_anchor, before=histories.cordoned),
        by(ONE, REPLACED, DEADLINE),
    ),
    ("two deleted", also(host_claim_leaves, before=histories.claim_gone), LEAVES),
    ("two new", also(second_new_claim, before=histories.drained), by(NEW, REPLACED)),
    ("placeholder kept", moved(histories.placeholder_gone, before=histories.unfrozen), by(STAYS)),
    ("placeholder kept long", also(long_wait, before=histories.placeholder_gone), by(STAYS)),
    ("host stays frozen", without(histories.unfrozen), by(MARKS, LEFT)),
    ("unfrozen too late", (*without(histories.unfrozen), histories.unfrozen), by(MARKS)),
    ("host stays cordoned", also(host_cordoned, before=histories.claim_gone), by(MARKS, LEFT)),
    ("state stays", also(claim_state_stays, before=histories.cleared), by(LEFT)),
    ("never cleared", without(histories.cleared), by(LEFT)),
    (
        "never gone",
        without(histories.claim_gone, histories.drained),
        by(MARKS, REPLACED, LEFT, PROTECTED),
    ),
    ("no rotation", (histories.beginning,), by(REPLACED)),
    ("budget broken", OVERDRAINED, by(BUDGET)),
    ("gone too late", also(hurried, before=histories.anchored), by(DEADLINE)),
    ("still there", (histories.beginning, hurried, long_wait), by(REPLACED, DEADLINE)),
    ("expired", UNANCHORED, by(SUCCESSOR, CORDON_FIRST, DEADLINE)),
    ("outside of the windows", also(long_gone_night, before=histories.anchored), by(WINDOW)),
    ("not governed", also(policy_of_others, before=histories.anchored), by(WINDOW)),
    ("nothing at all", (), by(REPLACED)),
    ("candidate bare", also(candidate_bare, before=histories.host_there), by(PROTECTED)),
    ("host bare", also(host_bare, before=histories.placeholder_running), by(PROTECTED)),
    ("host bare later", also(host_bare, before=histories.claim_gone), by(PROTECTED)),
    ("forbidden", also(operator_forbids, before=histories.delete_decided), by(FORBIDDEN)),
    ("passed over", also(older_one, before=histories.anchored), by(ORDER, REPLACED)),
    ("too soon", (also_cooling, *GOOD[1:], another_anchor), by(SOON, LEFT)),
)


@pytest.mark.parametrize(
    ("steps", "expected"), [case[1:] for case in CASES], ids=[c[0] for c in CASES]
)
def test_each_promise_can_be_broken(steps: tuple[Step, ...], expected: tuple[str, ...]) -> None:
    verdict = judge(history_of(*steps), POOL)
    named = {one.check for one in verdict.violations}
    assert {check for check in named if not check.startswith(expected)} == set()
    assert [one for one in expected if not any(check.startswith(one) for check in named)] == []
    assert verdict.is_pass == (expected == ())


def test_each_check_has_a_case_that_breaks_it() -> None:
    broken = {one for case in CASES for one in case[2]} | {"operators_marks_kept"}
    broken |= {"one_rotation_per_workload", "replacement_first"}  # in test_lanes.py
    broken |= {"shares_are_kept"}  # in tests/simulated/scenarios/test_wide.py
    broken |= {"successor_stays_protected", "verification_ends"}  # in test_verification.py
    broken |= {"successor_before_the_move", "moved_with_care", "own_pool_first"}  # in test_moves.py
    broken |= {"replaced_before_the_delete", "kept_after_a_return"}  # in test_moves.py
    broken |= {"attempts_write_little"}  # in test_convergence.py
    every = [check.__name__ for check in (*ALWAYS, *AT_THE_END, *IN_THEIR_TIME)]
    assert [name for name in every if not name.startswith(tuple(broken))] == []


def test_a_violation_tells_what_happened() -> None:
    verdict = judge(history_of(*also(hurried, before=histories.anchored)), POOL)
    assert verdict.violations == (
        Violation(
            "before_the_deadline",
            "old was removed too late, at Sat 2026-01-03 01:00:02, its deadline was Sat 2026-01-03 01:00:00",
        ),
    )


def test_an_operators_cordon_serves_and_an_operators_mark_may_stay() -> None:
    def operator(history: HistoryBuilder) -> None:
        history.put("Node", "old", spec={"unschedulable": True})

    def frozen(history: HistoryBuilder) -> None:
        history.annotate("Node", "old", **histories.FROZEN)

    def kept(history: HistoryBuilder) -> None:
        history.put(
            "Node", "new", metadata={"annotations": {"karpenter.sh/do-not-disrupt": "true"}}
        )

    steps = [frozen if step is histories.cordoned else step for step in GOOD]
    steps[1:1] = [operator]
    changes = history_of(*steps, kept)
    marks = (OperatorMark("old", CORDON, 8), OperatorMark("new", DO_NOT_DISRUPT, 25))
    assert [str(one) for one in judge(changes, POOL, marks).violations] == []
    assert {one.check for one in judge(changes, POOL).violations} == {
        "cordoned_first",
        "nothing_left",
    }


@pytest.mark.parametrize(
    ("mark", "complaint"),
    [
        (OperatorMark("old", CORDON, 3, until=4), ["never appeared in the history"]),
        (OperatorMark("old", CORDON, 4, until=9), ["was taken away at revision 4"]),
        (OperatorMark("old", CORDON, 9), ["was taken over at revision 10"]),
        (OperatorMark("old", CORDON, 9, until=10), []),
        (OperatorMark("new", DO_NOT_DISRUPT, 23), ["was taken away at revision 23"]),
    ],
)
def test_an_operators_mark_is_neither_taken_away_nor_taken_over(
    mark: OperatorMark, complaint: list[str]
) -> None:
    found = operators_marks_kept(Case(history_of(*GOOD), POOL, (mark,)))
    assert found == [f"the user's {mark} {one}" for one in complaint]


def test_a_history_without_times_is_no_pass() -> None:
    changes = history_of(*GOOD)
    for change in changes:
        del change.object["metadata"]["creationTimestamp"]
    assert not judge(changes, POOL).is_pass
    anchored = [one for one in changes if one.kind != "NodeClaim"]
    assert "inside_the_windows: the history contains no timestamp that gives the time of day" in [
        str(one) for one in judge(anchored, POOL).violations
    ]


def test_a_hole_is_a_violation() -> None:
    changes = history_of(*GOOD)
    (found,) = judge([one for one in changes if one.revision != 4], POOL).violations[:1]
    assert (found.check, readable.__name__) == ("readable", "readable")
    assert found.text == (
        "the history has a gap before revision 9: Node old is MODIFIED, though the object did not exist"
    )


def test_the_order_of_arrival_does_not_matter() -> None:
    changes = history_of(*GOOD)
    assert judge(changes[::-1], POOL).violations == ()
    assert complaints(changes[::-1], POOL) == []


def test_complaints_are_violations_as_text() -> None:
    def still_cordoned(history: HistoryBuilder) -> None:
        history.annotate("Node", "new", **dict.fromkeys(histories.FROZEN) | {"surge_for": "old"})

    steps = [still_cordoned if step is histories.unfrozen else step for step in GOOD]
    assert complaints(history_of(*steps), POOL) == [
        "marks_go_with_the_anchor: after old: noderotation.io/surge-for on Node new",
        "nothing_left: at the end: noderotation.io/surge-for on Node new",
    ]


def test_a_deletion_that_is_not_ours_is_no_breach_of_what_an_operator_forbade() -> None:
    def forbidden(history: HistoryBuilder) -> None:
        histories.machine(history, "other")
        history.annotate("Node", "other", do_not_disrupt="true")
        history.leave("NodeClaim", "other")

    assert forbidden_stay(Case(history_of(*GOOD, forbidden), POOL)) == []


def test_budgets_that_were_promised_have_to_be_there() -> None:
    def bound(history: HistoryBuilder) -> None:
        history.put("Pod", "work-1", spec={"nodeName": "old"})

    covered = history_of(*also(bound, before=histories.anchored))
    assert judge(covered, POOL, also=SUPPOSED).violations == ()
    bare = [one for one in covered if one.kind != "PodDisruptionBudget"]
    found = [
        Violation("budgets_there", "no Pod on the node of old was covered by a PodDisruptionBudget")
    ]
    assert judge(bare, POOL).is_pass
    assert list(judge(bare, POOL, also=SUPPOSED).violations) == found
    assert list(judge(history_of(*GOOD), POOL, also=SUPPOSED).violations) == found
