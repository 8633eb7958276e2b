"""Lists all checks, and runs them on a history to produce a verdict.

The checks themselves are defined in the other modules of this package.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import override

from noderotation.simulator.verdict.budgets import budgets_kept, budgets_there
from noderotation.simulator.verdict.calls import calls_answered
from noderotation.simulator.verdict.capacity import room_held
from noderotation.simulator.verdict.case import Case, Check, OperatorMark
from noderotation.simulator.verdict.convergence import attempts_write_little, comes_to_rest
from noderotation.simulator.verdict.deadlines import before_the_deadline
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.lifecycle import (
    all_replaced,
    cordoned_first,
    marks_go_with_the_anchor,
    nothing_left,
    one_at_a_time,
    one_new_node_each,
    placeholder_leaves_with_the_delete,
    successor_first,
)
from noderotation.simulator.verdict.moves import (
    kept_after_a_return,
    moved_with_care,
    replaced_before_the_delete,
    successor_before_the_move,
)
from noderotation.simulator.verdict.operators import forbidden_stay, operators_marks_kept
from noderotation.simulator.verdict.order import cooldown_kept, earliest_first
from noderotation.simulator.verdict.other_pools import own_pool_first
from noderotation.simulator.verdict.protection import protected_meanwhile
from noderotation.simulator.verdict.readability import readable
from noderotation.simulator.verdict.rollouts import one_rollout_each, tracking_ends
from noderotation.simulator.verdict.rotations import Rotation
from noderotation.simulator.verdict.shares import shares_are_kept
from noderotation.simulator.verdict.singletons import (
    ready_endpoint_remains,
    ready_pod_remains,
    singletons_there,
)
from noderotation.simulator.verdict.verification import successor_stays_protected, verification_ends
from noderotation.simulator.verdict.windows import inside_the_windows
from noderotation.simulator.verdict.workloads import one_rotation_per_workload, replacement_first

ALWAYS: tuple[Check, ...] = (
    successor_first,
    cordoned_first,
    one_at_a_time,
    one_new_node_each,
    placeholder_leaves_with_the_delete,
    marks_go_with_the_anchor,
    budgets_kept,
    one_rotation_per_workload,
    shares_are_kept,
    replacement_first,
    successor_before_the_move,
    own_pool_first,
    moved_with_care,
    replaced_before_the_delete,
    kept_after_a_return,
    attempts_write_little,
)
"""What holds at every moment, so also for a history that isn't complete."""
AT_THE_END: tuple[Check, ...] = (all_replaced, nothing_left)
"""What holds once the last rotation is over."""
IN_THEIR_TIME: tuple[Check, ...] = (
    before_the_deadline,
    inside_the_windows,
    cooldown_kept,
    earliest_first,
    protected_meanwhile,
    successor_stays_protected,
    verification_ends,
    operators_marks_kept,
    forbidden_stay,
)
"""What needs a history with its policies, its NodeClaims' true ages and its operators' marks."""

SUPPOSED: tuple[Check, ...] = (budgets_there,)
"""What must have been there for a pass to mean anything, where somebody says that it was."""
ANSWERS: tuple[Check, ...] = (comes_to_rest, calls_answered)
"""What holds where neither the software nor the API server is ever taken down."""
ROOM: tuple[Check, ...] = (room_held,)
"""What holds where nothing comes to a node any more once it is cordoned."""
SINGLETONS: tuple[Check, ...] = (
    ready_pod_remains,
    ready_endpoint_remains,
    one_rollout_each,
    tracking_ends,
    singletons_there,
)
"""What holds where the graceful drain is installed from the beginning, and had something to do."""


@dataclass(frozen=True, slots=True)
class Violation:
    """One failure of a check, with the check's name and a description."""

    check: str
    text: str

    @override
    def __str__(self) -> str:
        return f"{self.check}: {self.text}"


@dataclass(frozen=True, slots=True)
class Verdict:
    """The result of judging a history. The history passes if there are no violations."""

    violations: tuple[Violation, ...]
    rotations: tuple[Rotation, ...]

    @property
    def is_pass(self) -> bool:
        """Whether the history passed every check."""
        return not self.violations


def judge(
    changes: Sequence[Change],
    pool: str,
    operator: Sequence[OperatorMark] = (),
    *,
    also: Sequence[Check] = (),
) -> Verdict:
    """Return the verdict on a NodePool's whole history. Invalid input gives violations, not an exception.

    ``operator`` contains the marks that users set, which noderotation must leave alone. ``also`` contains
    additional checks, such as :data:`ANSWERS`, :data:`ROOM`, :data:`SINGLETONS`, or :data:`SUPPOSED`, which
    checks that the history contains something to judge.
    """
    understood, problems = readable(changes)
    case = Case(understood, pool, tuple(operator))
    unread = [Violation(readable.__name__, problem) for problem in problems]
    # Deadlines first: whoever is late has Karpenter expire the nodes, and all else follows from that.
    found = violations(case, (*IN_THEIR_TIME, *ALWAYS, *AT_THE_END, *also))
    return Verdict((*unread, *found), tuple(case.rotations))


def violations(case: Case, checks: Sequence[Check]) -> list[Violation]:
    """Return all violations that the checks find, in the order of the checks."""
    return [Violation(check.__name__, text) for check in checks for text in check(case)]


def complaints(
    changes: Sequence[Change], pool: str, checks: Sequence[Check] = (*ALWAYS, *AT_THE_END)
) -> list[str]:
    """Return the violations as text. The history must be valid."""
    return [str(one) for one in violations(Case(changes, pool), checks)]
