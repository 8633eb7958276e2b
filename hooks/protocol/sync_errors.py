"""Finds the API server's rejection of a placeholder Pod in one of Metacontroller's SyncError Events."""

import re
from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final

_CHILD_ERROR: Final = re.compile(r"can't reconcile children for \S+ \S+: (.+)", re.DOTALL)
"""Metacontroller's wording for a failed write of an attachment. Other SyncErrors are about the hook."""
_MAX_LENGTH: Final = 500


def parse_rejection(event: Mapping[str, Any]) -> tuple[datetime, str] | None:
    """Return when a Pod was last rejected and the message, or None if the Event reports anything else."""
    found = _CHILD_ERROR.search(str(event.get("note")))
    try:
        at = datetime.fromisoformat(str(event.get("deprecatedLastTimestamp")))
    except ValueError:
        return None
    return None if found is None else (at, " ".join(found[1].split())[:_MAX_LENGTH])
