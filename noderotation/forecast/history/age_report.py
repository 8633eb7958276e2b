"""Build the result of ``noderotation report``: which nodes were too old, or still run an image."""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cached_property

from hooks.history.model import BlockedBy, Outcome
from hooks.history.records import describe_forced_pods
from hooks.rotation.model.durations import ZERO, format_human_duration
from noderotation.forecast.history.age_causes import AgeCause, cause_of
from noderotation.forecast.history.archive import Archive
from noderotation.forecast.history.images import ImageCheck, ImageQuestion
from noderotation.forecast.history.incidents import PoolIncident, incidents_of, summarize_incidents
from noderotation.forecast.history.node_ages import RUNNING, NodeAge, Verdict, node_ages
from noderotation.forecast.history.outcomes import describe_counts
from noderotation.forecast.history.period import EPOCH, Period, format_age
from noderotation.forecast.history.unknowns import Unknown, time_after_period, unknowns_of
from noderotation.forecast.wording import counted


@dataclass(frozen=True, slots=True)
class Row:
    """One node of the report. The verdict is the worse of those on its age and its image, if there is any."""

    age: NodeAge
    verdict: Verdict | None
    cause: AgeCause | None


@dataclass(frozen=True)
class AgeReport:
    """The nodes of a period, oldest first, and what is not known about the period."""

    period: Period
    limit: timedelta | None
    pools: Sequence[str]
    """The NodePools that the user selected, or nothing for all NodePools."""
    rows: Sequence[Row]
    unknowns: Sequence[Unknown]
    notes: Sequence[str]
    incidents: Sequence[PoolIncident]
    origin: str
    images: ImageCheck | None
    forced_pods: Sequence[str] = ()
    """The Pods that Karpenter deleted without an eviction in the rotations of the period."""

    @property
    def is_about_ages(self) -> bool:
        """Whether the report lists all nodes, and not only those that may have one of the images."""
        return self.limit is not None or self.images is None

    def is_serious(self, unknown: Unknown) -> bool:
        """Return whether the gap could hide a node that is over the limit or still runs an image."""
        return unknown.can_hide(self.limit) or bool(self.images and unknown in self.images.doubts)

    @cached_property
    def findings(self) -> list[Row]:
        """The nodes that are over the limit or run an image, followed by those that may be or do."""
        rows = (row for row in self.rows if row.cause is not None)
        return sorted(rows, key=lambda row: row.verdict is not Verdict.OVER)

    @cached_property
    def verdicts(self) -> Counter[Verdict | None]:
        """The number of nodes with each verdict on their age."""
        return Counter(row.age.verdict(self.limit) for row in self.rows)

    @cached_property
    def ended(self) -> Counter[str]:
        """The number of nodes that ended in the period, by outcome."""
        return Counter(row.age.state for row in self.rows if row.age.state != RUNNING)

    @property
    def running(self) -> int:
        """The number of nodes that existed at the end of the period."""
        return len(self.rows) - self.ended.total()

    @property
    def in_window(self) -> int:
        """The number of nodes whose rotation started inside a maintenance window."""
        return sum(row.age.in_window is True for row in self.rows)

    @property
    def rotated(self) -> int:
        """The number of nodes that noderotation rotated."""
        return self.ended[Outcome.ROTATED]

    @property
    def verdict(self) -> Verdict | None:
        """The worse of the verdicts on the ages and on the images, or None if nothing was asked."""
        return _worst(self.age_verdict, self.images.verdict if self.images else None)

    @property
    def age_verdict(self) -> Verdict | None:
        """Whether any node was over the limit. ``within`` needs proof that no node can have been."""
        if self.limit is None:
            return None
        if self.verdicts[Verdict.OVER]:
            return Verdict.OVER
        is_open = self.verdicts[Verdict.UNKNOWN] or any(
            each.can_hide(self.limit) for each in self.unknowns
        )
        return Verdict.UNKNOWN if is_open else Verdict.WITHIN

    @property
    def answers(self) -> list[str]:
        """The answer about each image and the answer about the ages, the worst first."""
        if self.images is None:
            return [self._age_answer]
        images = [use.answer(self.period, self._scope) for use in self.images.uses]
        ages = [self._age_answer] if self.limit else []
        return images + ages if self.images.verdict is self.verdict else ages + images

    @property
    def _scope(self) -> str:
        return f" in {', '.join(self.pools)}" if self.pools else ""

    @property
    def _age_answer(self) -> str:
        if self.limit is None:
            return f"{self.oldest or 'No node is known.'} Add --max-age to check a limit."
        limit = format_human_duration(self.limit)
        total = counted(len(self.rows), "node")
        over = self.verdicts[Verdict.OVER]
        unsure = self.verdicts[Verdict.UNKNOWN]
        if over:
            running = (row.age for row in self.findings if row.age.state == RUNNING)
            alive = sum(age.verdict(self.limit) is Verdict.OVER for age in running)
            text = f"{over:,} of {total} {'was' if over == 1 else 'were'} older than {limit}"
            if alive:
                text += f", of which {alive:,} {'is' if alive == 1 else 'are'} still running"
            return f"{text}. Another {unsure:,} may have been." if unsure else f"{text}."
        if unsure:
            return f"Cannot tell: {unsure:,} of {total} may have been older than {limit}."
        if self.age_verdict is Verdict.UNKNOWN:
            return f"Cannot tell: no known node was older than {limit}, but the history has gaps."
        return f"No node was older than {limit}."

    @property
    def oldest(self) -> str:
        """A sentence that names the oldest node, or "" if there is none."""
        if not self.rows or self.rows[0].age.most is None:
            return ""
        age = self.rows[0].age
        reached = format_age(age.most or ZERO)
        if age.least != age.most:
            reached = f"at most {reached}"
        return f"The oldest node, {age.node.node_claim}, reached an age of {reached}."

    def summary(self) -> Iterator[str]:
        """Yield sentences with the period, the numbers of nodes, and the share rotated inside a window."""
        ended = self.ended.total()
        scope = self._scope
        if self.images:
            yield from self.images.summary()
        if not self.is_about_ages:
            yield f"The report covers Karpenter's nodes as of {self.period.moment(self.period.until)}."
            ages = (row.age for row in self.rows if row.verdict is Verdict.WITHIN)
            if gone := Counter(age.state for age in ages if age.ended_by in self.period):
                since = self.period.minute(self.period.since)
                yield f"Nodes with the image that were deleted since {since}: {describe_counts(gone)}."
            return
        ungoverned = sum(not row.age.governed for row in self.rows)
        yield (
            f"The report covers {counted(len(self.rows), 'node')}{scope} {self.period}:"
            f" {ended:,} deleted, {self.running:,} running"
            + (f" ({ungoverned:,} without a RotationPolicy)." if ungoverned else ".")
        )
        if self.rotated:
            # The share is rounded down, so that 100 % means all rotations.
            yield (
                f"{self.in_window:,} of {counted(self.rotated, 'rotation')} started inside a"
                f" maintenance window ({100 * self.in_window // self.rotated} %)."
            )
        if others := self.ended - Counter({Outcome.ROTATED.value: self.rotated}):
            yield f"Nodes that were deleted without a rotation: {describe_counts(others)}."
        if self.forced_pods:
            yield describe_forced_pods(self.forced_pods)
        for sentence in summarize_incidents(self.incidents):
            yield f"{sentence} `noderotation history` has the details."


def build_age_report(
    archive: Archive,
    period: Period,
    limit: timedelta | None,
    *,
    pools: Sequence[str],
    notes: Sequence[str],
    find_blockers: Callable[[frozenset[str]], Mapping[str, BlockedBy]],
    saved_by: datetime | None,
    images: ImageQuestion | None,
) -> AgeReport:
    """Return the report on the period.

    ``find_blockers`` returns what blocks the rotation of some NodeClaims now. It is called only if a
    running node is a finding. ``saved_by`` is the latest time at which the input can have been saved,
    if the end of the period is only a guess at that time.
    """
    # A NodeClaim in the input runs its image, even if the user's clock says that it is yet to be created.
    with_newer = images is not None and period.until == images.now
    ever = node_ages(archive, replace(period, since=EPOCH), with_newer=with_newer)
    check = images.check(ever) if images else None
    # The answer names the last node of an image, so that node has a row even if it precedes the period.
    last = [use.last for use in check.uses] if check and limit is None else []
    ages = [age for age in ever if age.ended_by >= period.since or age in last]
    verdicts = [_worst(age.verdict(limit), images.verdict(age) if images else None) for age in ages]
    overdue = frozenset(
        age.node.node_claim
        for age, verdict in zip(ages, verdicts, strict=True)
        if verdict is Verdict.OVER and age.state == RUNNING and age.governed
    )
    blockers = find_blockers(overdue) if overdue else {}
    rows = []
    for age, verdict in zip(ages, verdicts, strict=True):
        blocker = blockers.get(age.node.node_claim) if age.state == RUNNING else None
        cause = _cause(replace(age, blocked_by=blocker) if blocker else age, limit, images, archive)
        if verdict or not images:
            rows.append(Row(age, verdict, cause))
    unknowns = unknowns_of(archive, period, ages)
    if saved_by is not None and saved_by > period.until:
        later = time_after_period(period, ages, saved_by)
        unknowns = [later, *unknowns] if later.can_hide(limit) else unknowns
    if check:
        stated = {each.message for each in check.doubts}
        unknowns = [*check.doubts, *(each for each in unknowns if each.message not in stated)]
    incidents = incidents_of(archive, period)
    records = (record for record in archive.records if record.times.ended_at in period)
    forced = [pod for record in records for pod in record.forced_pods]
    return AgeReport(
        period, limit, pools, rows, unknowns, notes, incidents, archive.origin, check, forced
    )


def _worst(*verdicts: Verdict | None) -> Verdict | None:
    return next((each for each in Verdict if each in verdicts), None)


def _cause(
    age: NodeAge, limit: timedelta | None, images: ImageQuestion | None, archive: Archive
) -> AgeCause | None:
    """Return why the node is a finding. If both questions were asked, the summary says for which one."""
    on_image = images.verdict(age) if images else None
    if limit is not None and age.verdict(limit) is not Verdict.WITHIN:
        cause = cause_of(age, limit, archive)
        label = "The node also runs the image."
    elif images and on_image in {Verdict.OVER, Verdict.UNKNOWN}:
        cause = images.cause(age)
        label = "The node runs the image."
    else:
        return None
    is_labelled = limit is not None and on_image is Verdict.OVER
    return replace(cause, summary=f"{cause.summary} {label}") if is_labelled else cause
