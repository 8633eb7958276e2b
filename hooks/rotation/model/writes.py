"""The writes of a pass, as values: what to change, and what must hold when it is sent.

Owns the shapes only; :mod:`hooks.rotation.checks.guards` says when each may go ahead and
:mod:`hooks.cluster.apply` sends it. A write whose guard refuses ends the pass (*stop*).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import TypeAlias

from hooks.rotation.model.objects import (
    BrokenPolicy,
    Claim,
    ClaimState,
    Malformed,
    Mode,
    Policy,
    Pool,
    Stamp,
)


@dataclass(frozen=True, slots=True)
class ClaimGuard:
    """What a patch of a claim rested on; it is read live again before the patch goes out.

    ``anchored`` True: the live NodePool's anchor must name the claim; False: it must not (``undo-strays``).
    """

    pool: str
    anchored: bool
    state: ClaimState | Malformed | None
    started_at: Stamp
    deleting: bool


@dataclass(frozen=True, slots=True)
class PatchClaim:
    """Sets (or with None removes) annotations of one NodeClaim. *Take*: loses on a conflict."""

    claim: str
    uid: str
    changes: tuple[tuple[str, str | None], ...]
    guard: ClaimGuard

    @classmethod
    def of(
        cls, pool: Pool, claim: Claim, changes: Mapping[str, str | None], *, anchored: bool = True
    ) -> PatchClaim:
        """A patch that rests on the claim as this pass saw it."""
        guard = ClaimGuard(pool.name, anchored, claim.state, claim.started_at, claim.deleting)
        return cls(claim.name, claim.uid, tuple(changes.items()), guard)


@dataclass(frozen=True, slots=True)
class Protect:
    """Puts our marks on a Node for ``claim``, and cordons it when asked. *Assert*: idempotent."""

    node: str
    claim: str
    cordon: bool
    avoid: str | None = None
    """Why placeholders are to keep off it."""


@dataclass(frozen=True, slots=True)
class Unprotect:
    """Removes from a Node the marks that we put there for ``claim``, and only ours. *Assert*."""

    node: str
    claim: str


@dataclass(frozen=True, slots=True)
class DeleteCandidate:
    """Deletes the anchored NodeClaim, if the delete guard, read live, lets it.

    ``successor`` is the NodeClaim that the request shows for the placeholder's host, and
    ``still_drains`` another one that we deleted. ``policies`` say how long other pools cool down.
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
    policies: tuple[Policy | BrokenPolicy, ...] = ()


@dataclass(frozen=True, slots=True)
class Reap:
    """Deletes the NodeClaim that a failed surge brought, if the reap guards let it; else nothing.

    That is the ``suspect``, else the candidate's surge-claim, else the only young one of ``coming``,
    the claims in the request that aren't initialized. Without a ``policy`` nobody waits for a successor
    any more. Never ends the pass: in doubt, don't reap.
    """

    pool: str
    claim: str
    uid: str
    policy: Policy | None
    coming: tuple[str, ...]
    now: datetime
    suspect: str | None = None


@dataclass(frozen=True, slots=True)
class Announce:
    """Creates one Event with a deterministic ``name``; who creates it first counts what it stands for.

    That is one ``outcome`` (empty: nothing is counted) and the ``durations`` by phase. As a write of
    its own it has its place among them; those of a decision's ``announcements`` follow all writes.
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


Write: TypeAlias = PatchClaim | Protect | Unprotect | DeleteCandidate | Reap | Announce
