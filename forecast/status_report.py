"""Collect what ``noderotation status`` reports."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from forecast.drift_outlook import DriftOutlook
from forecast.inputs import Note
from forecast.liveness import RESTART, Standstill
from forecast.model.pool_status import PoolStatusReport
from hooks.rotation.disruption.protection import Gap, protection_gap


@dataclass(frozen=True, slots=True)
class StatusReport:
    """The state of some NodePools at the time ``now``. ``drift`` is in the order of ``pools``."""

    now: datetime
    pools: Sequence[PoolStatusReport]
    drift: Sequence[DriftOutlook]
    notes: Sequence[Note]
    standstill: Standstill | None = None

    @property
    def gaps(self) -> Mapping[str, Gap]:
        """Why NodePools are not protected, by name."""
        found = ((e.pool.name, protection_gap(e.pool, e.policy, self.now)) for e in self.drift)
        return {name: gap for name, gap in found if gap is not None}

    def during(self, standstill: Standstill | None) -> StatusReport:
        """Return the report with the only next step that helps while noderotation is not running."""
        if standstill is None:
            return self
        pools = [replace(e, present=replace(e.present, step=RESTART)) for e in self.pools]
        return replace(self, pools=pools, standstill=standstill)
