"""The situations in which noderotation's purchase is compared with that of Karpenter's own drift."""

from collections.abc import Callable
from dataclasses import dataclass

from tests.support.real.aws.mock.catalogue import SPOT, Offering
from tests.support.real.e2e.api import Object


def old_type_lacks_spot(old: Offering, offering: Offering) -> bool:
    return offering.capacity_type == SPOT and offering.instance_type == old.instance_type


def old_zone_lacks_spot(old: Offering, offering: Offering) -> bool:
    return offering.capacity_type == SPOT and offering.zone == old.zone


@dataclass(frozen=True, slots=True)
class Situation:
    """One node with ``pods`` equal Pods of two Deployments, which gets a new AMI."""

    pods: int
    cpu: str
    memory: str = "128Mi"
    shortage: Callable[[Offering, Offering], bool] | None = None
    """Given the old node's offering, whether another offering is sold out."""
    departed_cpu: str | None = None
    """The request of a Pod that has left, and for which Karpenter chose a larger node."""
    requirements: tuple[Object, ...] = ()
    """Further requirements of the NodePool."""
    spreads_by_host: bool = False
    """Whether the Pods have a topology spread by hostname, which still lets them share a node."""


SITUATIONS = {
    "type-lacks-spot": Situation(12, "50m", shortage=old_type_lacks_spot),
    "zone-lacks-spot": Situation(4, "500m", "512Mi", shortage=old_zone_lacks_spot),
    "spread-and-no-spot": Situation(
        4, "500m", "512Mi", shortage=old_zone_lacks_spot, spreads_by_host=True
    ),
    "few-pod-slots": Situation(6, "100m"),
    "thirty-tiny-pods": Situation(30, "10m", "32Mi"),
    "fifty-tiny-pods": Situation(50, "10m", "32Mi"),
    "oversized-node": Situation(12, "50m", departed_cpu="12"),
}
