"""Format the result of ``noderotation pause``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime

from forecast.pause import PauseEffects
from forecast.wording import counted, local
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.parsed import ParsedTime
from hooks.rotation.policy.schedule import deadline
from hooks.values import value_class
from noderotation.output.layout import Block, Table


@value_class
class FreezeChange:
    """A NodePool as the command leaves it, and the end of the freeze that was in effect before."""

    pool: Pool
    before: ParsedTime


def describe_end(freeze: ParsedTime) -> str:
    """Return a phrase such as "until Mon 2026-11-02 08:00 UTC" for a freeze that is in effect."""
    if isinstance(freeze, datetime):
        return f"until {local(freeze, UTC)}"
    return "indefinitely (the freeze annotation is not a valid time)"


def change_sentences(
    changes: Sequence[FreezeChange], until: datetime | None, *, dry_run: bool
) -> Iterator[str]:
    """Yield a sentence for each group of NodePools with the same outcome. Without ``until``, a pause ends."""
    groups: dict[ParsedTime, list[str]] = defaultdict(list, {until: []} if until else {})
    for each in changes:
        groups[each.pool.freeze if until else each.before].append(each.pool.name)
    for end, members in groups.items():
        if not members:
            continue
        pools = f"NodePool {members[0]}"
        if len(members) > 1:
            pools = f"{len(members)} NodePools ({format_name_list(members)})"
        if end is None:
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


def effect_blocks(effects: PauseEffects | None) -> Iterator[Block]:
    """Yield which nodes expire, and what else the pause does not stop."""
    if effects is not None:
        later = effects.expiring_later or ()
        count = counted(len(effects.expiring), "node") if effects.expiring else "No node"
        yield f"{count} will expire during the pause." + (
            f" {counted(len(later), 'node')} will expire after it, because the pause leaves too"
            " little time for a rotation."
            if later
            else ""
        )
        rows = [
            (claim.name, claim.pool, local(deadline(claim), UTC), f"{when} the pause")
            for when, claims in (("during", effects.expiring), ("after", later))
            for claim in claims
        ]
        yield Table("node", ("NODECLAIM", "NODEPOOL", "EXPIRES", "WHEN"), rows, spare=("NODEPOOL",))
        if effects.draining:
            yield f"Already draining, which cannot be stopped: {_names(effects.draining)}."
        if effects.waiting:
            yield (
                f"Rotations in progress stop before the drain: {_names(effects.waiting)}. An old node"
                " that is cordoned stays so until the rotation continues or times out."
            )
        if effects.drifted:
            yield f"Karpenter may replace {counted(len(effects.drifted), 'Drifted node')} during the pause."
    yield (
        "Karpenter is not paused: it still finishes drains, and replaces nodes for expiry, drift and"
        ' consolidation. To stop drift and consolidation, add {nodes: "0"} to the NodePool\'s'
        " spec.disruption.budgets."
    )


def pause_json(changes: Sequence[FreezeChange], effects: PauseEffects | None) -> dict[str, object]:
    """Return the NodePools and the affected nodes. A list of nodes that is not known is null."""
    return {
        "nodePools": [
            {
                "name": each.pool.name,
                "changed": each.pool.freeze != each.before,
                "paused": each.pool.freeze is not None,
                "until": each.pool.freeze if isinstance(each.pool.freeze, datetime) else None,
                "previousUntil": each.before if isinstance(each.before, datetime) else None,
            }
            for each in changes
        ],
        "expiring": effects and _nodes_json(effects.expiring),
        "expiringLater": effects and _nodes_json(effects.expiring_later),
        "draining": effects and _nodes_json(effects.draining),
        "waiting": effects and _nodes_json(effects.waiting),
        "drifted": effects and _nodes_json(effects.drifted),
    }


def _nodes_json(claims: Sequence[Claim] | None) -> object:
    return claims and [
        {"nodeClaim": c.name, "node": c.node_name, "nodePool": c.pool, "expiresAt": deadline(c)}
        for c in claims
    ]


def _names(claims: Sequence[Claim]) -> str:
    return format_name_list([claim.name for claim in claims], 3)
