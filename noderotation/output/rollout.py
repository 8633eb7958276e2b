"""Format a rotation request: which nodes it selects, when they will be gone, and which of them are late."""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC, datetime, tzinfo
from enum import StrEnum
from typing import Final, NamedTuple

from forecast.model import causes
from forecast.model.pool_status import PoolStatusReport
from forecast.model.request import Request, Selectors
from forecast.model.request_estimate import RequestEstimate
from forecast.model.request_outcomes import QUEUE_CAUSES, Outcome, RequestProgress, last_end
from forecast.model.simulated_node import Cause
from forecast.wording import counted, local
from hooks.rotation.checks.hazards import HAZARD_REASONS
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.reasons import Reason
from noderotation.output.layout import SCREEN_HEIGHT, Screen

_MEANINGS: Final = {
    causes.WINDOWS_FULL: "the maintenance windows are too short for so many nodes",
    causes.NO_WINDOW: "no maintenance window opens in time",
    Reason.WORKLOAD_BUSY: "nodes that run the same workload are rotated one at a time",
}
"""The explanations that differ from those of a plan, in which a node's only deadline is its expiry."""
_NAMING_PODS: Final = frozenset({*HAZARD_REASONS, Reason.DRAIN_CANNOT_END, causes.DRAIN_BLOCKED})
"""The causes whose details name the Pods, and make the general explanation unnecessary."""
_PLURALS: Final = {"NodePool": "NodePools", "RotationPolicy": "RotationPolicies"}
_POOL_WIDE: Final = frozenset(
    {
        causes.KARPENTER_ALONE,
        Reason.POLICY_CONFLICT,
        Reason.POLICY_INVALID,
        Reason.HALTED,
        Reason.FATAL_FINDING,
    }
)
"""The causes that an obstacle of the whole NodePool describes in full."""


class _State(StrEnum):
    """What is wrong with a node, from the worst to the mildest."""

    LATE = "Late"
    STUCK = "Will not be replaced"
    FORCED = "Will be drained by force"
    EXPIRES = "Will expire before being rotated"
    WAITS = "Blocked for now"


class Answer(NamedTuple):
    """What ``rotate`` and ``plan --rotate-image`` print about a request."""

    selectors: Selectors
    request: Request
    estimate: RequestEstimate
    zone: tzinfo
    is_preview: bool
    notes: Sequence[str] = ()
    failure: str = ""
    """Why there is no estimate."""


class _Brevity(NamedTuple):
    """How many names and details each group of nodes may show, and whether it shows advice."""

    names: int
    details: int
    advice: bool = False
    in_time: bool = True
    """Whether to explain the nodes that have a problem but meet the deadline, or only to name them."""


_COMPLETE: Final = _Brevity(sys.maxsize, sys.maxsize, advice=True)
_BRIEFEST: Final = _Brevity(3, 0, in_time=False)
_EVER_BRIEFER: Final = (
    _COMPLETE,
    _Brevity(40, 2, advice=True),
    _Brevity(40, 2, advice=True, in_time=False),
    _Brevity(40, 2, in_time=False),
    _Brevity(40, 1, in_time=False),
    _Brevity(12, 1, in_time=False),
    _Brevity(3, 1, in_time=False),
    _BRIEFEST,
)


def warning_lines(request: Request) -> list[str]:
    """Return the warnings that are printed before the request is saved."""
    return [
        line for text in request.warnings for line in Screen().wrap(f"warning: {text}", "", "  ")
    ]


def as_text(answer: Answer, *, complete: bool) -> str:
    """Return the answer, on one screen unless it must be ``complete``.

    Only a preview includes the warnings. A real request has printed them already.
    """
    screen, warnings = Screen(), warning_lines(answer.request)
    head = [line for text in _summary(answer) for line in screen.wrap(text)]
    tail = [*_change_lines(answer.estimate, screen), *screen.notes(answer.notes, "  ")]
    flags = "--all" if answer.is_preview else "--dry-run --all"
    body: list[str] = []
    for brevity in _EVER_BRIEFER:
        body = [line for text in _problems(answer, brevity) for line in screen.wrap(text, "- ")]
        body += tail
        if brevity != _COMPLETE:
            body += screen.wrap(f"Add {flags} to see every node, with its cause and what to do.")
        if complete or len(warnings) + len(head) + len(body) <= SCREEN_HEIGHT:
            break
    return "\n".join([*head, *(warnings if answer.is_preview else ()), *body])


def _summary(answer: Answer) -> Iterator[str]:
    estimate, zone = answer.estimate, answer.zone
    outcomes, late = estimate.outcomes, estimate.late
    if estimate.by is not None and outcomes:
        yes = "Yes, but see the warning" if answer.request.warnings else "Yes"
        yield (
            f"{'No' if late else yes}: {len(outcomes) - len(late)} of {counted(len(outcomes), 'node')}"
            f" will be replaced by {local(estimate.by, zone)}."
        )
    yield _confirmation(answer)
    yield answer.failure
    yield _finish_sentence(outcomes, zone)
    if drifted := sum(each.how == "drifted" for each in outcomes):
        yield f"Karpenter itself replaces {counted(drifted, 'Drifted node')}; it ignores the windows."


def _confirmation(answer: Answer) -> str:
    selectors, request = answer.selectors, answer.request
    if selectors.claim is not None:
        nodes = f"NodeClaim {selectors.claim}"
    else:
        pools = [selectors.pool] if selectors.pool else request.pools
        where = f"NodePool {pools[0]}" if len(pools) == 1 else counted(len(pools), "NodePool")
        what = "Drifted node" if selectors.drifted else "node"
        how = f" with image {' or '.join(selectors.images)}" * bool(selectors.images)
        if selectors.created_before is not None:
            how += f" created before {format_timestamp(selectors.created_before)}"
        if not request.claims:
            return f"Nothing to rotate: {where if pools else 'the cluster'} has no {what}{how}."
        nodes = f"{counted(sum(not c.deleting for c in request.claims), what)}{how} in {where}"
        if deleting := sum(claim.deleting for claim in request.claims):
            nodes += f" (and {deleting} already being deleted)"
        if not (how or selectors.drifted):
            return f"Earlier requests cover {nodes}."
    if answer.is_preview:
        return f"Preview: would rotate {nodes}."
    return f"Requested the rotation of {nodes}."


def _finish_sentence(outcomes: Sequence[Outcome], zone: tzinfo) -> str:
    """Return when the nodes that nothing blocks will be gone, or "" if there are none."""
    free = _unblocked(outcomes)
    if not free:
        return ""
    end = local(last_end(free), zone)
    if len(free) == len(outcomes):
        return f"If no rotation fails, the last node will be gone at about {end}."
    return f"The {counted(len(free), 'node')} that nothing blocks will be gone at about {end}."


def _unblocked(outcomes: Iterable[Outcome]) -> list[Outcome]:
    return [each for each in outcomes if each.gone_at and not each.blocker]


class _Group(NamedTuple):
    """The nodes that have the same problem."""

    state: _State
    code: str
    members: list[tuple[Outcome, Cause]]

    def describe(self, brevity: _Brevity) -> str:
        """Return the names of the NodeClaims, followed by their cause."""
        names = format_name_list([each.claim.name for each, _ in self.members], brevity.names)
        count = f" ({len(self.members)} nodes)" * (len(self.members) > 1)
        found = (causes.with_period(cause.detail) for _, cause in self.members if cause.detail)
        details = list(dict.fromkeys(found))
        why = details[: brevity.details]
        if why and why != details:
            why.insert(0, "For example:")
        if not why or self.code not in _NAMING_PODS:
            why.insert(0, causes.as_sentence(_meaning(self.code)))
        return " ".join([f"{self.state}{count}: {names}.", *why])


def _meaning(code: str) -> str:
    return _MEANINGS.get(code) or causes.meaning(code)


def _groups(estimate: RequestEstimate) -> list[_Group]:
    """Return the nodes that are late, blocked or expire, with the late ones first."""
    groups: dict[tuple[int, str], _Group] = {}
    for each in estimate.outcomes:
        if (cause := each.cause(estimate.by)) is None:
            continue
        if each.is_late(estimate.by):
            state = _State.LATE if estimate.by else _State.STUCK
        elif each.is_forced:
            state = _State.FORCED
        else:
            state = _State.EXPIRES if each.how == "expired" else _State.WAITS
        key = list(_State).index(state), cause.code
        groups.setdefault(key, _Group(state, cause.code, [])).members.append((each, cause))
    return [groups[key] for key in sorted(groups)]


def _problems(answer: Answer, brevity: _Brevity) -> Iterator[str]:
    estimate, unexplained = answer.estimate, defaultdict[_State, list[str]](list)
    for group in _groups(estimate):
        if brevity.in_time or group.state is _State.LATE or estimate.by is None:
            yield f"{group.describe(brevity)} {_advice(group, answer) * brevity.advice}".rstrip()
        else:
            unexplained[group.state] += (each.claim.name for each, _ in group.members)
    for state, names in unexplained.items():
        yield f"In time, but {state.lower()}: {format_name_list(names, 1)}."
    pools = defaultdict(list)
    for pool, obstacles in estimate.obstacles.items():
        for obstacle in obstacles if brevity.details else ():
            pools[obstacle].append(pool)
    for obstacle, names in pools.items():
        yield f"NodePool{'s' * (len(names) > 1)} {format_name_list(names, brevity.names)}: {obstacle}"


def _advice(group: _Group, answer: Answer) -> str:
    """Return what the user can do for the nodes, and when they are gone otherwise."""
    outcomes, (first, cause) = [each for each, _ in group.members], group.members[0]
    is_one_pool = all(each.claim.pool == first.claim.pool for each in outcomes)
    advice = causes.advice_for(cause, first.claim.pool if is_one_pool else "POOL")
    if group.code in QUEUE_CAUSES | _POOL_WIDE or not first.blocker:
        advice = ""
    elif len(outcomes) == 1:
        advice = advice.replace("node NAME", f"node {first.claim.node_name}")
    end = last_end(outcomes)
    if end is None or not first.blocker:
        return advice
    subject, when = "the node" if len(outcomes) == 1 else "the last one", local(end, answer.zone)
    if any(each.is_guess for each in outcomes):
        return f"If the Jobs end as estimated, {subject} is gone at about {when}."
    return f"{advice} If nothing changes, {subject} is gone at about {when}.".lstrip()


def _change_lines(estimate: RequestEstimate, screen: Screen) -> list[str]:
    total, left = len(estimate.outcomes), len(estimate.still_late)
    if not estimate.changes:
        waits = estimate.by and any(not each.blocker for each in estimate.late)
        text = "In a simulation, even windows at all hours and more parallelism did not help."
        return screen.wrap(text) if waits else []
    result = f"{total - left} of {counted(total, 'node')} meet" if left else "every node meets"
    changes = "this change" if len(estimate.changes) == 1 else "these changes"
    lines = screen.wrap(f"With {changes}, {result} the deadline (tested by simulation):")
    return lines + [
        line for text in _instructions(estimate) for line in screen.wrap(text, "  ", "    ")
    ]


def _instructions(estimate: RequestEstimate) -> Iterator[str]:
    """Yield one sentence for each set of objects that need the same changes."""
    by_object, by_changes = defaultdict(list), defaultdict(list)
    for change in estimate.changes:
        by_object[change.kind, change.name].append(change.description)
    for (kind, name), texts in by_object.items():
        by_changes[kind, " and ".join(texts)].append(name)
    for (kind, text), names in by_changes.items():
        if len(names) == 1:
            yield f'In {kind} "{names[0]}", {text.replace("POOL", names[0])}.'
        else:
            yield f"In {_PLURALS[kind]} {', '.join(names[:-1])} and {names[-1]}, {text}."


def as_json(answer: Answer) -> dict[str, object]:
    """Return the answer for scripts."""
    selectors, request, estimate = answer.selectors, answer.request, answer.estimate
    obstacles = [answer.failure] if answer.failure else []
    for pool, texts in estimate.obstacles.items():
        is_named = selectors.pool or selectors.claim
        obstacles += (text if is_named else f"NodePool {pool}: {text}" for text in texts)
    obstacles += (
        group.describe(_COMPLETE) for group in _groups(estimate) if group.code not in _POOL_WIDE
    )
    deadline = estimate.by and {
        "by": estimate.by,
        "inTime": len(estimate.outcomes) - len(estimate.late),
        "late": [each.claim.name for each in estimate.late],
        "changes": list(_instructions(estimate)),
        "lateWithChanges": sorted(estimate.still_late),
    }
    return {
        **_subject_json(selectors, [claim.name for claim in request.claims if not claim.deleting]),
        "nodePools": request.pools,
        "dryRun": answer.is_preview,
        "warnings": request.warnings,
        "obstacles": obstacles,
        "doneBy": estimate.done_by,
        "unblockedDoneBy": last_end(_unblocked(estimate.outcomes)),
        "deadline": deadline,
        "nodes": [_node_json(each, estimate.by) for each in estimate.outcomes],
        **({"notes": answer.notes} if answer.notes else {}),
    }


def _subject_json(selectors: Selectors, due: Sequence[str]) -> dict[str, object]:
    if selectors.claim is not None:
        return {"nodeClaim": selectors.claim, "due": bool(due)}
    return {
        "nodePool": selectors.pool,
        "createdBefore": selectors.created_before,
        "nodeClaims": due,
    }


def _node_json(outcome: Outcome, by: datetime | None) -> dict[str, object]:
    claim, cause = outcome.claim, outcome.cause(by)
    return {
        "nodeClaim": claim.name,
        "node": claim.node_name or None,
        "nodePool": claim.pool,
        "outcome": outcome.how,
        "goneAt": outcome.gone_at,
        "cause": cause and cause.code,
        "message": cause and f"{causes.as_sentence(_meaning(cause.code))} {cause.detail}".rstrip(),
    }


def cancellation(
    selectors: Selectors, pools: Sequence[str], claims: Sequence[Claim], *, dry_run: bool
) -> tuple[dict[str, object], str]:
    """Return the JSON and the text for the end of the requests for ``claims``, which are in ``pools``."""
    result = _subject_json(selectors, [])
    subject = f"NodeClaim {selectors.claim}" if selectors.claim else f"NodePool {selectors.pool}"
    nodes = counted(len(claims), "node")
    if dry_run:
        return result | {"dryRun": True}, f"Preview: would cancel the requests for {nodes}."
    if selectors.claim or selectors.pool:
        text = f"{subject} no longer has a rotation request."
    else:
        result["nodePools"] = pools
        text = f"Cancelled the requests for {nodes} in these NodePools: {', '.join(pools)}."
        text = text if pools else "No NodePool has a rotation request."
    if started := sorted({c.pool for c in claims if c.state is ClaimState.PENDING}):
        text += (
            f" Rotations in progress continue, unless you run `noderotation abort {started[0]}`."
        )
    return result, text


def progress_lines(statuses: Sequence[PoolStatusReport]) -> list[str]:
    """Return the lines about rotation requests, with which ``status`` begins."""
    lines = [*_completion_lines(statuses), *_remainder_lines(statuses)]
    return [*lines, ""] if lines else []


def _remainder_lines(statuses: Sequence[PoolStatusReport]) -> list[str]:
    requests = [status.request for status in statuses if status.request]
    left = [outcome for request in requests for outcome in request.left]
    if not left:
        return []
    screen, blocked = Screen(), [each for each in left if each.blocker]
    started = sum(len(request.in_progress) for request in requests)
    lines = screen.wrap(
        f"Requested rotations: {counted(len(left), 'node')} left ({started} in progress,"
        f" {len(blocked)} blocked)."
    )
    if newer := sum(request.newer for request in requests if request.left):
        lines += screen.wrap(f"Already new enough for --created-before: {counted(newer, 'node')}.")
    if stalled := [s.pool for s in statuses if s.request and s.request.is_stalled]:
        lines += screen.wrap(
            f"The end is unknown while these NodePools wait: {format_name_list(stalled)}."
        )
    else:
        lines += screen.wrap(_finish_sentence(left, UTC))
    for group in _groups(RequestEstimate(blocked)):
        lines += screen.wrap(group.describe(_BRIEFEST), "- ")
    return lines


def progress_json(request: RequestProgress) -> dict[str, object]:
    """Return the progress of one NodePool's requests for scripts."""
    return {
        "createdBefore": request.created_before,
        "left": len(request.left),
        "inProgress": request.in_progress,
        "blocked": [each.claim.name for each in request.left if each.blocker],
        "newer": request.newer,
        "unblockedDoneBy": None if request.is_stalled else last_end(_unblocked(request.left)),
    }


def _completion_lines(statuses: Sequence[PoolStatusReport]) -> Iterator[str]:
    complete = defaultdict(list)
    for status in statuses:
        if status.request and status.request.created_before and not status.request.left:
            complete[status.request.created_before].append(status.pool)
    for cutoff, pools in complete.items():
        yield from Screen().wrap(
            f"The rotation request for {format_name_list(pools)} is complete: no node created before"
            f" {format_timestamp(cutoff)} is left."
        )
