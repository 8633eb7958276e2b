"""The names of the writes that a step of a rotation can make."""

from __future__ import annotations

import os

EVERY = os.environ.get("NODEROTATION_CRASH_POINTS") == "all"
CLAIM, FREEZE, UNFREEZE = "PatchClaim", "ProtectNode", "UnprotectNode"
CANDIDATE, REAP, EVENT = "DeleteRotatedClaim", "DeleteUnusedClaim", "EmitEvent"
PLACEHOLDER = "DeletePlaceholder"
