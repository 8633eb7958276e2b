"""Rules of parallel rotations and of moves, and the software without them."""

from tests.support.mutants import Mutant, Substitution


def _without(promise: str, found_by: str, module: str, old: str, new: str = "") -> Mutant:
    return Mutant(promise, found_by, (Substitution(f"hooks/{module}.py", old, new),))


BROKEN_MOVES = (
    _without(
        "a move keeps its pace",
        "moved_with_care",
        "rotation/move/pace",
        "allowed - sum(each.outstanding for each in members)",
        "allowed",
    ),
    _without(
        "a freeze is read again before each eviction",
        "evictions_are_allowed",
        "rotation/move/guard",
        "pool.pause_reason(write.now)",
        "None",
    ),
    _without(
        "a stop keeps the way back",
        "stops_keep_the_way_back",
        "rotation/move_context",
        " or self._must_keep_way_back()",
    ),
)
"""The mutants that only a storm with the MoveFirst strategy can find."""
BROKEN_PROMISES = (
    *BROKEN_MOVES,
    _without(
        "never two nodes with Pods of one controller",
        "one_rotation_per_workload",
        "rotation/state/workloads",
        "{controller_name(pod)} if pod.controller_kind else set()",
        "set()",
    ),
    _without(
        "never two nodes with Pods under one budget",
        "one_rotation_per_workload",
        "rotation/state/workloads",
        "for budget in budgets_selecting(budgets, pod)}",
        "for budget in ()}",
    ),
    _without(
        "that holds across pools",
        "one_rotation_per_workload",
        "rotation/state/workloads",
        "if any(lane.anchor or lane.last_workloads for lane in pool.lanes)",
        "if False",
    ),
    _without(
        "that holds until the cooldown is over",
        "one_rotation_per_workload",
        "rotation/state/workloads",
        "    if now < until:\n        return until\n",
    ),
    _without(
        "up to parallelism rotations are in flight",
        "one_at_a_time",
        "rotation/state/lanes",
        ".in_force.parallelism)",
        ".in_force.parallelism + 1)",
    ),
    Mutant(
        "the next is recreated only when the Pods run",
        "replacement_first",
        (
            Substitution(
                "hooks/rotation/checks/may_start/replacements.py",
                "min(missing, key=lambda each: each.since, default=None)",
                "None",
            ),
            Substitution(
                "hooks/rotation/trust/verify/context.py", "in self.record.workloads:", "in ():"
            ),
        ),
    ),
    _without(
        "a rotation starts in an open window",
        "inside_the_windows",
        "rotation/checks/may_start/start",
        "    PoolCheck(pool_checks.window_is_open, routine=True),\n",
    ),
    _without(
        "under a freeze a surge waits",
        "holds_are_kept",
        "rotation/checks/may_write/guards",
        "pool.pause_reason(write.now)",
        "None",
    ),
    _without(
        "do-not-disrupt keeps a node out",
        "forbidden_stay",
        "rotation/model/nodes",
        "def opted_out(self) -> bool:\n",
        "def opted_out(self) -> bool:\n        return False\n",
    ),
    _without(
        "right before the delete everything is read again",
        "holds_are_kept",
        "cluster/apply",
        "delete_guard(self._reader, write)",
        "None, self._reader.claim(write.claim)",
    ),
)
