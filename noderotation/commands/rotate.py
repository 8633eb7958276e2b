"""Implement ``noderotation rotate``, which requests that nodes be rotated in the next maintenance windows.

The command only writes the ``due-before`` annotation on NodePools and the ``due`` annotation on
NodeClaims. The rotations still wait for a maintenance window, must pass the usual safety checks, and run in
the usual order. With ``--now``, the NodePool annotation ``rotate-now`` opens a window for these nodes.
"""

import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta, tzinfo
from functools import partial
from typing import Final, NamedTuple

import click

from hooks import names
from hooks.cluster.admin import AdminClient, server_time
from hooks.cluster.errors import ClusterError, NotFound, Refused
from hooks.cluster.parsing import parse_named
from hooks.cluster.responses import Json
from hooks.protocol.karpenter import parse_nodeclaim, parse_nodepool
from hooks.rotation.model.durations import ALWAYS, format_timestamp
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.urgent import MAX_DURATION
from hooks.rotation.policy.zones import load_zone
from hooks.rotation.state.records import to_annotation
from noderotation.console import InputError, print_result, print_text, printable
from noderotation.flags.pool_choice import change_pools, pool_choice_flags, require_pool_choice
from noderotation.flags.request import deadline_flag, parse_created_before, parse_deadline
from noderotation.flags.shared import all_flag, cluster_flags, grouped
from noderotation.flags.values import duration_flag, zone_flag
from noderotation.forecast.look_ups import look_up_workloads
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.model.plan.plan import ExistingNodes, initial_states_of
from noderotation.forecast.model.requests.estimate import (
    RequestEstimate,
    affected_pools,
    estimate_request,
    starting_point,
)
from noderotation.forecast.model.requests.request import (
    Request,
    Selectors,
    UnknownImageError,
    build_request,
    requested_claims,
)
from noderotation.forecast.model.requests.urgent import commands_for_dead_pods, urgent_warnings
from noderotation.inputs.access import Access
from noderotation.inputs.claim_names import claim_name_of
from noderotation.inputs.cluster_reading import OnDemandReader, read_all_pools
from noderotation.inputs.heartbeat import read_standstill
from noderotation.inputs.listing import REQUIRED_KINDS, Listing
from noderotation.output import rollout, rollout_json

_DEFAULT_DURATION: Final = timedelta(hours=8)
_MAX_URGENT_NODES: Final = 1000
"""The names of more NodeClaims would take too much of the space for a NodePool's annotations."""


class _Wish(NamedTuple):
    """The nodes that the user wants replaced, by when, and the time zone of the answer."""

    selectors: Selectors
    by: datetime | None
    zone: tzinfo


class _Now(NamedTuple):
    """How long the nodes need no maintenance window, and whether to ask for confirmation."""

    span: timedelta
    asks: bool


def _parse_now(*, at_once: bool, span: timedelta | None, yes: bool) -> _Now | None:
    if at_once:
        return _Now(span or _DEFAULT_DURATION, asks=not yes)
    if span is not None or yes:
        raise click.UsageError(f"{'--yes' if yes else '--for'} applies only to --now.")
    return None


def _parse_wish(
    *,
    pool: str | None,
    all_pools: bool,
    claim: str | None,
    images: tuple[str, ...],
    drifted: bool,
    created_before: str | None,
    by: str | None,
    timezone: str,
) -> _Wish:
    if claim is None:
        require_pool_choice(pool, all_pools=all_pools)
    elif pool is not None or all_pools:
        raise click.UsageError(
            "--claim already names the node. Remove the NodePool's name and --all-pools."
        )
    now, zone = datetime.now(UTC), load_zone(timezone)
    before = parse_created_before(created_before, now, zone)
    return _Wish(
        Selectors(pool, claim, images, drifted, before),
        parse_deadline(by, now, zone),
        zone,
    )


@click.command(name="rotate")
@pool_choice_flags
@click.option(
    "--image",
    "images",
    metavar="ID",
    multiple=True,
    help="Select the nodes with this image, as in the NodeClaim's status.imageID. Repeatable.",
)
@click.option("--drifted", is_flag=True, help="Select the nodes that Karpenter reports as Drifted.")
@click.option(
    "--created-before",
    metavar="TIME",
    help="Select the nodes created before this time. Write now, an RFC 3339 time, or a date, which"
    " means 00:00.",
)
@click.option("--claim", "--node", metavar="NAME", help="Select only this NodeClaim or Node.")
@click.option(
    "--now",
    "at_once",
    is_flag=True,
    help="Rotate these nodes at once, ignoring the maintenance windows and drift.soak.",
)
@duration_flag(
    "--for",
    "span",
    least=timedelta(minutes=1),
    most=MAX_DURATION,
    help="How long --now applies. The default is 8h.",
)
@click.option("--yes", is_flag=True, help="With --now, do not ask for confirmation.")
@deadline_flag
@zone_flag(
    default="UTC", show_default=True, help="The time zone in which times are read and shown."
)
@click.option("--dry-run", is_flag=True, help="Show the result, but change nothing.")
@click.option(
    "--cancel",
    is_flag=True,
    help="Cancel all earlier requests for the NodePool, for all NodePools, or for the NodeClaim.",
)
@all_flag("Print everything, instead of one screen.", "complete")
@cluster_flags
@grouped("wish", _parse_wish)
@grouped("now", _parse_now)
def command(
    *,
    wish: _Wish,
    now: _Now | None,
    dry_run: bool,
    cancel: bool,
    complete: bool,
    access: Access,
    output: str,
) -> None:
    """Request that nodes be rotated in the next maintenance windows.

    Use this command to replace nodes early, for example because their image has a CVE. Name a NodePool
    (POOL) or give --all-pools, and select nodes with --image, --drifted or --created-before. A node must
    match all of these flags that you give. Nodes that are created later are never selected.

    The rotations still respect PodDisruptionBudgets, pauses, holds and all safety checks. They also wait
    for a maintenance window, unless you add --now for a rollback or an urgent patch. To roll back, pin the
    good image in the node class first, and pass the bad one as --image.

    The command needs a cluster, even with --dry-run. To preview a request on files, without --now, run
    `noderotation plan FILE --rotate-image ID`.
    """
    selectors, by, zone = wish
    asks = now is not None and now.asks and not dry_run
    _check_combination(
        selectors, cancel=cancel, has_deadline=by is not None, has_now=now is not None, asks=asks
    )
    with access.connect() as cluster:
        if selectors.claim is not None:
            selectors = replace(selectors, claim=claim_name_of(cluster, selectors.claim))
        if cancel:
            print_result(output, *_cancel(cluster, selectors, dry_run=dry_run))
            return
        if (standstill := read_standstill(cluster.connection)) is not None:
            print_text(standstill.warning, err=output == "json")
        server_now = server_time(cluster.connection) or datetime.now(UTC)
        fleet = _read_nodeclaims(cluster, selectors)
        request = _request_of(selectors, fleet, server_now)
        if selectors.created_before is not None:
            selectors = replace(selectors, created_before=min(selectors.created_before, server_now))
        if now is not None:
            request = _with_now(request, server_now, now.span)
        save = partial(_save, cluster, request, selectors.created_before or server_now, fleet)
        # A request with --now is saved only after the user has seen what it will do.
        is_preview = dry_run or bool(request.urgent)
        if not is_preview:
            for line in rollout.warning_lines(request):
                print_text(line, err=output == "json")
            save()
        answer = rollout.Answer(selectors, request, RequestEstimate(), zone, is_preview)
        answer = _with_estimate(cluster, answer, by, must_succeed=dry_run)
        text = rollout.as_text(answer, complete=complete)
        if is_preview and not dry_run:
            _confirm(text, asks=asks, err=output == "json")
            save()
            answer = answer._replace(is_preview=False)
            text = (
                f"{rollout.confirmation(answer)} Run `noderotation status` to follow the rotations."
            )
    print_result(output, rollout_json.as_json(answer), text)
    _print_commands(() if output == "json" else answer.commands)
    if dry_run and by:
        raise click.exceptions.Exit(rollout.exit_status(answer.estimate))


def _has_terminal() -> bool:
    return sys.stdin is not None and sys.stdin.isatty()


def _with_now(request: Request, now: datetime, span: timedelta) -> Request:
    since = now.replace(microsecond=0)
    request = request.with_now(since, since + span)
    for pool, urgent in request.urgent.items():
        if len(urgent.claims) > _MAX_URGENT_NODES:
            raise click.ClickException(
                f"The request covers {len(urgent.claims):,} nodes of NodePool {pool}, but --now takes at"
                f" most {_MAX_URGENT_NODES:,}. Select fewer nodes with --created-before."
            )
    return request


def _confirm(preview: str, *, asks: bool, err: bool) -> None:
    print_text(preview, err=err)
    if asks and not click.confirm("Rotate these nodes now?", err=True):
        raise click.ClickException("Nothing was requested.")


def _print_commands(commands: Sequence[str]) -> None:
    if commands:
        print_text(
            "Some Pods on these nodes are not Ready, and their PodDisruptionBudgets refuse the eviction."
            " They block each drain until you delete them:"
        )
    for each in commands:
        # A wrapped command could not be pasted.
        click.echo(f"  {printable(each)}")


def _with_estimate(
    cluster: AdminClient, answer: rollout.Answer, by: datetime | None, *, must_succeed: bool
) -> rollout.Answer:
    notes = list(answer.request.notes)
    try:
        listing = Listing(cluster.connection, notes, {*REQUIRED_KINDS, "Node"})
        return _estimate(listing, answer, by)._replace(notes=notes)
    except (ClusterError, InputError) as error:
        if must_succeed:
            raise
        # A request needs no permission for the objects that the estimate reads.
        subject = "The command" if answer.is_preview else "The request is saved, but the command"
        failure = f"{subject} could not check whether anything will delay the rotation: {error}"
        return answer._replace(notes=notes, failure=failure)


def _check_combination(
    selectors: Selectors, *, cancel: bool, has_deadline: bool, has_now: bool, asks: bool
) -> None:
    """Raise UsageError if the flags contradict each other, select no node, or need a missing terminal."""
    flags = {
        "--image": selectors.images,
        "--drifted": selectors.drifted,
        "--created-before": selectors.created_before,
    }
    given = next((flag for flag, value in flags.items() if value), None)
    if given and selectors.claim is not None:
        raise click.UsageError(
            f"{given} applies to a NodePool, and cannot be combined with --claim."
        )
    if cancel and (given or has_deadline):
        raise click.UsageError(
            f"--cancel withdraws every request, however its nodes were selected. Remove {given or '--by'}."
        )
    if not (given or cancel or selectors.claim is not None):
        raise click.UsageError(
            "Select the nodes to rotate: add --image ID, --drifted or --created-before TIME. For every"
            " node, add `--created-before now`. For one node, write `noderotation rotate --node NAME`."
        )
    if cancel and has_now:
        raise click.UsageError("--cancel also withdraws a request made with --now. Remove --now.")
    if asks and not _has_terminal():
        raise click.UsageError(
            "--now asks for confirmation, but there is no terminal. Add --dry-run to see what it would"
            " do, or --yes to go ahead."
        )


def _read_nodeclaims(cluster: AdminClient, selectors: Selectors) -> Fleet:
    """Read only the NodePools and NodeClaims, so that a request needs no permission for other kinds."""
    parse_claim = partial(parse_named, parse_nodeclaim, "NodeClaim")
    if selectors.claim is None:
        name = selectors.pool
        items = cluster.list_nodepools() if name is None else [cluster.read_nodepool(name)]
        pools = [parse_named(parse_nodepool, "NodePool", item) for item in items]
        claims = list(map(parse_claim, cluster.list_nodeclaims(name)))
    else:
        pools, claims = [], [parse_claim(cluster.read_nodeclaim(selectors.claim))]
        # The rest of the NodePool only adds evidence about the image of new nodes.
        with suppress(Refused):
            claims += map(parse_claim, cluster.list_nodeclaims(claims[0].pool))
    return Fleet((), {pool.name: pool for pool in pools}, {c.name: c for c in claims}, {})


def _request_of(selectors: Selectors, fleet: Fleet, now: datetime) -> Request:
    if selectors.claim is not None and fleet.claims[selectors.claim].deleting:
        raise click.ClickException(
            f"NodeClaim {selectors.claim} is already being deleted, so it cannot be rotated."
        )
    try:
        return build_request(selectors, fleet, now)
    except UnknownImageError as error:
        raise click.ClickException(str(error)) from None


def _save(cluster: AdminClient, request: Request, created_before: datetime, fleet: Fleet) -> None:
    def with_cutoff(current: Json) -> dict[str, str]:
        pool = parse_named(parse_nodepool, "NodePool", current)
        return {names.DUE_BEFORE: format_timestamp(request.cutoff_of(pool))}

    def with_urgent(current: Json) -> dict[str, str]:
        pool = parse_named(parse_nodepool, "NodePool", current)
        return {names.ROTATE_NOW: to_annotation(request.urgent_of(pool, fleet.claims))}

    def save_pool(name: str) -> None:
        if name in request.cutoffs:
            cluster.annotate_nodepool(name, with_cutoff)
        unmarked = (c for c in request.marked if c.pool == name and not c.due_requested)
        _set_due(cluster, unmarked, names.TRUE)
        if name in request.urgent:
            cluster.annotate_nodepool(name, with_urgent)

    try:
        change_pools(request.pools, save_pool)
    except click.ClickException as error:
        raise click.ClickException(
            f"{error.message} To leave out the nodes that are created in the meantime, use"
            f" `--created-before {format_timestamp(created_before)}`."
        ) from error


def _set_due(cluster: AdminClient, claims: Iterable[Claim], value: str | None) -> None:
    """Set or remove the ``due`` annotation, unless the NodeClaim is gone or another one has its name."""

    def annotations(uid: str, current: Json) -> dict[str, str | None]:
        return {names.DUE: value} if current["metadata"].get("uid") == uid else {}

    for done, claim in enumerate(claims):
        try:
            with suppress(NotFound):
                cluster.annotate_nodeclaim(claim.name, partial(annotations, claim.uid))
        except ClusterError as error:
            if not done:
                raise
            raise ClusterError(
                f"{error} (at NodeClaim {claim.name}, after changing {done} of the NodePool's NodeClaims)"
            ) from error


def _cancel(cluster: AdminClient, selectors: Selectors, *, dry_run: bool) -> tuple[Json, str]:
    result = rollout_json.subject_json(selectors, []) | ({"dryRun": True} if dry_run else {})
    try:
        fleet = _read_nodeclaims(cluster, selectors)
        marked = [c for c in fleet.claims.values() if c.due_requested and selectors.match(c)]
        pools = _remove_requests(cluster, fleet, marked, dry_run=dry_run)
    except Refused as error:
        if selectors.pool is None or dry_run:
            raise
        # The request for a whole NodePool needs no permission for NodeClaims.
        cluster.annotate_nodepool(selectors.pool, _without_requests)
        note = f"Requests made with --image, --drifted or --claim may remain, because {error}"
        text = f"NodePool {selectors.pool} no longer has a --created-before request. {note}"
        return result | {"notes": [note]}, text
    if selectors.claim is None:
        claims = [claim for pool in fleet.pools() for claim in requested_claims(fleet, pool)]
        result |= {} if selectors.pool else {"nodePools": pools}
        return result, rollout.cancellation(selectors, pools, claims, dry_run=dry_run)
    claim = fleet.claims[selectors.claim]
    pool = Pool(claim.pool)
    with suppress(ClusterError):
        pool = parse_named(parse_nodepool, "NodePool", cluster.read_nodepool(claim.pool))
    if pool.urgent is not None and not dry_run:
        cluster.annotate_nodepool(pool.name, partial(_without_urgent_claim, claim.name))
    if claim.created < pool.due_before:
        return result | {"dueWithNodePool": True}, (
            f"NodeClaim {claim.name} will still be rotated, because a request for its whole NodePool"
            f" covers it. To cancel that request, run `noderotation rotate {pool.name} --cancel`."
        )
    return result, rollout.cancellation(selectors, pools, marked, dry_run=dry_run)


def _without_requests(_: Json) -> dict[str, None]:
    return {names.DUE_BEFORE: None, names.ROTATE_NOW: None}


def _without_urgent_claim(claim: str, current: Json) -> dict[str, str | None]:
    urgent = parse_named(parse_nodepool, "NodePool", current).urgent
    if urgent is None:
        return {}
    others = urgent.claims - {claim}
    return {names.ROTATE_NOW: to_annotation(replace(urgent, claims=others)) if others else None}


def _remove_requests(
    cluster: AdminClient, fleet: Fleet, marked: Sequence[Claim], *, dry_run: bool
) -> list[str]:
    """Remove the requests from the NodePools and the ``marked`` NodeClaims. Return the affected NodePools."""
    annotated = set()
    for pool in fleet.pools():
        # A request with an invalid time is removed too.
        is_invalid = names.DUE_BEFORE in dict(pool.invalid_values)
        if pool.due_before > ALWAYS or is_invalid or pool.rotate_now is not None:
            annotated.add(pool.name)

    def cancel_pool(name: str) -> None:
        if name in annotated:
            cluster.annotate_nodepool(name, _without_requests)
        _set_due(cluster, (claim for claim in marked if claim.pool == name), None)

    pools = sorted(annotated | {claim.pool for claim in marked})
    if not dry_run:
        change_pools(pools, cancel_pool)
    return pools


def _estimate(listing: Listing, answer: rollout.Answer, by: datetime | None) -> rollout.Answer:
    request = answer.request
    now = datetime.now(UTC).replace(microsecond=0)
    # The cluster's clock can differ from this machine's, and the request counts from the cluster's time.
    now = next((each.since for each in request.urgent.values()), now)

    def estimated(fleet: Fleet, known: ExistingNodes) -> rollout.Answer:
        estimate = estimate_request(fleet, request, now, Assumptions(), by, known)
        if not request.urgent:
            return answer._replace(estimate=estimate)
        warnings = (*request.warnings, *urgent_warnings(fleet, request, now))
        return answer._replace(
            request=replace(request, warnings=warnings),
            estimate=estimate,
            commands=commands_for_dead_pods(fleet, request.claims),
        )

    if len(request.pools) > 1:
        return estimated(read_all_pools(listing).fleet, {})
    # The reader repeats a question while objects are missing, so the cheapest questions come first.
    reader = OnDemandReader(listing)
    start = partial(starting_point, request=request, now=now)
    reader.answer(partial(look_up_workloads, pools=request.pools, now=now))
    pools = reader.answer(lambda fleet: affected_pools(start(fleet), request, now))
    reader.answer(partial(look_up_workloads, pools=pools, now=now))
    states = reader.answer(lambda fleet: initial_states_of(start(fleet), now, pools))
    return reader.answer(partial(estimated, known={e.obs.pool.name: e.lives for e in states}))
