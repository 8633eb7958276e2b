"""Format the result of ``noderotation pause``."""

from collections import defaultdict
from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from hooks.rotation.model.durations import ALWAYS, NEVER, known
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.schedule import deadline
from noderotation.forecast.pause import PauseEffects
from noderotation.forecast.wording import counted, local
from noderotation.output.layout import Block, Table


@dataclass(frozen=True, slots=True)
class FreezeChange:
    """A NodePool as the command leaves it, and the end of the freeze that was in effect before."""

    pool: Pool
    before: datetime
    disruptions: Sequence[str]
    """The reasons other than expiry for which Karpenter can still drain nodes."""


def describe_end(freeze: datetime) -> str:
    """Return a phrase such as "until Mon 2026-11-02 08:00 UTC" for a freeze that is in effect."""
    if freeze < NEVER:
        return f"until {local(freeze, UTC)}"
    return "indefinitely (the annotation noderotation.io/freeze is not a valid time)"


def change_sentences(
    changes: Sequence[FreezeChange], until: datetime | None, *, dry_run: bool
) -> Iterator[str]:
    """Yield a sentence for each group of NodePools with the same outcome. Without ``until``, a pause ends."""
    groups: dict[datetime, list[str]] = defaultdict(list, {until: []} if until else {})
    for each in changes:
        groups[each.pool.freeze if until else each.before].append(each.pool.name)
    for end, members in groups.items():
        if not members:
            continue
        pools = _pools(members)
        if end == ALWAYS:
            yield f"There is no pause to end in {pools}."
        elif until is None:
            verb = "Would end" if dry_run else "Ended"
            yield f"{verb} the pause of {pools}, which was to last {describe_end(end)}."
        elif end == until:
            yield f"{'Would pause' if dry_run else 'Paused'} rotations {describe_end(end)} in {pools}."
        else:
            yield (
                f"Rotations in {pools} are already paused {describe_end(end)}. That longer pause"
                " stays, unless you add --shorten."
            )


def effect_blocks(
    changes: Sequence[FreezeChange], effects: PauseEffects | None, until: datetime
) -> Iterator[Block]:
    """Yield which nodes expire, and what else the pause does not stop."""
    reasons = sorted({reason for each in changes for reason in each.disruptions}, reverse=True)
    if effects is not None:
        if not effects.has_policy:
            which = "this NodePool" if len(changes) == 1 else "these NodePools"
            yield f"The pause has no effect yet, because no RotationPolicy selects {which}."
        longer = [each.pool.name for each in changes if each.pool.freeze != until]
        if own := {each.pool.name for each in changes}.difference(longer):
            yield _describe_expiries(effects, own, f"the {'new ' * bool(longer)}pause")
        if longer:
            yield _describe_expiries(effects, longer, f"the longer pause of {_pools(longer)}")
        later = effects.expiring_later or ()
        rows = [
            (claim.name, claim.pool, local(known(deadline(claim)), UTC), f"{when} the pause")
            for when, claims in (("during", effects.expiring), ("after", later))
            for claim in claims
        ]
        yield Table("node", ("NODECLAIM", "NODEPOOL", "EXPIRES", "WHEN"), rows, spare=("NODEPOOL",))
        if effects.draining:
            yield f"These nodes are already draining, which cannot be stopped: {_names(effects.draining)}."
        yield from _describe_rotations(effects)
        if effects.drifted and "drift" in reasons:
            yield f"Karpenter may replace {counted(len(effects.drifted), 'Drifted node')} during the pause."
    unpaused = "Karpenter still expires nodes and finishes drains."
    if effects is not None and not effects.is_running:
        yield (
            f"{unpaused} noderotation is not running, so it cannot pause consolidation either. Run"
            " `noderotation doctor`."
        )
    elif reasons:
        pools = _pools([each.pool.name for each in changes if each.disruptions])
        yield (
            f"{unpaused} It can also replace nodes for {' or '.join(reasons)} in {pools}."
            " A policy with the default settings stops that, in a NodePool whose manifest lists no disruption"
            " budgets."
        )
    else:
        yield f"{unpaused} Disruption budgets stop its drift, and its consolidation of non-empty nodes."


def _describe_rotations(effects: PauseEffects) -> Iterator[str]:
    if surging := [claim for claim in effects.waiting if not claim.is_moving]:
        yield (
            f"The rotations of these nodes stop before the drain: {_names(surging)}. Those"
            " nodes can stay cordoned meanwhile."
        )
    if moving := [claim for claim in effects.waiting if claim.is_moving]:
        yield (
            f"noderotation stops moving Pods off these nodes, and uncordons them: {_names(moving)}."
            " Moved Pods that fail still go back. Each node stays protected until its moved Pods are"
            " healthy or back."
        )


def _describe_expiries(effects: PauseEffects, pools: Container[str], pause: str) -> str:
    during = sum(claim.pool in pools for claim in effects.expiring)
    text = f"{counted(during, 'node') if during else 'No node'} will expire during {pause}."
    if later := sum(claim.pool in pools for claim in effects.expiring_later or ()):
        text += (
            f" {counted(later, 'node')} will expire afterwards, because the pause leaves too little time"
            " for a rotation."
        )
    return text


def _pools(names: Sequence[str]) -> str:
    if len(names) == 1:
        return f"NodePool {names[0]}"
    return f"{len(names)} NodePools ({format_name_list(names)})"


def pause_json(changes: Sequence[FreezeChange], effects: PauseEffects | None) -> dict[str, object]:
    """Return the NodePools and the affected nodes. A list of nodes that is not known is null."""
    return {
        "nodePools": [
            {
                "name": each.pool.name,
                "changed": each.pool.freeze != each.before,
                "paused": each.pool.freeze > ALWAYS,
                "until": known(each.pool.freeze),
                "previousUntil": known(each.before),
            }
            for each in changes
        ],
        # The nodes that expire during the pause. A list that cannot be computed is null.
        "expiring": effects and _nodes_json(effects.expiring),
        # The nodes that expire later because of the pause.
        "expiringLater": effects and _nodes_json(effects.expiring_later),
        "draining": effects and _nodes_json(effects.draining),
        # The nodes whose rotation is paused.
        "waiting": effects and _nodes_json(effects.waiting),
        "drifted": effects and _nodes_json(effects.drifted),
    }


def _nodes_json(claims: Sequence[Claim] | None) -> object:
    return claims and [
        {
            "nodeClaim": c.name,
            "node": c.node_name,
            "nodePool": c.pool,
            "expiresAt": known(deadline(c)),
        }
        for c in claims
    ]


def _names(claims: Sequence[Claim]) -> str:
    return format_name_list([claim.name for claim in claims], 3)
