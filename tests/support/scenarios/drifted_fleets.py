"""Random fleets with Drifted nodes, and the comparison of their forecast with what Karpenter then does."""

from collections.abc import Callable, Iterator, Sequence
from datetime import datetime, timedelta
from random import Random
from typing import NamedTuple

from hooks.protocol.karpenter import parse_nodeclaim
from noderotation.forecast.model.engine.simulated_node import Assumptions, TimeRange
from noderotation.forecast.model.plan.plan import Plan
from noderotation.forecast.report import build_report
from noderotation.simulator.cluster.controllers.kubelets import STOP_AFTER
from tests.support.problems import assert_no_problems
from tests.support.real.e2e.stages import DIES_AFTER
from tests.support.scenarios.faults import ready_after, set_drifted
from tests.support.scenarios.foreseen import snapshot_of
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, NAMESPACE, Shape, budget
from tests.support.scenarios.stage import Object, Stage
from tests.support.scenarios.world import World

MINUTE = timedelta(minutes=1)
PROVISIONING, DRAIN = timedelta(seconds=23), timedelta(seconds=67)
"""What a new node and a drain take in these fleets, including Karpenter's own delays."""
TROUBLES = ("node", "pod", "timed pod", "closed PDB", "draining", "stuck", "empty")
SCHEDULES = (
    "{0.minute} {0.hour} * * *",
    "{0.minute} * * * {0:%a}",
    "{0.minute} {0.hour} {0.day} {0:%b} ?",
    "{0.minute} 0-23 31 * {0:%w}",
    "{0.minute} * 29 2 *",
)


class PoolDraw(NamedTuple):
    """One NodePool of a random fleet."""

    shape: Shape
    # How many Pods the PDB of the whole NodePool lets go at once. None means that there is no such PDB.
    unavailable: int | None
    # What is special about each of the nodes that drift first.
    troubles: Sequence[str]
    drifted: int
    # A budget's "schedule" is a pair of one of SCHEDULES and the minutes until its start.
    budgets: Sequence[Object]
    # How many more nodes the NodePool's limits allow. None means that there are no limits.
    headroom: int | None


def slow_shape(
    size: int, grace: str | None, lifetime: str = "720h", *, static: bool = False
) -> Shape:
    """Return a NodePool in which each node has one Pod, which needs a minute to start and to stop."""
    return Shape(
        stateful=0,
        stateless=size,
        lifetime=lifetime,
        grace=grace,
        static=size if static else None,
        pod_annotations={STOP_AFTER: "60s", DIES_AFTER: "60s", **ready_after("60s")},
        wishes={"terminationGracePeriodSeconds": 60},
    )


def draw_fleet(seed: int) -> list[PoolDraw]:
    chance = Random(seed)
    return [_draw_pool(chance) for _ in range(chance.choice([1, 2, 2, 3]))]


def _draw_pool(chance: Random) -> PoolDraw:
    size = chance.choice([2, 3, 4, 5, 6, 8, 11])
    grace, lifetime = chance.choice([None, "3m", "5m"]), chance.choice(["14m", *["720h"] * 3])
    shape = slow_shape(size, grace, lifetime, static=chance.random() < 0.15)
    budgets: list[Object] = [
        {"nodes": chance.choice(["10%", "10%", "34%", "50%", "100%", "2", "3"])}
    ]
    for _ in range(chance.randrange(3)):
        extra: Object = {"nodes": chance.choice(["0", "0", "0%", "1", "20%"])}
        if reasons := chance.choice([None, ["Drifted"], ["Empty", "Drifted"], ["Underutilized"]]):
            extra["reasons"] = reasons
        if chance.random() < 0.75:
            extra["schedule"] = chance.choice(SCHEDULES), chance.randrange(-3, 5)
            extra["duration"] = f"{chance.randrange(2, 9)}m"
        budgets.append(extra)
    return PoolDraw(
        shape,
        chance.choice([None, None, 1, 2]),
        chance.sample(TROUBLES[:-1] if shape.static else TROUBLES, chance.randrange(3)),
        chance.choice([size, chance.randint(2, size)]),
        budgets,
        chance.choice([None, None, None, 0, 1]),
    )


def build_fleet(stage: Stage, draws: Sequence[PoolDraw]) -> list[World]:
    """Create the NodePools, let their nodes drift, and open the budgets early in a minute."""
    worlds = [World(stage, f"{stage.name}{n}", draw.shape) for n, draw in enumerate(draws)]
    doomed = []
    for world, draw in zip(worlds, draws, strict=True):
        world.create()
        world.register_after("20s")
        if draw.unavailable is None:
            stage.api.delete("PodDisruptionBudget", world.name, NAMESPACE)
        else:
            limit = {"spec": {"minAvailable": None, "maxUnavailable": draw.unavailable}}
            stage.api.patch("PodDisruptionBudget", world.name, limit, NAMESPACE)
        claims = Random(0).sample(world.claims(), draw.drifted)
        for claim, trouble in zip(claims, draw.troubles, strict=False):
            _add_trouble(world, claim, trouble)
            doomed += [claim] if trouble in {"draining", "stuck"} else []
        for claim in claims:
            # Karpenter's order is random among nodes that drift in the same second.
            set_drifted(world, claim, drifted=True)
            stage.pause(2)
    # The embedded Karpenter polls at whole tens of seconds.
    stage.pause((9 - stage.now().timestamp()) % 60)
    for claim in doomed:
        stage.api.delete("NodeClaim", claim)
    for world, draw in zip(worlds, draws, strict=True):
        stage.api.patch("NodePool", world.name, {"spec": _settings(draw, stage.now())})
    return worlds


def _add_trouble(world: World, claim: str, trouble: str) -> None:
    node = world.claim(claim)["status"]["nodeName"]
    (pod,) = (p["metadata"]["name"] for p in world.pods() if p["spec"]["nodeName"] == node)

    def mark(**metadata: Object) -> None:
        world.api.patch("Pod", pod, {"metadata": metadata}, NAMESPACE)

    if trouble == "node":
        world.annotate_node(node, {DO_NOT_DISRUPT: "true"})
    elif trouble in {"pod", "stuck", "timed pod"}:
        mark(annotations={DO_NOT_DISRUPT: "7m" if trouble == "timed pod" else "true"})
    elif trouble == "closed PDB":
        mark(labels={"only": pod})
        spec = {"maxUnavailable": 0, "selector": {"matchLabels": {"only": pod}}}
        world.api.apply_objects(budget(pod, 0) | {"spec": spec})
    elif trouble == "empty":
        # The scale-down removes the replacement Pod, because that one is not Ready.
        world.api.patch("Node", node, {"spec": {"unschedulable": True}})
        world.api.delete("Pod", pod, NAMESPACE)
        world.api.patch("Deployment", world.name, {"spec": {"replicas": world.size - 1}}, NAMESPACE)
        world.place.wait_until("the node is empty", lambda: len(world.pods()) < world.size)


def _settings(draw: PoolDraw, now: datetime) -> Object:
    budgets = [dict(each) for each in draw.budgets]
    for each in (each for each in budgets if "schedule" in each):
        form, minutes = each["schedule"]
        each["schedule"] = form.format(now + minutes * MINUTE)
    nodes = draw.shape.stateless + (draw.headroom or 0)
    limits = {"nodes": str(nodes)} if draw.shape.static else {"cpu": str(4 * nodes)}
    return {"disruption": {"budgets": budgets}, "limits": None if draw.headroom is None else limits}


class Ending(NamedTuple):
    """How a node ends, and when its drain begins. For a node that stays, that is the end of the period."""

    how: str
    at: datetime
    # The range that a forecast gives instead of an exact time.
    span: TimeRange | None = None

    def distance_to(self, time: datetime) -> timedelta:
        """Return how far ``time`` is from the beginning of the drain, or from its range if it has one."""
        if self.span is None:
            return abs(time - self.at)
        return max(self.span.earliest - time, time - self.span.latest, timedelta())


def compare(stage: Stage, span: timedelta) -> dict[str, tuple[Ending, Ending]]:
    """Make a forecast, let the cluster run, and return the forecast and the truth for each existing node."""
    now = stage.now().replace(microsecond=0)
    report = build_report(snapshot_of(stage), now, Assumptions(span, PROVISIONING, DRAIN))
    stage.pause(span.total_seconds())
    stays, real = Ending("stays", now + span), dict[str, Ending]()
    for claim in (parse_nodeclaim(c.object) for c in stage.changes if c.kind == "NodeClaim"):
        if claim.deleting_since and claim.deleting_since < stays.at:
            how = "drift" if claim.disruption else "rotation" if claim.state else "expiry"
            real.setdefault(claim.name, Ending(how, claim.deleting_since))
    told = dict((*_endings(report.alone), *_endings(report.plan)))
    return {name: (ending, real.get(name, stays)) for name, ending in told.items()}


def _endings(plan: Plan) -> Iterator[tuple[str, Ending]]:
    for life in (life for life in plan.lives if not life.generation):
        at = min(life.deleted_at or plan.until, plan.until)
        how = "drift" if life.drift else "rotation" if life.rotation else "expiry"
        span = life.drift.drain_range if life.drift else None
        yield life.claim.name, Ending(how if at < plan.until else "stays", at, span)


def _times(ending: Ending) -> str:
    if ending.span is None:
        return f"{ending.at:%X}"
    return f"{ending.at:%X} ({ending.span.earliest:%X} to {ending.span.latest:%X})"


def assert_agreement(endings: dict[str, tuple[Ending, Ending]], say: Callable[[str], None]) -> None:
    """Assert that each node ends in the forecast way, and within one drain's time of the forecast."""
    worst = max((told.distance_to(real.at) for told, real in endings.values()), default=timedelta())
    rows = (
        f"{name}: forecast {told.how} {_times(told)}, real {real.how} {real.at:%X}"
        for name, (told, real) in endings.items()
    )
    deviation = f"largest deviation: {worst.total_seconds():.0f} s"
    say("\n".join((*rows, deviation)))
    # A drain near the end of the period may fall on either side of it.
    others = [name for name, both in endings.items() if len({e.how for e in both} - {"stays"}) > 1]
    assert_no_problems([*others, deviation] if worst > DRAIN else others)
