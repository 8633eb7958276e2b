"""``noderotation rotate``: asks for nodes to be renewed in the coming windows.

Writes the requests ``due-before`` and ``due``; windows, gates and order stay as they are.
"""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import click

from forecast.cli.source import read_cluster
from forecast.model.outlook import Outlook, outlook
from hooks import names
from hooks.cli.access import cluster_flags, reached, show
from hooks.cli.documents import UnreadableError
from hooks.cluster.answers import Json
from hooks.cluster.errors import ClusterError
from hooks.cluster.operator import OperatorCluster
from hooks.cluster.parsing import parse_live
from hooks.protocol.karpenter import parse_nodeclaim
from hooks.rotation.model.durations import format_stamp, parse_stamp, shifted
from hooks.rotation.model.objects import Claim


@click.command(name="rotate")
@click.argument("pool", required=False)
@click.option(
    "--created-before",
    metavar="TIME",
    help="Every node of the NodePool created before this RFC 3339 time is due at once.",
)
@click.option("--claim", metavar="NAME", help="This one NodeClaim is due at once.")
@click.option("--cancel", is_flag=True, help="Take the request back.")
@cluster_flags
def command(
    *,
    pool: str | None,
    created_before: str | None,
    claim: str | None,
    cancel: bool,
    kubeconfig: str | None,
    context: str | None,
    output: str,
) -> None:
    """Ask for nodes to be renewed in the coming windows (a CVE, a bad image)."""
    if (pool is None) == (claim is None):
        raise click.UsageError("name either a POOL or a --claim")
    if claim is not None:
        if created_before is not None:
            raise click.UsageError("--created-before goes with a POOL")
        with reached(kubeconfig, context) as cluster:
            more, text = _request_claim(cluster, claim, cancel=cancel)
        show(output, {"nodeClaim": claim, "due": not cancel, **more}, text)
        return
    if (created_before is None) != cancel:
        raise click.UsageError("give --created-before TIME, or --cancel")
    before = None if created_before is None else _past(created_before)
    with reached(kubeconfig, context) as cluster:
        more, text = _request_pool(cluster, str(pool), before)
    show(
        output,
        {"nodePool": pool, "createdBefore": before and format_stamp(before), **more},
        text,
    )


def _past(text: str) -> datetime:
    time = parse_stamp(text)
    if not isinstance(time, datetime):
        raise click.UsageError(f"--created-before {text!r} is not an RFC 3339 time with its zone")
    # Creation times are whole seconds, and so is the annotation: rounding down would miss some.
    time = shifted(time.replace(microsecond=0), timedelta(seconds=1 if time.microsecond else 0))
    if time > datetime.now(UTC):
        # The successors would be due as well, again and again until that time has come.
        raise click.UsageError("--created-before lies in the future")
    return time


def _request_pool(cluster: OperatorCluster, pool: str, before: datetime | None) -> tuple[Json, str]:
    stamp = None if before is None else format_stamp(before)
    cluster.annotate_nodepool(pool, lambda _: {names.DUE_BEFORE: stamp})
    if before is None:
        return {"nodeClaims": []}, f"NodePool {pool}: no request stands any more"
    claims = [_read(claim) for claim in cluster.list_nodeclaims(pool)]
    due = sorted(claim.name for claim in claims if claim.created < before and not claim.deleting)
    ahead = _outlook(cluster, pool, due)
    text = f"NodePool {pool}: {len(due)} of {len(claims)} nodes were created before {stamp} and are"
    return {"nodeClaims": due, **_as_json(ahead)}, f"{text} {_for_people(ahead)}"


def _request_claim(cluster: OperatorCluster, name: str, *, cancel: bool) -> tuple[Json, str]:
    pool = ""

    def wanted(live: Json) -> dict[str, str | None]:
        nonlocal pool
        pool = _read(live).pool
        if not cancel and _read(live).deleting:
            raise click.ClickException(f"NodeClaim {name} is being deleted already")
        return {names.DUE: None if cancel else names.TRUE}

    cluster.annotate_nodeclaim(name, wanted)
    if cancel:
        return {}, f"NodeClaim {name}: no request stands any more"
    ahead = _outlook(cluster, pool, [name]) if pool else Outlook(("it belongs to no NodePool",))
    return _as_json(ahead), f"NodeClaim {name} is {_for_people(ahead)}"


def _outlook(cluster: OperatorCluster, pool: str, asked: list[str]) -> Outlook:
    """The request stands by now, so a read that is refused fails nothing."""
    try:
        fleet = read_cluster(cluster, []).fleet
    except (ClusterError, UnreadableError) as error:
        return Outlook((f"what is in the way can't be read: {error}",))
    found = fleet.pool(pool)
    if found is None:
        return Outlook((f"NodePool {pool} does not exist",))
    return outlook(fleet, found, frozenset(asked), datetime.now(UTC))


def _as_json(ahead: Outlook) -> Json:
    return {"obstacles": ahead.obstacles, "doneBy": ahead.done_by and format_stamp(ahead.done_by)}


def _for_people(ahead: Outlook) -> str:
    lines = ["due, but" if ahead.obstacles else "due in the coming windows"]
    lines += [f"  {obstacle}" for obstacle in ahead.obstacles]
    if ahead.done_by is not None:
        lines.append(f"done by about {format_stamp(ahead.done_by)}, if no attempt fails")
    return "\n".join(lines)


def _read(live: Json) -> Claim:
    return parse_live(parse_nodeclaim, f"NodeClaim {live['metadata']['name']}", live)
