"""Checks that the hook server answered Metacontroller's calls.

The check reads the Events in which Metacontroller reports failed calls. Calls can fail even though every node
is rotated correctly.
"""

from collections import defaultdict

from noderotation.simulator.verdict.case import Case

SYNC_ERROR = "SyncError"
"""The reason of the Event that tells of a failed call of the hooks."""
FORGIVEN = 3
"""So many failed calls for one object may be a machine that was busy or asleep for a moment."""


def calls_answered(case: Case) -> list[str]:
    """Check that the hook calls for one object do not fail repeatedly."""
    failed: defaultdict[str, dict[str, int]] = defaultdict(dict)
    for change in case.changes:
        event = change.object
        if change.kind == "Event" and event.get("reason") == SYNC_ERROR:
            about = event.get("involvedObject", {})
            known = failed[f"{about.get('kind', 'object')} {about.get('name', '')}".rstrip()]
            known[change.name] = max(known.get(change.name, 0), event.get("count", 1))
    return [
        f"{count} hook calls failed for {about}"
        for about, events in failed.items()
        if (count := sum(events.values())) > FORGIVEN
    ]
