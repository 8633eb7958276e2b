"""Defines the results of the start checks."""

from dataclasses import dataclass, replace
from datetime import datetime

from hooks.rotation.model.closing import ClosingCheck
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.reasons import Reason, SkipReason


@dataclass(frozen=True, slots=True)
class HeldBy:
    """How the RotationPolicy's status and the commands show a blocker that outlasts a maintenance window."""

    # The obstacle's name in the policy's `status.heldBy`.
    word: str
    # A clause that describes the obstacle, without a capital letter or a full stop.
    why: str
    # When the obstacle ends, or None if the obstacle has no end time.
    until: datetime | None = None
    # Whether the obstacle blocks every NodePool of the policy.
    of_policy: bool = False


@dataclass(frozen=True, slots=True)
class StartBlocker:
    """A reason why noderotation cannot start a rotation now, such as a closed maintenance window."""

    reason: Reason
    until: datetime | None = None
    """When the blocker ends, or None if it does not end with time alone. See also :func:`polled`."""
    detail: str = ""
    """A sentence for the log and for Events."""
    overdue: bool = False
    """Whether waiting is normal for this reason, but has lasted unusually long."""
    skip: SkipReason | None = None
    """The key under which the log counts the skipped NodeClaim, if that key differs from the reason."""
    is_polled: bool = False
    """Whether ``until`` only says when to look again for a change that causes no sync."""
    limits: tuple[str, ...] = ()
    """The NodePool's limits, such as "cpu", that the new node would exceed."""
    held_by: HeldBy | None = None
    """How ``status.heldBy`` shows the blocker, if its reason and its detail are not enough."""
    forcible_from: datetime = NEVER
    """From when the policy lets the node's last chance override the blocker."""
    awaits_jobs: bool = False
    """Whether the node is skipped for Pods that run to completion, so that closing the node can help."""
    endless_wait: str = ""
    """The message of the JobNotFinishing Warning, or empty if no awaited Pod has run for days."""

    @property
    def counted_as(self) -> str:
        """The log field, such as ``optedOut``, that counts the NodeClaims skipped for this reason."""
        return self.reason[0].lower() + self.reason[1:] if self.skip is None else self.skip.value


def polled(reason: Reason, again_at: datetime, detail: str) -> StartBlocker:
    """Return a blocker that ends with a change that causes no sync, such as a Pod turning Ready."""
    return StartBlocker(reason, again_at, detail, is_polled=True)


@dataclass(frozen=True, slots=True)
class NodeCheckResult:
    """The result of checking whether a NodeClaim's Node can be rotated now.

    ``blocker`` is the reason why the Node cannot be rotated, or None if the Node can be.
    """

    blocker: StartBlocker | None = None
    # If the Node can be rotated, this identifies the controllers and PodDisruptionBudgets of its Pods.
    workloads: frozenset[str] = frozenset()
    size: str = ""
    """The size class of the successor. See :mod:`hooks.rotation.successor.size_class`."""
    hazard: StartBlocker | None = None
    """The reason why draining the Node would harm a workload, or None if none is known."""
    closing: ClosingCheck | None = None
    """Whether the Node may be closed. Such a result has its own key in the cache, and no other field."""
    slow_drain: bool = False
    """Whether a Pod cannot be evicted. Only the results of :mod:`hooks.rotation.selection.loads` set this."""
    resume_at: str | None = None
    """The NodeClaim at which an unfinished search continues. Such a result has its own key too."""

    @property
    def obstacle(self) -> StartBlocker | None:
        """What keeps the node from being rotated now, or None if nothing does."""
        return self.blocker or self.hazard

    @property
    def recheck_at(self) -> datetime | None:
        """The time at which the result should be read again, or None if the blocker names no time."""
        blocker = self.obstacle or self.closing
        return None if blocker is None else blocker.until

    def without_recheck(self) -> NodeCheckResult:
        """Return a copy of the result whose blockers name no time at which to read the Node again."""
        blocker, hazard = (
            each and replace(each, until=None) for each in (self.blocker, self.hazard)
        )
        return replace(self, blocker=blocker, hazard=hazard)

    @property
    def is_opted_out(self) -> bool:
        """Whether the Node cannot be rotated because a user set ``karpenter.sh/do-not-disrupt``."""
        return self.blocker is not None and self.blocker.skip is SkipReason.OPTED_OUT
