"""Turn a user's rotation request into the NodeClaims that it selects and the annotations that record it.

``rotate``, its dry run and ``plan --rotate-image`` all use this module, so they select the same nodes.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Final

from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.urgent import UrgentRequest
from hooks.rotation.policy.due import is_requested
from hooks.rotation.policy.unrotatable import is_retired
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.wording import all_named, counted

_IMAGE_DRIFT: Final = r"AMI|Image|NodeClass|K8sVersion|^(Drifted)?$"
"""Matches the reasons of a Drifted condition that can mean a new image."""
_MAX_IMAGES_NAMED: Final = 20


class UnknownImageError(ValueError):
    """No node has an image that the user has named. The message lists the images that exist."""


@dataclass(frozen=True, slots=True)
class Selectors:
    """The conditions that a NodeClaim must all meet. It needs only one of the ``images``."""

    pool: str | None = None
    claim: str | None = None
    images: tuple[str, ...] = ()
    drifted: bool = False
    created_before: datetime | None = None

    def match(self, claim: Claim) -> bool:
        """Return whether the NodeClaim meets every condition."""
        return (
            self.pool in {None, claim.pool}
            and self.claim in {None, claim.name}
            and (not self.images or claim.revision.image in self.images)
            and (claim.drifted or not self.drifted)
            and (self.created_before is None or claim.created < self.created_before)
        )


@dataclass(frozen=True, slots=True)
class Request:
    """The NodeClaims that a user wants replaced, and the annotations that make them due."""

    claims: tuple[Claim, ...]
    """The selected NodeClaims, including those that are already being deleted."""
    cutoffs: Mapping[str, datetime] = field(default_factory=dict)
    """The time for the ``due-before`` annotation, by NodePool name."""
    marked: tuple[Claim, ...] = ()
    """The NodeClaims that get the ``due`` annotation."""
    warnings: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    urgent: Mapping[str, UrgentRequest] = field(default_factory=dict)
    """With ``--now``, the nodes that need no maintenance window, by NodePool name."""

    @property
    def pools(self) -> list[str]:
        """The names of the NodePools that the request affects."""
        return sorted({*self.cutoffs, *(claim.pool for claim in self.claims)})

    @property
    def now_until(self) -> datetime | None:
        """When the window of ``--now`` ends, or None if the request has none."""
        return max((each.until for each in self.urgent.values()), default=None)

    def cutoff_of(self, pool: Pool) -> datetime:
        """Return the NodePool's new ``due-before`` time, which never shrinks an earlier request."""
        return max(pool.due_before, self.cutoffs[pool.name])

    def with_now(self, since: datetime, until: datetime) -> Request:
        """Return the request with a window of its own between the two times."""
        claims = defaultdict(set)
        for claim in self.claims:
            if not claim.deleting:
                claims[claim.pool].add(claim.name)
        urgent = {pool: UrgentRequest(since, until, frozenset(claims[pool])) for pool in claims}
        return replace(self, urgent=urgent)

    def urgent_of(self, pool: Pool, existing: Iterable[str]) -> UrgentRequest:
        """Return the NodePool's new ``rotate-now``, with the ``existing`` NodeClaims of an open request."""
        request = self.urgent[pool.name]
        earlier = pool.urgent
        if earlier is None or not earlier.is_open(request.since):
            return request
        claims = request.claims | earlier.claims.intersection(existing)
        return UrgentRequest(request.since, max(request.until, earlier.until), claims)

    def applied_to(self, fleet: Fleet) -> Fleet:
        """Return the cluster's objects with the annotations of this request."""
        marked = {(claim.name, claim.uid) for claim in self.marked}
        pools = {
            name: replace(pool, due_before=self.cutoff_of(pool)) if name in self.cutoffs else pool
            for name, pool in fleet.node_pools.items()
        }
        for name in self.urgent.keys() & pools.keys():
            pools[name] = replace(pools[name], rotate_now=self.urgent_of(pools[name], fleet.claims))
        claims = {
            name: replace(claim, due_requested=True) if (name, claim.uid) in marked else claim
            for name, claim in fleet.claims.items()
        }
        return replace(fleet, node_pools=pools, claims=claims)


def build_request(selectors: Selectors, fleet: Fleet, now: datetime) -> Request:
    """Return the request for the NodeClaims that exist in ``fleet``. ``now`` is the cluster's own time.

    Raise :class:`UnknownImageError` if no node has one of the images.
    """
    scope = [c for _, c in sorted(fleet.claims.items()) if selectors.pool in {None, c.pool}]
    # An image that no node has may be a typo, which would leave the intended nodes running.
    known = {claim.revision.image for claim in scope if claim.revision.image}
    missing = " or ".join(repr(image[:300]) for image in selectors.images if image not in known)
    if missing:
        where = f" of NodePool {selectors.pool}" if selectors.pool else ""
        text = f"No node{where} has the image {missing}. {describe_images(scope)}"
        if known.intersection(selectors.images):
            text += f" Nothing was requested. Run the command again without {missing}."
        raise UnknownImageError(text)
    claims = tuple(filter(selectors.match, scope))
    cutoffs = {}
    if selectors.created_before is not None and not (selectors.images or selectors.drifted):
        # A later time would also select the nodes that are created after the request.
        cutoff = min(selectors.created_before, now.replace(microsecond=0))
        pools = {selectors.pool, *(claim.pool for claim in claims)}
        cutoffs = {name: cutoff for name in fleet.node_pools if name in pools}
    notes = [
        f"An earlier request for the nodes of NodePool {name} created before"
        f" {format_timestamp(earlier)} still applies. To withdraw it, run"
        f" `noderotation rotate {name} --cancel`."
        for name, cutoff in cutoffs.items()
        if (earlier := fleet.node_pools[name].due_before) > cutoff
    ]
    if selectors.images and (unknown := [c.name for c in scope if not c.revision.image]):
        notes.append(
            "These NodeClaims have no status.imageID yet, so the request leaves them out:"
            f" {format_name_list(unknown)}."
        )
    staying = [claim for claim in claims if not claim.deleting]
    marked = tuple(c for c in staying if c.created >= cutoffs.get(c.pool, c.created))
    # A retired NodePool launches no node, so its image says nothing about the successors.
    retired = {pool.name for pool in fleet.pools() if is_retired(pool)}
    replaced_in_place = [claim for claim in staying if claim.pool not in retired]
    warnings = _same_image_warnings(replaced_in_place, scope, by_image=bool(selectors.images))
    return Request(claims, cutoffs, marked, tuple(warnings), tuple(notes))


def requested_claims(fleet: Fleet, pool: Pool) -> list[Claim]:
    """Return the NodePool's NodeClaims to which a ``due`` or ``due-before`` annotation applies."""
    return [claim for claim in fleet.claims_of(pool.name) if is_requested(pool, claim)]


def describe_images(claims: Iterable[Claim]) -> str:
    """Return a sentence that lists the images of the NodeClaims."""
    counts = Counter(claim.revision.image for claim in claims if claim.revision.image)
    # ascii() escapes control codes, which would otherwise reach the terminal.
    found = [f"{ascii(image)[1:-1]} ({counted(n, 'node')})" for image, n in counts.most_common()]
    if not found:
        return "No NodeClaim has a status.imageID."
    return f"The nodes have these images: {format_name_list(found, _MAX_IMAGES_NAMED)}."


def _has_image_drift(claim: Claim) -> bool:
    reason = next((reason for kind, *_, reason in claim.conditions if kind == "Drifted"), "")
    return claim.drifted and re.search(_IMAGE_DRIFT, reason) is not None


def _same_image_warnings(
    selected: Iterable[Claim], claims: Sequence[Claim], *, by_image: bool
) -> Iterator[str]:
    """Yield a warning for each image of the ``selected`` nodes that Karpenter appears to still launch."""
    pools_by_image: defaultdict[str, list[str]] = defaultdict(list)
    for pool, image in sorted({(c.pool, c.revision.image) for c in selected if c.revision.image}):
        peers = [c for c in claims if c.pool == pool and c.revision.image and not c.deleting]
        newest = max((c for c in peers if c.revision.image == image), key=lambda c: c.created)
        # Another instance type can have another image all along, for its architecture or its GPU.
        # A newer node with image drift proves nothing: the node class may have been rolled back.
        is_superseded = any(
            c.created > newest.created
            and c.instance_type == newest.instance_type
            and not _has_image_drift(c)
            for c in peers
        )
        if not is_superseded and not (_has_image_drift(newest) if by_image else newest.drifted):
            pools_by_image[image].append(pool)
    for image, pools in pools_by_image.items():
        yield (
            f"New nodes in {all_named('NodePool', pools)} will probably get the same image, {image}, because"
            " Karpenter does not report that image as outdated. For a new image, update the node class first."
        )
