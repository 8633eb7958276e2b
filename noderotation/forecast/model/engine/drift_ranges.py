"""Find the range in which Karpenter starts on a Drifted node while several drains wait for its PDB.

In a NodePool without ``terminationGracePeriod``, Karpenter skips a node while one of its PDBs allows no
eviction. If several drains wait for that PDB, it opens for a few seconds before each of their evictions. The
simulation assumes that Karpenter misses all these *handovers*, but a poll can hit any of them.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta

from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.pods import Budget
from noderotation.forecast.model.engine.simulated_node import SimulatedNode, TimeRange


class StartRanges:
    """The waiting nodes of one NodePool that Karpenter may have started on during a handover."""

    def __init__(self) -> None:
        self.earliest: dict[SimulatedNode, datetime] = {}
        """For each such node, the first handover at which nothing else kept Karpenter from starting."""
        self._closed_until: dict[str, datetime] = {}
        """Until when each PDB stays closed if all such nodes so far have joined the drains that wait."""

    def take(
        self, node: SimulatedNode, pdbs: Sequence[Budget], now: datetime, pod_start: timedelta
    ) -> TimeRange | None:
        """Return the range for a node on which the simulation starts ``now``, or None if it has none.

        ``pdbs`` has one entry for each Pod with a PDB, and such a Pod takes ``pod_start`` to be Ready again.
        """
        earliest = self.earliest.pop(node, None)
        if earliest is None:
            return None
        # The node is late if the nodes before it hit a handover, and it misses all of them itself.
        latest = max([now, *(self._closed_until.get(pdb.key, now) for pdb in pdbs)])
        for pdb in pdbs:
            closed = max(self._closed_until.get(pdb.key, latest), latest)
            self._closed_until[pdb.key] = add_clamped(closed, pod_start / pdb.allowed)
        return TimeRange(earliest, latest)
