"""The kinds of write that the tests of crashes interrupt, and whether they interrupt every one."""

import os

EVERY = os.environ.get("NODEROTATION_CRASH_POINTS") == "all"
CLAIM, FREEZE, UNFREEZE = "PatchClaim", "ProtectNode", "UnprotectNode"
CANDIDATE, REAP, EVENT = "DeleteRotatedClaim", "DeleteUnusedClaim", "EmitEvent"
PLACEHOLDER = "DeletePlaceholder"
