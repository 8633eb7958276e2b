"""Format a rotation request: which nodes it selects, when they will be gone, and which of them are late."""

import sys
from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import tzinfo
from typing import Final, NamedTuple

from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.reasons import Reason
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.requests.estimate import NO_POLICY, RequestEstimate
from noderotation.forecast.model.requests.outcomes import (
    Outcome,
    last_end,
    unblocked,
)
from noderotation.forecast.model.requests.request import Request, Selectors
from noderotation.forecast.wording import all_named, counted, local
from noderotation.output import failed_nodes
from noderotation.output.layout import SCREEN_HEIGHT, Screen
from noderotation.output.one_screen import Part, one_screen
from noderotation.output.rollout_problems import (
    ABOUT_PODS,
    State,
    groups_of,
)

CANNOT_TELL: Final = 3
"""The exit status of an answer that depends on what the forecast cannot know, such as a retry."""
_NEED_NO_OBSTACLE: Final = ABOUT_PODS | {Reason.OPTED_OUT}
"""The causes that have nothing to do with the obstacles of the whole NodePool."""
_REPEAT_AN_OBSTACLE: Final = frozenset(
    {Reason.FROZEN, Reason.NO_HEADROOM, Reason.ON_HOLD, Reason.STATIC_NODE_POOL, Reason.SUSPENDED}
)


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
    is_partial: bool = False
    """Whether the input seems to lack objects."""
    commands: Sequence[str] = ()
    """The commands that delete the unready Pods whose eviction is refused."""
    opening: Sequence[str] = ()
    """The sentences that precede the answer, because the answer depends on them."""


class _Brevity(NamedTuple):
    """How many names and details each group of nodes may show, and whether it shows advice and its end."""

    names: int
    details: int
    advice: bool = False
    context: bool = False
    """Whether the summary also says what is previewed, and who replaces the nodes."""


_ALL: Final = sys.maxsize
_EVER_BRIEFER: Final = (
    _Brevity(_ALL, _ALL, advice=True, context=True),
    _Brevity(_ALL, 1, advice=True, context=True),
    _Brevity(_ALL, 1, context=True),
    _Brevity(_ALL, 1),
    _Brevity(_ALL, 0),
    *(_Brevity(names, 1) for names in range(90, 0, -3)),
    *(_Brevity(names, 0) for names in range(30, 0, -3)),
)


def exit_status(estimate: RequestEstimate) -> int:
    """Return the exit status of a command that previews the request."""
    if estimate.late:
        return 1
    return CANNOT_TELL if estimate.failed or estimate.late_with_endless_jobs else 0


def warning_lines(request: Request) -> list[str]:
    """Return the warnings that are printed before the request is saved."""
    return [
        line for text in request.warnings for line in Screen().wrap(f"warning: {text}", "", "  ")
    ]


def as_text(answer: Answer, *, complete: bool) -> str:
    """Return the answer, on one screen unless it must be ``complete``.

    Only a preview includes the warnings. A real request has printed them already.
    """
    screen, warnings = Screen(unlimited=complete), warning_lines(answer.request)
    tail = [*_change_lines(answer.estimate, screen), *screen.notes(answer.notes, "  ")]
    flags = "--all" if answer.is_preview else "--dry-run --all"
    # The warnings of a real request are already on the screen.
    shown, printed = (warnings, 0) if answer.is_preview else ([], len(warnings))
    forms = []
    for brevity in _EVER_BRIEFER[:1] if complete else _EVER_BRIEFER:
        summary = [*answer.opening, *_summary(answer, brevity)]
        head = [line for text in summary for line in screen.wrap(text)]
        body = [line for text in _problems(answer, brevity) for line in screen.wrap(text, "- ")]
        forms.append([*head, *shown, *body, *tail])
    hint = f"Add {flags} to see all names, causes and advice."
    return "\n".join(one_screen([[Part(0, forms)]], screen, hint, SCREEN_HEIGHT - printed))


def _summary(answer: Answer, brevity: _Brevity) -> Iterator[str]:
    with_context = brevity.context
    estimate = answer.estimate
    outcomes, by = estimate.outcomes, estimate.by
    done = [each for each in outcomes if not each.is_late(by)] if by else unblocked(outcomes)
    if by and outcomes:
        yield _verdict(answer)
    elif len(estimate.failed) > min(brevity.details, 1):
        yield failed_nodes.headline(estimate.failed)
    for node in estimate.failed[: brevity.details]:
        yield failed_nodes.describe(node, answer.zone)
    if with_context or not (by and answer.is_preview):
        yield confirmation(answer)
    if until := answer.request.now_until:
        yield (
            f"Until {local(until, answer.zone)}, noderotation ignores the maintenance windows and"
            " drift.soak for this request."
        )
    yield answer.failure
    pools = [pool for pool, texts in estimate.obstacles.items() if NO_POLICY in texts]
    if pools and (with_context or not estimate.changes):
        yield (
            f"No RotationPolicy selects {all_named('NodePool', pools)}, so noderotation rotates no node"
            " there." + " Run `noderotation suggest` to get a policy." * (not estimate.changes)
        )
    yield failed_nodes.conditional(
        finish_sentence(done, len(outcomes), answer.zone), estimate.failed
    )
    if with_context:
        yield karpenter_sentence(done)


def karpenter_sentence(done: Sequence[Outcome]) -> str:
    """Return how many of the nodes Karpenter replaces without a rotation, or "" if none."""
    parts = []
    if drifted := sum(each.how == "drifted" for each in done):
        parts.append(f"replaces {counted(drifted, 'Drifted node')}")
    if expired := [each.claim.name for each in done if each.how == "expired"]:
        parts.append(f"expires {counted(len(expired), 'node')} ({format_name_list(expired, 3)})")
    return f"Of these, Karpenter itself {' and '.join(parts)}." if parts else ""


def first_sentence(answer: Answer) -> str:
    """Return whether the deadline is met or, without one, when the nodes will be gone."""
    outcomes = answer.estimate.outcomes
    if answer.estimate.by and outcomes:
        return _verdict(answer)
    return finish_sentence(unblocked(outcomes), len(outcomes), answer.zone) or "No node is rotated."


def _verdict(answer: Answer) -> str:
    estimate = answer.estimate
    total, when = len(estimate.outcomes), local(estimate.by, answer.zone)
    if estimate.late:
        text = f"No: {len(estimate.late):,} of {counted(total, 'node')} will miss the deadline of {when}."
        return f"{failed_nodes.headline(estimate.failed)} {text}" if estimate.failed else text
    claim = f"{_all_nodes(total)} will be replaced by {when}"
    if estimate.failed:
        promise = failed_nodes.conditional(claim, estimate.failed)
        return f"Cannot tell: {failed_nodes.headline(estimate.failed)} {promise}."
    if at_risk := estimate.late_with_endless_jobs:
        end = last_end(at_risk)
        until = "" if end is None else f" until about {local(end, answer.zone)}"
        return (
            f"Cannot tell: {claim} only if the awaited Pods finish. Otherwise"
            f" {counted(len(at_risk), 'node')} will stay{until}."
        )
    if answer.request.warnings:
        return causes.as_sentence(f"{claim}, but the image will probably stay in use")
    return f"Judging by the incomplete input, {claim}." if answer.is_partial else f"Yes: {claim}."


def _all_nodes(total: int) -> str:
    return {1: "the node", 2: "both nodes"}.get(total, f"all {total:,} nodes")


def confirmation(answer: Answer) -> str:
    """Return which nodes the request covers, and whether it is only a preview."""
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
        if not (request.claims or how or selectors.drifted):
            return "None of the requested NodeClaims is left."
        if not request.claims:
            return f"Nothing to rotate: {where if pools else 'the cluster'} has no {what}{how}."
        nodes = f"{counted(sum(not c.deleting for c in request.claims), what)}{how} in {where}"
        if deleting := sum(claim.deleting for claim in request.claims):
            nodes += (
                f", not counting {counted(deleting, 'node')} that Karpenter is already draining"
            )
        if not (how or selectors.drifted):
            return f"Earlier requests cover {nodes}."
    if answer.is_preview:
        return f"This preview covers {nodes}."
    return f"Requested the rotation of {nodes}."


def finish_sentence(done: Sequence[Outcome], total: int, zone: tzinfo) -> str:
    """Return when the nodes in ``done``, out of ``total`` nodes, will be gone, or "" if there are none."""
    if not done:
        return ""
    nodes = (
        _all_nodes(total).capitalize()
        if len(done) == total
        else f"{len(done):,} of the {total:,} nodes"
    )
    return f"{nodes} will be gone by about {local(last_end(done), zone)}."


def _problems(answer: Answer, brevity: _Brevity) -> Iterator[str]:
    estimate = answer.estimate
    # With a deadline, the summary names the nodes that expire in time.
    harmless = {State.EXPIRES} if brevity.advice else {State.EXPIRES, State.WAITS}
    groups = [each for each in groups_of(estimate) if not (estimate.by and each.state in harmless)]
    for group in groups:
        is_solved = estimate.by and estimate.still_late.isdisjoint(group.names)
        texts = (
            group.describe(brevity.names, brevity.details),
            group.advice() if brevity.advice and not is_solved else "",
            group.ending(answer.zone)
            if brevity.advice or (brevity.details and unblocked(group.outcomes))
            else "",
        )
        yield " ".join(filter(None, texts))
    if not brevity.details:
        return
    # The obstacles of whole NodePools follow, unless they are known by now or make no node late.
    pools = defaultdict(list)
    for pool, obstacles in estimate.obstacles.items():
        codes = {group.code for group in groups if pool in group.pools} - _NEED_NO_OBSTACLE
        if len(obstacles) == 1 and codes & _REPEAT_AN_OBSTACLE:
            continue
        if estimate.by and not codes:
            continue
        for obstacle in obstacles:
            if obstacle != NO_POLICY:
                pools[obstacle].append(pool)
    yield from (f"{all_named('NodePool', names)}: {obstacle}" for obstacle, names in pools.items())


def _change_lines(estimate: RequestEstimate, screen: Screen) -> list[str]:
    if not estimate.changes:
        return []
    total, left = len(estimate.outcomes), len(estimate.still_late)
    nodes = f"{total - left:,} of {total:,} nodes" if left else _all_nodes(total)
    changes = "these changes" if estimate.changes[1:] else "this change"
    heading = f"With {changes}, {nodes} meet{'s' * (total - left == 1)} the deadline (tested by simulation):"
    lines = screen.wrap(failed_nodes.conditional(heading, estimate.failed))
    return lines + [
        line for text in estimate.changes for line in screen.wrap(text, "  ", "    ", most=3)
    ]


def cancellation(
    selectors: Selectors, pools: Sequence[str], claims: Sequence[Claim], *, dry_run: bool
) -> str:
    """Return the text for the end of the requests for ``claims``, which are in ``pools``."""
    subject = f"NodeClaim {selectors.claim}" if selectors.claim else f"NodePool {selectors.pool}"
    nodes = counted(len(claims), "node")
    if dry_run:
        return f"Preview: would cancel the requests for {nodes}."
    if selectors.claim or selectors.pool:
        text = f"{subject} no longer has a rotation request."
    else:
        text = f"Cancelled the requests for {nodes} in these NodePools: {', '.join(pools)}."
        text = text if pools else "No NodePool has a rotation request."
    abortable = (c for c in claims if c.state in {ClaimState.PENDING, ClaimState.MOVING})
    if started := sorted({c.pool for c in abortable if not c.deleting}):
        text += (
            f" Rotations in progress continue, unless you run `noderotation abort {started[0]}`."
        )
    return text
