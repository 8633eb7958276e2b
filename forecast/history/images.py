"""Work out whether any node still runs a machine image, and when the last such node ended.

The NodeClaims show which nodes run now, so a gap in the history leaves only the time of the last end in
doubt. For an earlier time the history is the only evidence, and a gap at that time can hide a node.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final

from forecast.history.age_causes import AgeCause, why_not_rotated
from forecast.history.archive import Archive
from forecast.history.node_ages import NOT_RECORDED, RUNNING, NodeAge, Verdict
from forecast.history.period import EPOCH, Period
from forecast.history.unknowns import (
    MISSING_CLAIMS,
    SUCCESSOR_NOT_RECORDED,
    Unknown,
    missing_kind,
    unknowns_of,
)
from forecast.wording import counted
from hooks.protocol.suggestions import closest_names
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.name_lists import format_name_list
from hooks.values import value_class

_CLOCK_SKEW: Final = timedelta(minutes=5)


class ImageState(StrEnum):
    """Whether an image is in use at the end of the period, from the worst answer to the best."""

    RUNNING = "running"
    UNKNOWN = "unknown"
    NEVER_SEEN = "neverSeen"
    GONE = "gone"


@value_class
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
            return f"No node{scope} runs image {self.image}, and no known node has ever run it."
        last, when = self.last, f"at {period.moment(self.last.ended_by)}"
        if last.seen_at < last.ended_by:
            when = f"between {period.minute(last.seen_at)} and {period.moment(last.ended_by)}"
        return (
            f"Image {self.image} is gone{scope}. Its last {'known ' * (not self.is_last_certain)}node,"
            f" {last.node.node_claim}, ended {when}."
        )


@dataclass(frozen=True)
class ImageCheck:
    """The answer for each image that the user asked about, the worst first."""

    uses: Sequence[ImageUse]
    doubts: Sequence[Unknown]
    """The gaps that could hide a node that still runs one of the images."""

    @property
    def verdict(self) -> Verdict:
        """``over`` if a node runs one of the images, and ``within`` only if none can."""
        verdicts = {ImageState.RUNNING: Verdict.OVER, ImageState.UNKNOWN: Verdict.UNKNOWN}
        return verdicts.get(self.uses[0].state, Verdict.WITHIN)

    def summary(self) -> Iterator[str]:
        """Yield sentences that point out a possible typo, and say where the images still run."""
        for use in self.uses:
            if use.similar:
                yield f"Is {use.image} a typo? The closest known images are {', '.join(use.similar)}."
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
            is_open = not image and not self._has_ended(age) and self._is_launched(age)
            return Verdict.UNKNOWN if is_open else None
        if age.state == RUNNING and (self._is_past or self.archive.fleet.claims):
            return Verdict.OVER if age.seen_at == age.ended_by else Verdict.UNKNOWN
        return Verdict.WITHIN if self._has_ended(age) else Verdict.UNKNOWN

    def _has_ended(self, age: NodeAge) -> bool:
        if age.state == RUNNING:
            return False
        if age.ended_by < self.period.until:
            return True
        if age.state == NOT_RECORDED:
            # A file may contain only some of the NodeClaims, so only the cluster's own list is proof.
            return not self._is_past and "NodeClaim" in self.archive.complete_kinds
        return not self._is_past or age.seen_at == age.ended_by

    def _is_launched(self, age: NodeAge) -> bool:
        claim = self.archive.fleet.claims.get(age.node.node_claim)
        if claim is None or claim.node_name:
            return True
        return not any(
            kind == "Launched" and is_so != "True" for kind, is_so, _ in claim.conditions
        )

    def cause(self, age: NodeAge) -> AgeCause:
        """Return why a node still runs one of the images, or why that cannot be ruled out."""
        if not age.node.image_id:
            return AgeCause("ImageUnknown", "The image is not known (no status.imageID).")
        if self.verdict(age) is Verdict.UNKNOWN:
            return AgeCause("EndNotObserved", "Ran the image, and the input does not show an end.")
        if age.drain_started_at is not None and age.drain_started_at <= self.period.until:
            since = f"The drain started at {self.period.moment(age.drain_started_at)}."
            return AgeCause("Draining", "Still draining.", since)
        found = list(why_not_rotated(age, self.archive))
        return AgeCause.of_all(found) if found else AgeCause("NotReplaced", "Not replaced yet.")

    def check(self, ages: Sequence[NodeAge]) -> ImageCheck:
        """Return the answers. ``ages`` are the nodes of the whole history, up to the end of the period."""
        gaps = unknowns_of(self.archive, replace(self.period, since=EPOCH), ages)
        doubts = list(self._doubts(gaps))
        uses = (self._use(image, ages, gaps, has_doubts=bool(doubts)) for image in self.images)
        return ImageCheck(sorted(uses, key=lambda use: list(ImageState).index(use.state)), doubts)

    def _doubts(self, gaps: Sequence[Unknown]) -> Iterator[Unknown]:
        if "NodeClaim" in self.archive.missing_kinds:
            yield missing_kind("NodeClaim")
        for gap in gaps:
            if self._is_past:
                if _reaches(gap, self.period.until) and gap != missing_kind("NodeClaim"):
                    yield gap
            elif gap.code == MISSING_CLAIMS or (
                gap.code == SUCCESSOR_NOT_RECORDED and self._may_still_run(gap.objects)
            ):
                yield gap

    def _may_still_run(self, successors: Sequence[str]) -> bool:
        return "NodeClaim" not in self.archive.complete_kinds and any(
            record.successor.image_id in {"", *self.images}
            for record in self.archive.records
            if record.successor and record.successor.node_claim in successors
        )

    def _use(
        self, image: str, ages: Sequence[NodeAge], gaps: Sequence[Unknown], *, has_doubts: bool
    ) -> ImageUse:
        own = [age for age in ages if age.node.image_id == image]
        unnamed = [age for age in ages if not age.node.image_id]
        running = [age for age in own if self.verdict(age) is Verdict.OVER]
        if running:
            state = ImageState.RUNNING
        elif has_doubts or Verdict.UNKNOWN in map(self.verdict, (*own, *unnamed)):
            state = ImageState.UNKNOWN
        else:
            state = ImageState.GONE if own else ImageState.NEVER_SEEN
        last = max(own, key=lambda age: age.ended_by) if state is ImageState.GONE else None
        is_certain = last is not None and not (
            any(_reaches(gap, last.ended_by) for gap in gaps if not gap.routine)
            or any(age.state != RUNNING and age.ended_by > last.ended_by for age in unnamed)
        )
        similar = () if own else closest_names(image, {age.node.image_id for age in ages} - {""})
        return ImageUse(image, state, running, last, is_certain, similar)


def _reaches(gap: Unknown, at: datetime) -> bool:
    """Return whether the gap can hide a node that existed at the given time, or later in the period."""
    return gap.can_hide(ZERO) and (not gap.gaps or any(each.until >= at for each in gap.gaps))
