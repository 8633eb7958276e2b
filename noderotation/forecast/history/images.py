"""Work out whether any node still runs a machine image, and when the last such node ended.

The NodeClaims show which nodes run now, so a gap in the history leaves only the time of the last end in
doubt. For an earlier time the history is the only evidence, and a gap at that time can hide a node.
"""

import shlex
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from difflib import get_close_matches
from enum import StrEnum
from typing import Final

from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.policy.due import is_requested
from noderotation.forecast.history.age_causes import AgeCause, why_not_rotated
from noderotation.forecast.history.archive import Archive, is_same_uid
from noderotation.forecast.history.node_ages import NOT_RECORDED, RUNNING, NodeAge, Verdict
from noderotation.forecast.history.period import EPOCH, Period
from noderotation.forecast.history.unknowns import (
    SUCCESSOR_NOT_RECORDED,
    Unknown,
    missing_claims,
    missing_kind,
    unknowns_of,
)
from noderotation.forecast.wording import counted

_CLOCK_SKEW: Final = timedelta(minutes=5)
_TYPO_SIMILARITY: Final = 0.8


class ImageState(StrEnum):
    """Whether an image is in use at the end of the period, from the worst answer to the best."""

    RUNNING = "running"
    UNKNOWN = "unknown"
    NEVER_SEEN = "neverSeen"
    GONE = "gone"


@dataclass(frozen=True, slots=True)
class ImageUse:
    """What is known about the nodes with one image."""

    image: str
    state: ImageState
    running: Sequence[NodeAge]
    last: NodeAge | None
    """The node that ended last, if the image is gone."""
    is_last_certain: bool
    """Whether the history rules out that another node with the image ended later."""
    similar: Sequence[str]
    """The images that the user may have meant, if no known node has had this one."""

    def answer(self, period: Period, scope: str) -> str:
        """Return sentences that say whether the image is gone. ``scope`` names the chosen NodePools."""
        if self.running:
            verb = "runs" if len(self.running) == 1 else "run"
            return f"{counted(len(self.running), 'node')}{scope} still {verb} image {self.image}."
        if self.state is ImageState.UNKNOWN:
            return f"Cannot tell whether any node{scope} still runs image {self.image}."
        if self.last is None:
            return (
                f"No node{scope} runs image {self.image}, and the history has no node that ran it."
            )
        last = self.last
        when = f"at {period.moment(self.last.ended_by)}"
        if last.seen_at < last.ended_by:
            when = f"between {period.minute(last.seen_at)} and {period.moment(last.ended_by)}"
        which = "last" if self.is_last_certain else "last known"
        return (
            f"Image {self.image} is gone{scope}. Its {which} node,"
            f" {last.node.node_claim}, was deleted {when}."
        )


@dataclass(frozen=True)
class ImageCheck:
    """The answer for each image that the user asked about, the worst first."""

    uses: Sequence[ImageUse]
    doubts: Sequence[Unknown]
    """The gaps that could hide a node that still runs one of the images."""
    in_use: Counter[str]
    """The number of running nodes with each image."""
    next_step: str

    @property
    def verdict(self) -> Verdict:
        """``over`` if a node runs one of the images, and ``within`` only if none can."""
        verdicts = {ImageState.RUNNING: Verdict.OVER, ImageState.UNKNOWN: Verdict.UNKNOWN}
        return verdicts.get(self.uses[0].state, Verdict.WITHIN)

    def summary(self) -> Iterator[str]:
        """Yield sentences that point out a possible typo, and say where the images still run."""
        for use in self.uses:
            if meant := " or ".join(use.similar):
                yield f"{use.image} is not the exact ID of a known image. Did you mean {meant}?"
        if self.in_use and any(u.similar or u.state is ImageState.NEVER_SEEN for u in self.uses):
            counts = [f"{image} ({counted(n, 'node')})" for image, n in self.in_use.most_common()]
            yield f"Images in use: {format_name_list(counts, 3)}."
        pools = Counter(age.pool or "(none)" for use in self.uses for age in use.running)
        if len(pools) > 1:
            counts = [f"{pool} {count:,}" for pool, count in pools.most_common()]
            yield f"Nodes left, by NodePool: {format_name_list(counts)}."


@dataclass(frozen=True)
class ImageQuestion:
    """The images that the user asked about, and the evidence. The input shows the cluster at ``now``."""

    images: Sequence[str]
    archive: Archive
    period: Period
    now: datetime

    @property
    def _is_past(self) -> bool:
        return self.period.until < max(self.now, (self.archive.newest or self.now) - _CLOCK_SKEW)

    def verdict(self, age: NodeAge) -> Verdict | None:
        """Return whether the node still runs one of the images, or None if it is no node of theirs."""
        image = age.node.image_id
        if image not in self.images:
            if image or self._has_ended(age):
                return None
            # A NodeClaim without a machine runs no image. Any other node may run one of these.
            claim = self.archive.fleet.claims.get(age.node.node_claim)
            conditions = claim.conditions if claim is not None and not claim.node_name else ()
            if any(kind == "Launched" and is_so != "True" for kind, is_so, _ in conditions):
                return None
            return Verdict.UNKNOWN
        if age.state == RUNNING and (self._is_past or self.archive.fleet.claims):
            return Verdict.OVER if age.seen_at == age.ended_by else Verdict.UNKNOWN
        return Verdict.WITHIN if self._has_ended(age) else Verdict.UNKNOWN

    def _has_ended(self, age: NodeAge) -> bool:
        if age.state == RUNNING or self._is_listed(age):
            return False
        if age.ended_by < self.period.until:
            return True
        if age.state == NOT_RECORDED:
            # A file may contain only some of the NodeClaims, so only the cluster's own list is proof.
            return not self._is_past and "NodeClaim" in self.archive.complete_kinds
        return not self._is_past or age.seen_at == age.ended_by

    def _is_listed(self, age: NodeAge) -> bool:
        claim = self.archive.fleet.claims.get(age.node.node_claim)
        return claim is not None and is_same_uid(claim.name, claim.uid, age.node.uid)

    def _is_requested(self, age: NodeAge) -> bool:
        fleet = self.archive.fleet
        pool = fleet.node_pools.get(age.pool)
        claim = fleet.claims.get(age.node.node_claim)
        return bool(pool and claim and (claim.deleting or is_requested(pool, claim)))

    def cause(self, age: NodeAge) -> AgeCause:
        """Return why a node still runs one of the images, or why that cannot be ruled out."""
        if not age.node.image_id:
            return AgeCause("ImageUnknown", "The image is not known (no status.imageID).")
        if self.verdict(age) is Verdict.UNKNOWN:
            return AgeCause(
                "EndNotObserved",
                "The history records a deletion, but the NodeClaim is still listed."
                if self._is_listed(age)
                else "The node ran the image, and the input does not show its deletion.",
            )
        if age.drain_started_at is not None and age.drain_started_at <= self.period.until:
            since = f"The drain started at {self.period.moment(age.drain_started_at)}."
            return AgeCause("Draining", "The drain has not finished.", since)
        found = list(why_not_rotated(age, self.archive))
        if self._is_past:
            waiting = "The node was not yet replaced at that time."
        elif self._is_requested(age):
            waiting = "The rotation is requested, but the drain has not started."
        else:
            waiting = "The drain has not started, and there is no rotation request."
        return AgeCause.of_all(found or [AgeCause("NotReplaced", waiting)])

    def check(self, ages: Sequence[NodeAge]) -> ImageCheck:
        """Return the answers. ``ages`` are the nodes of the whole history, up to the end of the period."""
        gaps = unknowns_of(self.archive, replace(self.period, since=EPOCH), ages)
        doubts = list(self._doubts(gaps))
        uses = [self._use(image, ages, gaps, has_doubts=bool(doubts)) for image in self.images]
        uses.sort(key=lambda use: list(ImageState).index(use.state))
        running = [age for use in uses for age in use.running]
        return ImageCheck(uses, doubts, _images_in_use(ages), self._next_step(running))

    def _next_step(self, running: Sequence[NodeAge]) -> str:
        if not running or self._is_past:
            return ""
        if not any(age.governed for age in running):
            return "To write a RotationPolicy for these nodes, run `noderotation suggest`."
        left = [age for age in running if age.governed and not self._is_requested(age)]
        if not left:
            return "To follow the requested rotations, run `noderotation status`."
        pools = {age.pool for age in left}
        images = sorted({f"--image {shlex.quote(age.node.image_id)}" for age in left})
        target = pools.pop() if len(pools) == 1 else "--all-pools"
        command = f"noderotation rotate {target} {' '.join(images)}"
        return f"Once the node class selects another image, run `{command}`."

    def _doubts(self, gaps: Sequence[Unknown]) -> Iterator[Unknown]:
        if "NodeClaim" in self.archive.missing_kinds:
            yield missing_kind("NodeClaim")
        if not self._is_past:
            yield from missing_claims(self.archive)
        for gap in gaps:
            if self._is_past:
                if _reaches(gap, self.period.until) and gap != missing_kind("NodeClaim"):
                    yield gap
            elif gap.code == SUCCESSOR_NOT_RECORDED:
                # A complete list of NodeClaims would show a successor that still runs.
                if "NodeClaim" in self.archive.complete_kinds:
                    continue
                successors = (each.successor for each in self.archive.records if each.successor)
                images = {each.image_id for each in successors if each.node_claim in gap.objects}
                if not images.isdisjoint({"", *self.images}):
                    yield gap

    def _use(
        self, image: str, ages: Sequence[NodeAge], gaps: Sequence[Unknown], *, has_doubts: bool
    ) -> ImageUse:
        own = [age for age in ages if age.node.image_id == image]
        unnamed = [age for age in ages if not age.node.image_id]
        running = [age for age in own if self.verdict(age) is Verdict.OVER]
        meant = [] if own else [each for each in _images_in_use(ages) if _is_form_of(image, each)]
        if running:
            state = ImageState.RUNNING
        elif has_doubts or meant or Verdict.UNKNOWN in map(self.verdict, (*own, *unnamed)):
            state = ImageState.UNKNOWN
        else:
            state = ImageState.GONE if own else ImageState.NEVER_SEEN
        last = max(own, key=lambda age: age.ended_by) if state is ImageState.GONE else None
        is_certain = last is not None and not (
            any(_reaches(gap, last.ended_by) for gap in gaps if not gap.routine)
            or any(age.state != RUNNING and age.ended_by > last.ended_by for age in unnamed)
        )
        known = sorted({age.node.image_id for age in ages})
        similar = () if own else meant[:3] or get_close_matches(image, known, 1, _TYPO_SIMILARITY)
        return ImageUse(image, state, running, last, is_certain, similar)


def _images_in_use(ages: Sequence[NodeAge]) -> Counter[str]:
    return Counter(age.node.image_id for age in ages if age.state == RUNNING and age.node.image_id)


def _is_form_of(given: str, image: str) -> bool:
    """Return whether ``given`` is the image's ID in another case, or with one end cut off."""
    given = given.casefold().rstrip(".\u2026")
    image = image.casefold()
    return image.startswith(given) or image.endswith(given)


def _reaches(gap: Unknown, at: datetime) -> bool:
    """Return whether the gap can hide a node that existed at the given time, or later in the period."""
    return gap.can_hide(ZERO) and (not gap.gaps or any(each.until >= at for each in gap.gaps))
