"""List what the suggested policies leave unsolved."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, Literal, TypeAlias

from forecast.model import causes
from forecast.model.policy_changes import SHORT_OF_TIME
from forecast.model.remedies import Results
from forecast.model.simulated_node import SimulatedNode
from forecast.suggest.needs import Needs
from hooks.rotation.model.codes import Code, ObjectCode
from hooks.rotation.model.reasons import Reason
from hooks.values import value_class

Outcome: TypeAlias = Literal["notRotated", "expires", "atRisk", "forced"]
_ORDER: Final[Sequence[Outcome]] = ("notRotated", "expires", "atRisk", "forced")
MORE_HOURS: Final = (
    "To test whether more hours suffice, run this again with other --days, --start, --end."
)
_TIMING: Final = SHORT_OF_TIME | {causes.ATTEMPTS_FAILED, Reason.JOB_RUNNING}


@value_class
class Problem:
    """The nodes of one NodePool that have the same bad outcome for the same reason."""

    outcome: Outcome
    """``atRisk`` means that the nodes expire only in the pessimistic forecast. ``forced`` means that they are
    drained on their last chance in spite of a risk to their Pods."""
    pool: str
    code: str
    meaning: str
    advice: str
    nodes: Sequence[SimulatedNode] = ()


def find_problems(needs: Sequence[Needs], expected: Results, slow: Results) -> list[Problem]:
    """Return the problems in the usual and in the pessimistic forecast, with the most serious first."""
    problems: list[Problem] = []
    for each in needs:
        name = each.pool.name
        if not each.chances:
            problems.append(_not_rotated(each))
            continue
        late = [(node.cause.code, node) for node in expected.get(name, ()) if node.cause]
        problems += _grouped("expires", name, late)
        codes, names = {code for code, _ in late}, {node.claim.name for _, node in late}
        at_risk = (
            (node.cause.code, node)
            for node in slow.get(name, ())
            if node.cause and node.cause.code not in codes and node.claim.name not in names
        )
        problems += _grouped("atRisk", name, at_risk)
        forced = (
            (node.load.hazards[0].hazard.reason if node.load.hazards else Reason.JOB_RUNNING, node)
            for node in expected.get(name, ())
            if node.rotation and node.rotation.last_chance
        )
        problems += _grouped("forced", name, forced)
    return sorted(problems, key=lambda problem: _ORDER.index(problem.outcome))


def _grouped(
    outcome: Outcome, pool: str, nodes: Iterable[tuple[str, SimulatedNode]]
) -> Iterator[Problem]:
    by_code = defaultdict(list)
    for code, node in nodes:
        by_code[code].append(node)
    for code, same in by_code.items():
        advice = MORE_HOURS if code in _TIMING else causes.advice(code)
        yield Problem(outcome, pool, code, causes.meaning(code), advice, same)


def _not_rotated(needs: Needs) -> Problem:
    if needs.pool.built_in:
        meaning = "the NodePool is built into EKS Auto Mode"
        advice = "Create your own NodePool for these Pods, with the same nodeClassRef."
        return Problem("notRotated", needs.pool.name, ObjectCode.BUILT_IN_NODEPOOL, meaning, advice)
    meaning = "no possible expireAfter is long enough for these hours"
    return Problem("notRotated", needs.pool.name, Code.A_NON_POSITIVE, meaning, MORE_HOURS)
