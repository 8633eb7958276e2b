"""The API writes that a NodePool sync can request, as values that include their preconditions.

:mod:`hooks.rotation.checks.guards` checks the preconditions, and :mod:`hooks.cluster.apply` sends the
writes. If a precondition no longer holds, the sync stops and sends no further writes.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import TypeAlias

from hooks.rotation.model.objects import (
    Claim,
    ClaimState,
    InvalidPolicy,
    Malformed,
    Mode,
    ParsedTime,
    Policy,
    Pool,
)


@dataclass(frozen=True, slots=True)
class ClaimGuard:
    """The preconditions of a NodeClaim patch, which keep a sync from acting on stale data.

    They are checked against the API server before the patch is sent. The NodeClaim's ``state``,
    ``started_at`` and ``deleting`` must still have the values given here.

    If ``anchored`` is true, the NodePool's ``active-rotation`` annotation must name the NodeClaim. If
    ``anchored`` is false, the annotation must not name it. The latter is for cleaning up after a rotation
    that no longer exists.
    """

    pool: str
    anchored: bool
    state: ClaimState | Malformed | None
    started_at: ParsedTime
    deleting: bool


@dataclass(frozen=True, slots=True)
class PatchClaim:
    """A request to set annotations on a NodeClaim. A value of None removes the annotation.

    The patch is abandoned if a concurrent update has invalidated the preconditions in ``guard``.
    """

    claim: str
    uid: str
    changes: tuple[tuple[str, str | None], ...]
    guard: ClaimGuard

    @classmethod
    def of(
        cls, pool: Pool, claim: Claim, changes: Mapping[str, str | None], *, anchored: bool = True
    ) -> PatchClaim:
        """Return a request to apply the annotation ``changes`` to ``claim``, unless ``claim`` is stale.

        The patch applies only while the NodeClaim's rotation state in the cluster is the same as in
        ``claim``. ``anchored`` is whether ``pool`` must be rotating the NodeClaim (true) or must not be
        (false).
        """
        guard = ClaimGuard(pool.name, anchored, claim.state, claim.started_at, claim.deleting)
        return cls(claim.name, claim.uid, tuple(changes.items()), guard)


@dataclass(frozen=True, slots=True)
class ProtectNode:
    """A request to protect a Node from Karpenter's disruption during the rotation of NodeClaim ``claim``.

    The write sets ``karpenter.sh/do-not-disrupt`` and noderotation's own annotations and labels. It also
    cordons the Node if ``cordon`` is true. The write is idempotent.
    """

    node: str
    claim: str
    cordon: bool
    avoid: str | None = None
    """The reason why placeholder Pods must not run on the Node, which becomes its ``avoid`` label."""


@dataclass(frozen=True, slots=True)
class UnprotectNode:
    """A request to remove the annotations, labels and cordon that the rotation of ``claim`` put on a Node.

    Anything that an administrator set is kept. The write is idempotent.
    """

    node: str
    claim: str


@dataclass(frozen=True, slots=True)
class DeleteRotatedClaim:
    """A request to delete the old NodeClaim of a rotation, if a final check against the API server passes.

    ``successor`` names the replacement NodeClaim. According to Metacontroller's request, its node runs the
    placeholder Pod that reserves capacity for the old node's Pods. ``still_drains`` names another NodeClaim
    that noderotation deleted and that is still draining. ``policies`` are needed to compute how long other
    NodePools pause after their rotations.
    """

    pool: str
    claim: str
    uid: str
    mode: Mode
    policy: Policy
    suspended: bool
    now: datetime
    successor: str | None = None
    still_drains: str | None = None
    policies: tuple[Policy | InvalidPolicy, ...] = ()


@dataclass(frozen=True, slots=True)
class DeleteUnusedClaim:
    """A request to delete a new node that a failed rotation provisioned but did not use.

    ``claim`` names the old NodeClaim, which is kept. The new NodeClaim to delete is the first that applies:

    1. ``suspect``, if that is set.
    2. The NodeClaim named in the old NodeClaim's ``surge-claim`` annotation.
    3. The only NodeClaim in ``starting_claims`` that was created during the rotation attempt.

    ``starting_claims`` lists the NodeClaims in Metacontroller's request that are not initialized.
    ``policy`` supplies the attempt's timeout. If ``policy`` is None, the attempt does not need to time out
    first.

    If the safety checks leave any doubt, nothing is deleted. This write never stops the sync.
    """

    pool: str
    claim: str
    uid: str
    policy: Policy | None
    starting_claims: tuple[str, ...]
    now: datetime
    suspect: str | None = None


@dataclass(frozen=True, slots=True)
class EmitEvent:
    """A request to create a Kubernetes Event, and to update the metrics for what the Event reports.

    Repeated syncs use the same ``name``, and only the sync that creates the Event updates the metrics. That
    sync increments the counter for ``outcome`` (such as "success"), unless ``outcome`` is empty. It also
    records ``durations``, the time that each phase of the rotation took.

    An Event in ``Decision.writes`` is created in order with the other API writes. An Event in
    ``Decision.events`` is created after all writes.
    """

    name: str
    reason: str
    outcome: str
    warning: bool
    kind: str
    regarding: str
    regarding_uid: str
    note: str
    at: datetime
    durations: tuple[tuple[str, timedelta], ...] = ()


Write: TypeAlias = (
    PatchClaim | ProtectNode | UnprotectNode | DeleteRotatedClaim | DeleteUnusedClaim | EmitEvent
)
