"""Preview a rotation request for ``noderotation plan --rotate-image`` and ``plan --by``."""

from datetime import datetime

import click

from hooks.rotation.model.durations import ALWAYS
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.policy.zones import load_zone
from noderotation.console import has_caveat
from noderotation.flags.request import PreviewFlags, parse_deadline
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.model.requests.estimate import estimate_request
from noderotation.forecast.model.requests.request import (
    Request,
    Selectors,
    UnknownImageError,
    build_request,
    describe_images,
    requested_claims,
)
from noderotation.forecast.snapshot import Snapshot
from noderotation.output.rollout import Answer


def preview(
    asked: PreviewFlags,
    pool: str | None,
    snapshot: Snapshot,
    now: datetime,
    assumed: Assumptions,
    *,
    with_drifted: bool,
) -> Answer:
    """Return what ``rotate --dry-run`` would answer.

    A deadline without images applies to the requests that the cluster already has, or else to the
    Drifted nodes. ``with_drifted`` makes it apply to both.
    """
    selectors, by = Selectors(pool, images=asked.images), asked.by
    fleet, zone = snapshot.fleet, load_zone(assumed.working_zone or "UTC")
    deadline = parse_deadline(by, now, zone)
    pools = [each for each in fleet.pools() if pool in {None, each.name}]
    if selectors.pool is not None and not pools:
        raise click.BadParameter(
            f"There is no NodePool named {selectors.pool[:253]!r}. The NodePools are:"
            f" {format_name_list(list(fleet.node_pools))}.",
            param_hint="--pool",
        )
    if selectors.images:
        try:
            request = build_request(selectors, fleet, now)
        except UnknownImageError as error:
            raise click.BadParameter(str(error), param_hint="--rotate-image") from None
    else:
        request = Request(tuple(claim for pool in pools for claim in requested_claims(fleet, pool)))
        drifted = [claim for pool in pools for claim in fleet.claims_of(pool.name) if claim.drifted]
        if drifted and (with_drifted or not request.claims):
            # Nothing is marked, because the question is what happens without a further request.
            request = Request((*drifted, *(claim for claim in request.claims if not claim.drifted)))
            selectors = Selectors(pool, drifted=True)
    if not request.claims and not any(pool.due_before > ALWAYS for pool in pools):
        raise click.UsageError(
            "No node has a rotation request or is Drifted. To check the deadline for the next image, add"
            " --new-image. For an image that nodes have now, add --rotate-image ID."
            f" {describe_images(filter(selectors.match, fleet.claims.values()))}"
        )
    estimate = estimate_request(fleet, request, now, assumed, deadline)
    notes = [
        *request.notes,
        *(str(note) for note in snapshot.inputs.notes if note.topic in {None, "wrong kind"}),
    ]
    return Answer(
        selectors,
        request,
        estimate,
        zone,
        is_preview=True,
        notes=notes,
        is_partial=has_caveat(),
        opening=[note.text for note in snapshot.inputs.notes if note.topic == "not running"],
    )
