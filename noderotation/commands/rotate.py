"""Implement ``noderotation rotate``, which requests that nodes be rotated in the next maintenance windows.

The command only writes the ``due-before`` annotation on a NodePool or the ``due`` annotation on a
NodeClaim. The rotations still wait for a maintenance window, must pass the usual safety checks, and run in
the usual order.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import click

from forecast.model.linked_pools import linked_pools
from forecast.model.request_estimate import RequestEstimate, estimate_request
from hooks import names
from hooks.cluster.admin import AdminClient
from hooks.cluster.errors import ClusterError
from hooks.cluster.parsing import parse_named
from hooks.cluster.responses import Json
from hooks.protocol.karpenter import parse_nodeclaim
from hooks.rotation.model.durations import add_clamped, format_timestamp, parse_timestamp
from noderotation.console import InputError, print_result
from noderotation.flags.shared import cluster_flags
from noderotation.inputs.access import Access
from noderotation.inputs.cluster_reading import OnDemandReader
from noderotation.inputs.listing import REQUIRED_KINDS, Listing


@click.command(name="rotate")
@click.argument("pool", required=False)
@click.option(
    "--created-before",
    metavar="TIME",
    help="Request the rotation of every node in the NodePool that was created before this RFC 3339 time.",
)
@click.option("--claim", metavar="NAME", help="Request the rotation of this NodeClaim only.")
@click.option(
    "--cancel",
    is_flag=True,
    help="Cancel an earlier rotation request for the NodePool, or for the NodeClaim that you name "
    "with --claim.",
)
@cluster_flags
def command(
    *,
    pool: str | None,
    created_before: str | None,
    claim: str | None,
    cancel: bool,
    access: Access,
    output: str,
) -> None:
    """Request that nodes be rotated in the next maintenance windows.

    Use this command to replace nodes early, for example because their image has a CVE. Name a NodePool
    (POOL) together with --created-before, or name one NodeClaim with --claim. The rotations still wait for
    a maintenance window, and still respect PodDisruptionBudgets.
    """
    if (pool is None) == (claim is None):
        raise click.UsageError(
            "Specify either a NodePool (POOL) or a NodeClaim (--claim), but not both."
        )
    if claim is not None:
        if created_before is not None:
            raise click.UsageError(
                "--created-before applies to a NodePool, and cannot be combined with --claim."
            )
        with access.connect() as cluster:
            fields, text = _request_claim(cluster, claim, cancel=cancel)
        print_result(output, {"nodeClaim": claim, "due": not cancel, **fields}, text)
        return
    if (created_before is None) != cancel:
        raise click.UsageError(
            "For a NodePool, specify either --created-before TIME or --cancel, but not both."
        )
    before = None if created_before is None else _parse_created_before(created_before)
    with access.connect() as cluster:
        fields, text = _request_pool(cluster, str(pool), before)
    print_result(
        output,
        {"nodePool": pool, "createdBefore": before, **fields},
        text,
    )


def _parse_created_before(text: str) -> datetime:
    time = parse_timestamp(text)
    if not isinstance(time, datetime):
        raise click.UsageError(
            f"--created-before {text!r} is not an RFC 3339 time with a time zone. An example of a valid"
            " time is 2026-01-31T09:00:00Z."
        )
    # Creation timestamps and the annotation have whole seconds. Round up, because rounding down would
    # miss the NodeClaims created earlier in the same second.
    time = add_clamped(time.replace(microsecond=0), timedelta(seconds=1 if time.microsecond else 0))
    if time > datetime.now(UTC):
        # Each successor node would also be due, so nodes would be rotated repeatedly until that time.
        raise click.UsageError(
            "--created-before must not be in the future, because the new nodes would then be rotated"
            " again and again until that time."
        )
    return time


def _request_pool(cluster: AdminClient, pool: str, before: datetime | None) -> tuple[Json, str]:
    stamp = None if before is None else format_timestamp(before)
    cluster.annotate_nodepool(pool, lambda _: {names.DUE_BEFORE: stamp})
    if before is None:
        return {"nodeClaims": []}, f"NodePool {pool} no longer has a rotation request."
    claims = [parse_named(parse_nodeclaim, "NodeClaim", c) for c in cluster.list_nodeclaims(pool)]
    due = sorted(claim.name for claim in claims if claim.created < before and not claim.deleting)
    forecast = _forecast_request(cluster, pool, due)
    text = (
        f"Requested the rotation of the nodes in NodePool {pool} that were created before {stamp}"
        f" ({len(due)} of {len(claims)} nodes)."
    )
    return {"nodeClaims": due, **_as_json(forecast)}, _as_text(text, forecast)


def _request_claim(cluster: AdminClient, name: str, *, cancel: bool) -> tuple[Json, str]:
    pool = ""

    def compute_annotations(claim_json: Json) -> dict[str, str | None]:
        nonlocal pool
        claim = parse_named(parse_nodeclaim, "NodeClaim", claim_json)
        pool = claim.pool
        if not cancel and claim.deleting:
            raise click.ClickException(
                f"NodeClaim {name} is already being deleted, so it cannot be rotated."
            )
        return {names.DUE: None if cancel else names.TRUE}

    cluster.annotate_nodeclaim(name, compute_annotations)
    if cancel:
        return {}, f"NodeClaim {name} no longer has a rotation request."
    forecast = (
        _forecast_request(cluster, pool, [name])
        if pool
        else RequestEstimate(
            ("The NodeClaim does not belong to a NodePool, so it will not be rotated.",)
        )
    )
    return _as_json(forecast), _as_text(f"Requested the rotation of NodeClaim {name}.", forecast)


def _forecast_request(cluster: AdminClient, pool: str, requested: list[str]) -> RequestEstimate:
    """Predict when the ``requested`` NodeClaims will have been rotated, and what delays or blocks them.

    If the cluster cannot be read, the result describes the error and no exception is raised.
    """
    notes, now = list[str](), datetime.now(UTC)
    try:
        reader = OnDemandReader(Listing(cluster.connection, notes, {*REQUIRED_KINDS, "Node"}))
        if pool not in reader.snapshot.fleet.node_pools:
            return RequestEstimate((f"NodePool {pool} does not exist.",))
        # Finding the linked NodePools reads most objects, and is much faster to repeat than the estimate.
        reader.answer(lambda fleet: linked_pools(fleet, fleet.node_pools[pool], now))
        estimate = reader.answer(
            lambda fleet: estimate_request(fleet, fleet.node_pools[pool], frozenset(requested), now)
        )
    except (ClusterError, InputError) as error:
        # The annotation that requests the rotations is already written, so the command must not fail.
        why = (
            "The request is saved, but the command could not check whether anything will delay the "
            f"rotation: {error}"
        )
        return RequestEstimate((why,))
    return replace(estimate, notes=tuple(notes))


def _as_json(forecast: RequestEstimate) -> Json:
    return {
        "obstacles": forecast.obstacles,
        "doneBy": forecast.done_by,
        **({"notes": forecast.notes} if forecast.notes else {}),
    }


def _as_text(confirmation: str, forecast: RequestEstimate) -> str:
    lines = [
        confirmation,
        "The following may delay or prevent the rotation:"
        if forecast.obstacles
        else "Rotations start only while a maintenance window is open.",
    ]
    lines += [f"  {obstacle}" for obstacle in forecast.obstacles]
    if forecast.done_by is not None:
        done_by = format_timestamp(forecast.done_by)
        lines.append(f"If no rotation fails, the request will be completed by about {done_by}.")
    lines += [f"note: {note}" for note in forecast.notes]
    return "\n".join(lines)
