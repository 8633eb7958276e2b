"""Recognizes nodes that drift right after their creation, which may be the sign of a drift loop."""

from __future__ import annotations

from datetime import timedelta
from typing import Final

from hooks.rotation.model.nodes import Claim

EARLY_DRIFT: Final = timedelta(minutes=10)
"""The age up to which the drift of a node is suspicious."""


def drifted_early(claim: Claim) -> bool:
    """Return whether the NodeClaim became Drifted within ten minutes of its creation."""
    return claim.drifted_at is not None and claim.drifted_at - claim.created <= EARLY_DRIFT
