"""The verdict on a history: every breach of what was promised, by the name of the promise.

Owns the list of all checks and which of them hold for whom. Leaves each promise to its own module.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from typing_extensions import override

from simulator.verdict.budgets import budgets_kept, budgets_there
from simulator.verdict.calls import calls_answered
from simulator.verdict.capacity import room_held
from simulator.verdict.case import Case, Check, OperatorMark
from simulator.verdict.convergence import comes_to_rest
from simulator.verdict.deadlines import before_the_deadline
from simulator.verdict.history import Change
from simulator.verdict.lifecycle import (
    all_replaced,
    cordoned_first,
    marks_go_with_the_anchor,
    nothing_left,
    one_at_a_time,
    one_new_node_each,
    placeholder_leaves_with_the_delete,
    successor_first,
)
from simulator.verdict.operators import forbidden_stay, operators_marks_kept
from simulator.verdict.order import cooldown_kept, earliest_first
from simulator.verdict.protection import protected_meanwhile
from simulator.verdict.readability import readable
from simulator.verdict.rollouts import one_rollout_each, tracking_ends
from simulator.verdict.rotations import Rotation
from simulator.verdict.singletons import ready_endpoint_remains, ready_pod_remains, singletons_there
from simulator.verdict.verification import successor_stays_protected, verification_ends
from simulator.verdict.windows import inside_the_windows
from simulator.verdict.workloads import one_rotation_per_workload, replacement_first

ALWAYS: tuple[Check, ...] = (
    successor_first,
    cordoned_first,
    one_at_a_time,
    one_new_node_each,
    placeholder_leaves_with_the_delete,
    marks_go_with_the_anchor,
    budgets_kept,
    one_rotation_per_workload,
    replacement_first,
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
    """One breach: the name of the check, and a sentence."""

    check: str
    text: str

    @override
    def __str__(self) -> str:
        return f"{self.check}: {self.text}"


@dataclass(frozen=True, slots=True)
class Verdict:
    """What is to be said of a history; without violations it is a pass."""

    violations: tuple[Violation, ...]
    rotations: tuple[Rotation, ...]

    @property
    def is_pass(self) -> bool:
        """Whether everything that was promised was kept."""
        return not self.violations


def judge(
    changes: Sequence[Change],
    pool: str,
    operator: Sequence[OperatorMark] = (),
    *,
    also: Sequence[Check] = (),
) -> Verdict:
    """Judge a whole history of a pool; whatever it is made of, there is a verdict.

    ``operator`` are the marks that operators set themselves, which are to be left alone; ``also`` is
    what was promised besides (:data:`SUPPOSED`: that there was something to judge by;
    :data:`ANSWERS`, :data:`ROOM`, :data:`SINGLETONS`).
    """
    understood, problems = readable(changes)
    case = Case(understood, pool, tuple(operator))
    unread = [Violation(readable.__name__, problem) for problem in problems]
    # Deadlines first: whoever is late has Karpenter expire the nodes, and all else follows from that.
    found = violations(case, (*IN_THEIR_TIME, *ALWAYS, *AT_THE_END, *also))
    return Verdict((*unread, *found), tuple(case.rotations))


def violations(case: Case, checks: Sequence[Check]) -> list[Violation]:
    """All breaches that the checks find, in the order of the checks."""
    return [Violation(check.__name__, text) for check in checks for text in check(case)]


def complaints(
    changes: Sequence[Change], pool: str, checks: Sequence[Check] = (*ALWAYS, *AT_THE_END)
) -> list[str]:
    """The breaches as text, of a history that is known to be readable; tests want none."""
    return [str(one) for one in violations(Case(changes, pool), checks)]
