"""Explain why a node became older than the limit."""

import re
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

from hooks.history.gaps import declared_gaps
from hooks.history.model import NOT_OBSERVED, BlockedBy, Outcome
from hooks.rotation.checks.may_start.start import POOL_CHECKS, first_blocker
from hooks.rotation.context import View
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.governance import NOT_GOVERNED
from hooks.rotation.reports.events import with_period
from noderotation.forecast.history.archive import Archive
from noderotation.forecast.history.node_ages import RUNNING, NodeAge, Verdict
from noderotation.forecast.history.period import format_age
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.nodes import existing_nodes_of

_WHICH_ATTEMPT: Final = re.compile(r"^Attempt \d+ to rotate NodeClaim \S+ failed\. ")


@dataclass(frozen=True, slots=True)
class AgeCause:
    """Why a node is over the limit. Many nodes can share ``summary``, and ``detail`` is about one node."""

    code: str
    summary: str
    detail: str = ""

    @staticmethod
    def of_all(found: Sequence[AgeCause]) -> AgeCause:
        """Return several causes as one, under the code of the first."""
        return AgeCause(
            found[0].code,
            " ".join(cause.summary for cause in found),
            " ".join(cause.detail for cause in found if cause.detail),
        )

    @property
    def message(self) -> str:
        """The summary and the detail."""
        return f"{self.summary} {self.detail}".strip()


def cause_of(age: NodeAge, limit: timedelta, archive: Archive) -> AgeCause:
    """Return the causes of a node that is over the limit or may be, under the code of the main cause."""
    created = age.node.created_at
    if created is None:
        return AgeCause("AgeNotRecorded", "The history does not say when the node was created.")
    if age.verdict(limit) is Verdict.UNKNOWN:
        summary = "The time of the deletion is not known, so the node may have passed the limit."
        if age.state == RUNNING:
            summary = "The input does not show whether the node is still running."
        return AgeCause("EndNotObserved", summary)
    passed = created + limit
    found = list(why_not_rotated(age, archive)) or list(_why_not_seen(age, passed, archive))
    found += _why_not_gone(age, created, passed, archive.max_age_of(age.pool))
    attempts = archive.records_of(age.node.node_claim, age.node.uid)
    has_failed = found[0].code == causes.ATTEMPTS_FAILED
    if has_failed and (attempts[0].times.started_at or passed) > passed:
        # The node was over the limit before the first attempt, so the failures only added to its age.
        found.insert(0, found.pop())
    return AgeCause.of_all(found)


def why_not_rotated(age: NodeAge, archive: Archive) -> Iterator[AgeCause]:
    """Yield what is known to have kept noderotation from rotating the node."""
    if not age.governed:
        yield AgeCause("NoPolicy", "No RotationPolicy selects the NodePool.")
        return
    records = archive.records_of(age.node.node_claim, age.node.uid)
    failed = [record for record in records if record.outcome is Outcome.FAILED]
    if failed:
        which = "Failed attempt" if len(failed) == 1 else f"Last of {len(failed)} failed attempts"
        detail = failed[-1].message and f"{which}: {with_period(cause_in(failed[-1].message))}"
        yield AgeCause(causes.ATTEMPTS_FAILED, "noderotation failed to rotate the node.", detail)
    if age.blocked_by is not None and not (
        failed and age.blocked_by.reason == Reason.ROTATION_FAILED
    ):
        reason = age.blocked_by.reason
        message = age.blocked_by.message
        yield AgeCause(reason, describe_blocker(reason), message and with_period(message))


def _why_not_seen(age: NodeAge, passed: datetime, archive: Archive) -> Iterator[AgeCause]:
    inventory = archive.inventories.get(age.pool)
    if inventory is None:
        return
    if passed < inventory.recording_since:
        yield AgeCause("BeforeRecording", "The node passed the limit before the history began.")
    elif _expires_by(age, passed) and any(
        gap.cause == NOT_OBSERVED
        for gap in declared_gaps(inventory, passed - timedelta(seconds=1), passed)
    ):
        yield AgeCause(NOT_OBSERVED, "noderotation may have been down at the time.")


def _why_not_gone(
    age: NodeAge, created: datetime, passed: datetime, max_age: timedelta | None
) -> Iterator[AgeCause]:
    """Yield exactly one cause, which explains why the node's expiry did not keep it within the limit."""
    expires = age.node.expires_at
    drained = age.drain_started_at
    if _expires_by(age, passed) and (drained is None or (expires or drained) <= drained):
        if drained is None and age.state == RUNNING:
            yield AgeCause(
                causes.OVERDUE, "The node has expired, but Karpenter has not deleted it."
            )
        else:
            yield AgeCause("Expired", "The node expired, and its drain lasted past the limit.")
    elif drained is not None and drained <= passed:
        detail = f"The drain started at the age of {format_age(drained - created)}."
        yield AgeCause("SlowDrain", "The drain started in time, but lasted past the limit.", detail)
    elif expires is None:
        yield AgeCause("NoExpiry", "The node has no expireAfter.")
    elif max_age is not None and created + max_age <= passed:
        summary = (
            f"A node can outlive maxAge until its expireAfter of {format_age(expires - created)}."
        )
        detail = f"The node expires at {format_timestamp(expires)}." if age.state == RUNNING else ""
        yield AgeCause("ExpireAfterTooLong", summary, detail)
    else:
        summary = f"expireAfter is {format_age(expires - created)}, which is longer than the limit."
        yield AgeCause("ExpireAfterTooLong", summary)


def _expires_by(age: NodeAge, at: datetime) -> bool:
    return age.node.expires_at is not None and age.node.expires_at <= at


def cause_in(message: str) -> str:
    """Return a record's message without an opening sentence that only says which attempt failed."""
    return _WHICH_ATTEMPT.sub("", message)


def describe_blocker(reason: str) -> str:
    """Return a sentence that explains the reason code of a blocked rotation."""
    if reason in causes.EXPLANATIONS:
        return f"{causes.as_sentence(causes.meaning(reason))[:-1]} ({reason})."
    return f"The rotation was blocked ({reason})."


def current_blockers(
    fleet: Fleet, claims: Container[str], now: datetime
) -> Mapping[str, BlockedBy]:
    """Return what blocks the rotation of the named NodeClaims now, as ``status`` would report it."""
    found: dict[str, BlockedBy] = {}
    for pool in fleet.pools():
        if any(claim.name in claims for claim in fleet.claims_of(pool.name)):
            obs = fleet.observation(pool, now)
            old = tuple(c for c in obs.remaining_claims if c.name in claims)
            if blocker := _pool_blocker(fleet, obs):
                found.update((claim.name, blocker) for claim in old)
            for node in existing_nodes_of(fleet, replace(obs, claims=old)):
                hazards = [each.hazard for each in node.load.hazards]
                cause = node.skip_cause or (causes.cause_of_hazards(hazards) if hazards else None)
                if cause is not None:
                    found.setdefault(node.claim.name, BlockedBy(cause.code, cause.detail))
                elif limits := ", ".join(node.load.blocking_limits):
                    detail = f"NodePool {pool.name} needs a higher limit for {limits}."
                    found.setdefault(node.claim.name, BlockedBy(Reason.NO_HEADROOM, detail))
    return found


def _pool_blocker(fleet: Fleet, obs: Observation) -> BlockedBy | None:
    """Return what stops all rotations of the NodePool, unless that is only a normal wait."""
    view = View(obs, fleet)
    if view.situation is None:
        return BlockedBy(NOT_GOVERNED[view.governance.kind]) if view.governance.names else None
    blocker = first_blocker(view.situation, POOL_CHECKS)
    if blocker is None or blocker.reason not in causes.EXPLANATIONS:
        return None
    return BlockedBy(blocker.reason, blocker.detail)
