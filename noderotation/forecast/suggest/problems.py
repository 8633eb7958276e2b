"""List what the suggested policies leave unsolved."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final, Literal

from hooks.rotation.model.codes import Code
from hooks.rotation.model.durations import ZERO, format_manifest_duration
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.policy.unrotatable import STRANDED_ADVICE, is_retired
from hooks.rotation.successor.pod_requests import reschedulable_pods
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.provisioning import why_stranded
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.plan.policy_changes import SHORT_OF_TIME
from noderotation.forecast.model.plan.remedies import Results
from noderotation.forecast.suggest.needs import Needs, Request

type Outcome = Literal["notRotated", "unchanged", "expires", "atRisk", "forced"]
_ORDER: Final[Sequence[Outcome]] = ("notRotated", "unchanged", "expires", "atRisk", "forced")
MORE_HOURS: Final = "To rotate more nodes in time, allow more hours with --days, --start and --end."
_RETIRING: Final = "If you are retiring the NodePool, leave that to Karpenter."
_TIMING: Final = SHORT_OF_TIME | {causes.ATTEMPTS_FAILED, Reason.JOB_RUNNING}


@dataclass(frozen=True, slots=True)
class Problem:
    """The nodes of one NodePool that have the same bad outcome for the same reason."""

    outcome: Outcome
    """``atRisk`` means that the nodes expire only in the pessimistic forecast. ``forced`` means that they are
    drained on their last chance in spite of a risk to their Pods. ``unchanged`` means that the NodePool keeps
    its current policy in spite of the user's flags."""
    pool: str
    code: str
    meaning: str
    advice: str
    nodes: Sequence[SimulatedNode] = ()


def find_problems(
    fleet: Fleet, needs: Sequence[Needs], expected: Results, slow: Results, request: Request
) -> list[Problem]:
    """Return the problems in the usual and in the pessimistic forecast, with the most serious first."""
    problems: list[Problem] = []
    for each in (each for each in needs if not each.is_skipped):
        name = each.pool.name
        problems += _left_out(fleet, each, request)
        late = [(n.cause.code, n) for n in expected.get(name, ()) if n.cause and n.missed]
        expiring = list(_grouped("expires", name, late))
        if each.left_out == "retired":
            advice = _stranded_pod_advice(fleet, name) or _RETIRING
            problems += (replace(problem, advice=advice) for problem in expiring)
            continue
        for problem in expiring:
            advice = problem.advice
            if problem.code == Reason.NO_HEADROOM and is_retired(each.pool):
                advice = _stranded_pod_advice(fleet, name) or STRANDED_ADVICE
            problems.append(replace(problem, advice=advice))
        codes = {code for code, _ in late}
        names = {node.claim.name for _, node in late}
        at_risk = (
            (node.cause.code, node)
            for node in slow.get(name, ())
            if node.missed
            and node.cause
            and node.cause.code not in codes
            and node.claim.name not in names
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


def _stranded_pod_advice(fleet: Fleet, pool: str) -> str:
    """Return advice about the first Pod that not even Karpenter can move out of the NodePool, or else ""."""
    for claim in fleet.claims_of(pool):
        for pod in reschedulable_pods(fleet.pods_on(claim.node_name)):
            if pod.runs_to_completion or not pod.controller_kind:
                continue
            if why := why_stranded(fleet, claim, pod):
                return (
                    f"Pod {pod.key} {why}. Change the Pod or add a NodePool that suits it. Otherwise it"
                    " does not come back after its node is drained."
                )
    return ""


def _left_out(fleet: Fleet, needs: Needs, request: Request) -> Iterator[Problem]:
    pool = needs.pool
    current = needs.current
    has_new_hours = current and request.hours and current.windows != request.windows_for(current)
    is_refused = has_new_hours or (current and pool.name in request.recreate)
    outcome: Outcome = "unchanged" if is_refused else "notRotated"
    if needs.left_out == "retired":
        meaning = "it has a limit of 0, and noderotation cannot move its Pods to any other NodePool"
        if pool.name in request.recreate or (current is not None and not current.move_first):
            meaning = (
                "it has a limit of 0, and only strategy: MoveFirst moves Pods to another NodePool"
            )
        advice = _stranded_pod_advice(fleet, pool.name) or _RETIRING
        yield Problem("notRotated", pool.name, Code.NO_HEADROOM, meaning, advice)
    elif needs.left_out == "shortLived":
        life = format_manifest_duration(duration_or_none(pool.expire_after) or ZERO)
        meaning = f"with expireAfter: {life}, nodes would expire between two maintenance windows"
        advice = "Allow more days or hours, or accept this with --skip-pool."
        yield Problem(outcome, pool.name, Code.A_NON_POSITIVE, meaning, advice)
    elif needs.left_out == "worse" and (is_refused or current is None):
        change = "your flags" if is_refused else "a policy"
        meaning = f"with {change}, {needs.harm}"
        yield Problem(outcome, pool.name, "WorseThanToday", meaning, MORE_HOURS)
