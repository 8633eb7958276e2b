"""An empty node that came for an attempt may go with it, and no other."""

import pytest

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.lifecycle import successor_first
from tests.support.simulator.verdict.histories import (
    POOL,
    HistoryBuilder,
    anchored,
    beginning,
    machine,
)


@pytest.mark.parametrize(
    ("owner", "started", "breaches"),
    [("DaemonSet", "01:00:00", 0), ("ReplicaSet", "01:00:00", 1), ("DaemonSet", "01:00:09", 1)],
    ids=["empty and new", "in use", "older than the attempt"],
)
def test_which_delete_needs_no_successor(owner: str, started: str, breaches: int) -> None:
    history = HistoryBuilder()
    beginning(history)
    anchored(history)
    history.annotate("NodeClaim", "old", state="pending", started_at=f"2026-01-03T{started}Z")
    machine(history, "new")
    history.put(
        "Pod", "one", metadata={"ownerReferences": [{"kind": owner}]}, spec={"nodeName": "new"}
    )
    history.leave("NodeClaim", "new")
    assert len(successor_first(Case(history.changes, POOL))) == breaches
