"""Reads from Karpenter's log how long it planned before it created each NodeClaim.

Karpenter decides from the Pods that it saw when it began to plan. On a busy machine, the NodeClaim can
appear seconds later, and no object shows that delay.
"""

import json
import threading
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

from noderotation.simulator.verdict.history import Change, Object
from noderotation.simulator.verdict.times import parse_duration


class PlanningTimes:
    """Follows one log of Karpenter."""

    def __init__(self, log: Path) -> None:
        self._log = log
        self._position = 0
        self._by_reconcile: dict[str, float] = {}
        self._by_claim: dict[str, float] = {}
        self._lock = threading.Lock()

    def added_to(self, change: Change) -> Change:
        """Return the change with its planning time, if it is the creation of a NodeClaim."""
        if change.kind != "NodeClaim" or change.type != "ADDED":
            return change
        with self._lock:
            if change.name not in self._by_claim:
                self._read_new_lines()
            return replace(change, planning=self._by_claim.get(change.name, 0.0))

    def _read_new_lines(self) -> None:
        with self._log.open("rb") as log:
            log.seek(self._position)
            for line in log:
                if not line.endswith(b"\n"):
                    # Karpenter is still writing this line.
                    return
                self._position += len(line)
                if b'"controller":"provisioner"' in line:
                    self._note(json.loads(line))

    def _note(self, entry: Object) -> None:
        if entry["message"] == "found provisionable pod(s)":
            duration = parse_duration(entry["duration"]) or timedelta()
            self._by_reconcile[entry["reconcileID"]] = duration.total_seconds()
        elif entry["message"] == "created nodeclaim":
            seconds = self._by_reconcile.get(entry["reconcileID"], 0.0)
            self._by_claim[entry["NodeClaim"]["name"]] = seconds
