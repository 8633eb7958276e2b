"""``noderotation abort``: rolls back a surge that hasn't deleted anything yet.

Writes the request on the NodePool; the hook server ends the rotation exactly as a time-out would,
and the answer that ends it removes the request.
"""

from __future__ import annotations

from typing import Final

import click

from hooks import names
from hooks.cli.access import cluster_flags, reached, show
from hooks.cluster.answers import Json
from hooks.cluster.operator import OperatorCluster
from hooks.cluster.parsing import parse_live
from hooks.protocol.karpenter import parse_nodeclaim, parse_nodepool
from hooks.rotation.model.objects import Claim, Pool
from hooks.rotation.state.lanes import lanes_of, names_claim

_THEN: Final = "That counts as a failed attempt: the pool pauses for surge.failurePause."


@click.command(name="abort")
@click.argument("pool")
@click.option("--claim", help="Only the rotation of this NodeClaim, of several in flight.")
@cluster_flags
def command(
    *, pool: str, claim: str | None, kubeconfig: str | None, context: str | None, output: str
) -> None:
    """Roll back the surges of a NodePool, as long as nothing has been deleted."""
    with reached(kubeconfig, context) as cluster:
        claims = _abort(cluster, pool, claim)
    told = (
        f"NodePool {pool}: the rotation of NodeClaim {each} will be rolled back" for each in claims
    )
    several = {"nodeClaims": claims} if len(claims) > 1 else {}
    show(output, {"nodePool": pool, "nodeClaim": claims[0], **several}, "\n".join((*told, _THEN)))


def _abort(cluster: OperatorCluster, name: str, only: str | None) -> list[str]:
    asked: dict[str, str] = {}

    def wanted(live: Json) -> dict[str, str]:
        nonlocal asked
        lanes = _lanes(parse_live(parse_nodepool, f"NodePool {name}", live), only)
        late = {claim: _too_late(_live(cluster, claim), lane) for claim, lane in lanes.items()}
        asked = {names.lane_key(lanes[c].lane, names.ABORT): c for c in lanes if not late[c]}
        if not asked:
            whys = (f"NodeClaim {claim} {why}" for claim, why in late.items())
            raise click.ClickException(f"NodePool {name}: {'; '.join(whys)}")
        return asked

    cluster.annotate_nodepool(name, wanted)
    # A pass that was under way may have deleted it before it could see the request.
    lost = [
        each for each in asked.values() if (now := _live(cluster, each)) is None or now.deleting
    ]
    if lost:
        others = "; the others will be rolled back" if len(lost) < len(asked) else ""
        raise click.ClickException(
            f"the abort came too late: NodeClaim {', '.join(lost)} is being deleted{others}"
        )
    return list(asked.values())


def _lanes(pool: Pool, only: str | None) -> dict[str, Pool]:
    """The rotations that are meant, by their NodeClaims."""
    lanes = {lane.anchor: lane for lane in lanes_of(pool) if lane.anchor}
    if not lanes or pool.deleting:
        why = "it is being deleted" if pool.deleting else "no rotation is in flight"
    elif only is not None and only not in lanes:
        why = f"NodeClaim {only!r} isn't rotated: name one of {', '.join(lanes)}"
    else:
        return lanes if only is None else {only: lanes[only]}
    raise click.ClickException(f"NodePool {pool.name}: nothing to abort, {why}")


def _too_late(claim: Claim | None, lane: Pool) -> str:
    """Why the anchored claim can't be kept any more; empty when it can."""
    if claim is None or not names_claim(lane, claim.name, claim.uid):
        return "is gone already"
    return "is being deleted already, and a drain can't be rolled back" if claim.deleting else ""


def _live(cluster: OperatorCluster, name: str) -> Claim | None:
    live = cluster.get_nodeclaim(name)
    return None if live is None else parse_live(parse_nodeclaim, f"NodeClaim {name}", live)
