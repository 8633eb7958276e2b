"""Collect what ``noderotation status`` reports."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from hooks.rotation.disruption.gap import Gap
from hooks.rotation.disruption.unrenewed import gaps_while_stopped
from hooks.rotation.model.nodepool import Pool
from noderotation.forecast.drift_outlook import DriftOutlook
from noderotation.forecast.inputs import Note
from noderotation.forecast.liveness import RESTART, Standstill
from noderotation.forecast.model.status.pool_status import PoolStatusReport


@dataclass(frozen=True, slots=True)
class StatusReport:
    """The state of some NodePools at the time ``now``. ``drift`` is in the order of ``pools``."""

    now: datetime
    pools: Sequence[PoolStatusReport]
    drift: Sequence[DriftOutlook]
    gaps: Mapping[str, Gap]
    """Why NodePools are not protected, by name."""
    notes: Sequence[Note]
    standstill: Standstill | None = None

    def during(self, standstill: Standstill | None, shown: Sequence[Pool]) -> StatusReport:
        """Return the report with the only next step that helps while noderotation is not running."""
        if standstill is None:
            return self
        pools = [replace(e, present=replace(e.present, step=RESTART)) for e in self.pools]
        gaps = {**self.gaps, **gaps_while_stopped(shown, self.now)}
        return replace(self, pools=pools, gaps=gaps, standstill=standstill)
