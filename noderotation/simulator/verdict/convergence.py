"""Checks that the cluster settled after each change.

Two steps that undo each other's writes would never stop.
"""

from __future__ import annotations

from collections import Counter

from noderotation.simulator.verdict.case import Case

MOST = 100
"""Changes of one object within a second; the busiest one of a good run has six."""


def comes_to_rest(case: Case) -> list[str]:
    """Check that no object is changed many times within one second."""
    often = Counter(
        (int(change.at), change.kind, change.object["metadata"].get("namespace", ""), change.name)
        for change in case.changes
    )
    return [
        f"{kind} {name} was changed {count} times within a second"
        for (_, kind, _, name), count in often.items()
        if count > MOST
    ]
