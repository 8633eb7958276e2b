"""Settings that ``make twin`` can force on every cluster, whatever its seed has drawn."""

from __future__ import annotations

from dataclasses import dataclass, replace

from forecast.recommended import CHART_VALUES
from tests.support.recommended import RECOMMENDED_SPEC
from tests.twin.clusters import DAY, Cluster, go


@dataclass(frozen=True)
class Variant:
    move_first: bool = False
    """Whether every cluster has the MoveFirst strategy and the graceful drain."""
    reserve_days: int = 0
    """By how much noderotation's nodes expire later than those of Karpenter alone."""
    recommended: bool = False
    """Whether every cluster has the recommended set-up, in place of the settings that its seed has drawn."""

    @property
    def name(self) -> str:
        """The flags that select the variant, without their dashes. It is empty if nothing is forced."""
        parts = []
        if self.recommended:
            parts.append("recommended")
        if self.move_first:
            parts.append("move-first")
        if self.reserve_days:
            parts.append(f"reserve-{self.reserve_days}")
        return "-".join(parts)

    def applied_to(self, cluster: Cluster) -> Cluster:
        if self.recommended:
            cluster = replace(
                cluster,
                features=RECOMMENDED_SPEC,
                graceful_drain=CHART_VALUES["drain.enabled"],
                protect_last_replica=CHART_VALUES["drain.protectLastReplica"],
                pauses_consolidation=True,
            )
        if self.move_first:
            features = cluster.features | {"strategy": "MoveFirst"}
            cluster = replace(cluster, features=features, graceful_drain=True)
        if self.reserve_days:
            # A window opens between this age and the age at which Karpenter alone expires the node.
            threshold = go(cluster.lifetime - cluster.longest_wait)
            reserve = self.reserve_days * DAY
            cluster = replace(
                cluster,
                features=cluster.features | {"ageThreshold": threshold},
                reserve=reserve,
                # Otherwise an outage that the reserve only postpones could fall after the end of the run.
                duration=cluster.duration + reserve,
            )
        return cluster
