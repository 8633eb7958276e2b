"""Settings that ``make twin`` can force on every cluster, whatever its seed has drawn."""

from dataclasses import dataclass, replace

from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.max_age import recommended_reserve
from hooks.rotation.policy.windows import Windows, window_figures
from noderotation.forecast.recommended import CHART_VALUES, recommended_policy
from noderotation.output.suggest.manifest import manifest_of
from tests.support.recommended import settings_of
from tests.support.twin.clusters import DAY, MONDAY, POOL, Cluster, go


@dataclass(frozen=True)
class Variant:
    move_first: bool = False
    """Whether every cluster has the MoveFirst strategy and the graceful drain."""
    reserve_days: int = 0
    """By how much noderotation's nodes expire later than those of Karpenter alone."""
    recommended: bool = False
    """Whether every cluster has the recommended set-up, in place of the settings that its seed has drawn."""
    max_age: bool = False
    """Whether that set-up includes the lifetime as ``maxAge``, with the recommended reserve after it.

    The random clusters have it. Without it, the nodes of a hand-written cluster expire at its lifetime.
    """

    still: bool = False
    """Whether every seed has its cluster with a fixed load."""

    @property
    def name(self) -> str:
        """The flags that select the variant, without their dashes. It is empty if nothing is forced."""
        parts = ["still"] if self.still else []
        if self.recommended:
            parts.append("recommended")
        if self.move_first:
            parts.append("move-first")
        if self.reserve_days:
            parts.append(f"reserve-{self.reserve_days}")
        return "-".join(parts)

    def applied_to(self, cluster: Cluster) -> Cluster:
        if self.recommended:
            policy = recommended_policy(_windows_of(cluster), MONDAY)
            cluster = replace(
                cluster,
                features=settings_of(manifest_of(policy)["spec"]),
                graceful_drain=CHART_VALUES["drain.enabled"],
                protect_last_replica=CHART_VALUES["drain.protectLastReplica"],
                pauses_consolidation=True,
            )
        if self.max_age:
            cluster = replace(
                cluster,
                features=cluster.features | {"maxAge": go(cluster.lifetime)},
                reserve=recommended_reserve(window_figures(_windows_of(cluster), MONDAY)),
            )
        if self.move_first:
            features = cluster.features | {"strategy": "MoveFirst"}
            cluster = replace(cluster, features=features, graceful_drain=True)
        if self.reserve_days:
            # A window opens between this age and the age at which Karpenter alone expires the node.
            threshold = go(cluster.lifetime - cluster.longest_wait)
            reserve = self.reserve_days * DAY
            # A policy cannot have both a fixed ageThreshold and maxAge.
            features = {key: value for key, value in cluster.features.items() if key != "maxAge"}
            cluster = replace(
                cluster,
                features=features | {"ageThreshold": threshold},
                reserve=reserve,
                # Otherwise an outage that the reserve only postpones could fall after the end of the run.
                duration=cluster.duration + reserve,
            )
        return cluster


def _windows_of(cluster: Cluster) -> Windows:
    spec = {"nodePoolSelector": {}, "maintenanceWindows": [cluster.maintenance_window]}
    policy = parse_policy({"metadata": {"name": POOL}, "spec": spec})
    assert isinstance(policy, Policy)
    return policy.windows
