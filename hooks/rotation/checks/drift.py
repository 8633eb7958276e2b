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
    # The NodeClaims in a sync request are parsed without the times of their conditions.
    current = reader.claim(claim.name) if claim.drifted else None
    at = current.drifted_at if current is not None and current.drifted else None
    return isinstance(at, datetime) and at - claim.created <= EARLY_DRIFT
