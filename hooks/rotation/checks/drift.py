"""Recognizes nodes that drift right after their creation, which may be the sign of a drift loop."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reader import Reader

EARLY_DRIFT: Final = timedelta(minutes=10)
"""The age up to which the drift of a node is suspicious."""


def drifted_early(reader: Reader, claim: Claim) -> bool:
    """Return whether the NodeClaim became Drifted within ten minutes of its creation."""
    at = drifted_since(reader, claim)
    return at is not None and at - claim.created <= EARLY_DRIFT


def drifted_since(reader: Reader, claim: Claim) -> datetime | None:
    """Return when the NodeClaim became Drifted, or None if it is not Drifted or the time is unknown."""
    # The NodeClaims in a sync request are parsed without the times of their conditions.
    current = reader.claim(claim.name) if claim.drifted else None
    at = current.drifted_at if current is not None and current.drifted else None
    return at if isinstance(at, datetime) else None
