"""Describes a cluster of the twin test: its NodePools, their maintenance windows, and what happens in it."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from enum import Enum
from functools import cached_property
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from noderotation.simulator.cluster.durations import timedelta_of
from noderotation.simulator.verdict.defaults import with_defaults

if TYPE_CHECKING:
    from tests.support.scenarios.stage import Object
    from tests.support.twin.apps import App

POOL, SECOND_POOL = "twin", "second"
SYSTEM_POOL, BATCH_POOL = "system", "batch"
MINUTE, HOUR, DAY = timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)
MONDAY = datetime(2026, 12, 7, tzinfo=UTC)
"""The midnight at which every cluster begins."""
EVERY_DAY = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")


class Setup(Enum):
    """What replaces the nodes in one run of a cluster."""

    NODEROTATION = "noderotation"
    ALONE = "Stock Karpenter"
    """Karpenter has its default disruption budget, so nodes expire and are replaced for drift at any hour."""
    TUNED = "Tuned Karpenter"
    """Nodes never expire. The template is edited once in each lifetime, and drift has the same windows."""


class Group(Enum):
    """The kinds of random cluster. All but the last two have a policy with only a selector and windows."""

    ORDINARY = "ordinary"
    """A moving cluster, which grows by day and shrinks at night. It gets good images."""
    BAD_IMAGE = "bad-image"
    """A moving cluster that gets a bad image."""
    INCIDENTS = "incidents"
    """A moving cluster with an awkward workload, and an incident that no image has caused."""
    STILL_ORDINARY = "still-ordinary"
    """A fixed load, good nodes, a good image each week, and a few untidy apps."""
    STILL_INCIDENTS = "still-incidents"
    """A fixed load, awkward workloads, and incidents such as a bad image."""
    LISTED_BUDGETS = "listed-budgets"
    """A moving cluster with a good or a bad image, whose NodePools' manifests list Karpenter's budget."""
    SURGE = "surge"
    """A fixed load and incidents, under a policy that only surges for age, and leaves drift to Karpenter."""
    RANDOM_POLICY = "random-policy"
    """A fixed load and incidents, under a policy with random settings."""

    @property
    def has_minimal_policy(self) -> bool:
        return self not in {Group.SURGE, Group.RANDOM_POLICY}

    @property
    def is_ordinary(self) -> bool:
        """Whether its clusters have no incident."""
        return self in {Group.ORDINARY, Group.STILL_ORDINARY}


class Period(NamedTuple):
    start: datetime
    end: datetime


class Arrival(NamedTuple):
    """A situation of the catalogue, how long after :data:`MONDAY` it begins, and in which NodePool."""

    name: str
    situation: Callable[[App], None]
    after: timedelta = 14 * HOUR
    pool: str = POOL


@dataclass(frozen=True)
class Cluster:
    """Everything that is the same in all runs, and the settings of the run with noderotation."""

    arrivals: Sequence[Arrival]
    duration: timedelta = 16 * DAY
    lifetime: timedelta = 14 * DAY
    """The NodePools' ``expireAfter``."""
    grace: timedelta | None = HOUR
    consolidation: str = "WhenEmpty"
    consolidate_after: str = "5m"
    outage_repair: timedelta | None = None
    """The longest time that the administrator needs for a fault once a workload's own alarm has rung."""
    follows_status: bool = False
    """Whether the administrator of the run with noderotation does only what a page or ``status`` says."""
    days: Sequence[str] = ("Wed", "Sat")
    hours: tuple[int, int] = (1, 5)
    exclusion: Period | None = None
    sizes: Sequence[int] = (4,)
    """The CPUs of the instance types among which Karpenter may choose."""
    features: Object = field(default_factory=dict)
    """The fields of the policy's ``spec`` beside its selector and its windows."""
    graceful_drain: bool = False
    protect_last_replica: bool = False
    lists_budgets: bool = False
    """Whether the NodePools' manifests list Karpenter's budget, so that noderotation cannot edit it."""
    seed: int = 0
    group: Group = Group.STILL_INCIDENTS
    spot_pools: Sequence[str] = ()
    """The NodePools that buy spot nodes. Only a moving cluster has any."""

    @property
    def pools(self) -> list[str]:
        """The names of the NodePools. They have the same settings, and one policy selects them all."""
        return list(dict.fromkeys((POOL, *(arrival.pool for arrival in self.arrivals))))

    def with_default_consolidation(self) -> Cluster:
        return replace(self, consolidation="WhenEmptyOrUnderutilized", consolidate_after="0s")

    def with_default_installation(self) -> Cluster:
        """Return the cluster with what the Helm chart installs without values."""
        return replace(self, graceful_drain=True, protect_last_replica=True)

    @cached_property
    def spec(self) -> Object:
        """The policy's ``spec`` with the documented defaults, which the verdict knows without the hooks."""
        return with_defaults({"maintenanceWindows": [self.maintenance_window], **self.features})

    @property
    def moves_first(self) -> bool:
        return bool(self.spec["strategy"] == "MoveFirst")

    @property
    def failure_threshold(self) -> int:
        return int(self.features.get("safety", {}).get("failureThreshold", 1))

    @property
    def deregistration(self) -> timedelta:
        """How long each rotation must wait for the load balancers."""
        delay = self.features.get("surge", {}).get("deregistrationDelay", "0m")
        return int(delay.removesuffix("m")) * MINUTE * bool(self.spec["strategy"] != "Recreate")

    @property
    def max_age(self) -> timedelta | None:
        return timedelta_of(self.spec["maxAge"]) if "maxAge" in self.spec else None

    @property
    def has_soak(self) -> bool:
        return bool(timedelta_of(self.spec["drift"]["soak"]))

    @property
    def drift_deadline(self) -> timedelta | None:
        deadline = self.spec["drift"]["deadline"]
        return (
            timedelta_of(deadline) if self.spec["rotateDrifted"] and deadline != "Never" else None
        )

    @property
    def maintenance_window(self) -> Object:
        start, end = (f"{hour:02}:00" for hour in self.hours)
        return {"timezone": "UTC", "days": list(self.days), "start": start, "end": end}

    @property
    def end(self) -> datetime:
        return MONDAY + self.duration

    @property
    def longest_wait(self) -> timedelta:
        """The longest time between the openings of two windows, apart from the exclusion."""
        days = sorted(EVERY_DAY.index(day) for day in self.days)
        return max(later - day for day, later in pairwise((*days, days[0] + 7))) * DAY

    @cached_property
    def windows(self) -> list[Period]:
        """The windows that are not excluded, until the last node's expiry. Exclusions are whole days."""
        days = (MONDAY + n * DAY for n in range((self.duration + self.lifetime).days + 2))
        return [
            Period(day + self.hours[0] * HOUR, day + self.hours[1] * HOUR)
            for day in days
            if EVERY_DAY[day.weekday()] in self.days
            if not (self.exclusion and self.exclusion.start <= day < self.exclusion.end)
        ]

    def last_window(self, deadline: datetime) -> Period:
        """Return the usable part of the last window in which a rotation can finish by the deadline."""
        pulls = self.features.get("prePull", {}).get("enabled", False)
        last_start = deadline - (self.grace or HOUR) - (27 if pulls else 17) * MINUTE
        last_start -= self.deregistration
        start, end = max(each for each in self.windows if each.start + MINUTE <= last_start)
        return Period(start, min(end, last_start))


def go(span: timedelta) -> str:
    """Return the span as a Go duration."""
    return f"{span.total_seconds():.0f}s"
