"""A plan made from a dump of a stage, to be held against what then happens there."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from hooks import names
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.model.plan.plan import Plan, build_plan
from noderotation.forecast.snapshot import Snapshot
from noderotation.inputs.documents import Document
from noderotation.inputs.snapshot import parse_snapshot
from noderotation.simulator.verdict.history import Change
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.stage import Stage
from tests.support.scenarios.world import World

KINDS = {
    "NodePool": "karpenter.sh/v1",
    "NodeClaim": "karpenter.sh/v1",
    "Node": "v1",
    "Pod": "v1",
    "PodDisruptionBudget": "policy/v1",
    "RotationPolicy": "noderotation.io/v1alpha1",
}
COMPARED: dict[str, list[str]] = {}
"""By stage, plan and truth side by side, for whoever prints them."""


@dataclass(frozen=True, order=True, slots=True)
class Start:
    """The beginning of a rotation that comes to its delete."""

    at: datetime
    claim: str
    mode: str


def snapshot_of(stage: Stage) -> Snapshot:
    """Return what kubectl would dump now, with the stage's own pools only."""
    objects = [
        Document("dump", {**one, "kind": kind, "apiVersion": version})
        for kind, version in KINDS.items()
        for one in stage.api.find(kind)
        if kind != "NodePool" or one["metadata"]["name"].startswith(stage.name)
    ]
    return parse_snapshot(objects)


def foresee(stage: Stage, assumed: Assumptions) -> Plan:
    """Plan for the stage's own pools, from what kubectl would dump now."""
    now = stage.now().replace(microsecond=0)
    # As in `noderotation plan`, which can run before the hook server has seen a new policy.
    cluster = snapshot_of(stage).with_expected_budgets(now, read_at=now, is_proposal=False)
    return build_plan(cluster.fleet, now, assumed)


def planned(made: Plan) -> list[Start]:
    """What the plan says, in order."""
    return sorted(
        Start(life.rotation.start, life.claim.name, life.rotation.mode.value)
        for life in made.lives
        if life.rotation is not None
    )


def happened(changes: Sequence[Change], pools: str) -> list[Start]:
    """What the history says of the pools whose names begin so, in order."""
    without_surge: dict[str, Start] = {}
    found: dict[str, Start] = {}
    for change in sorted(changes, key=lambda one: one.revision):
        meta = change.object["metadata"]
        marks = meta.get("annotations") or {}
        if change.kind == "NodePool":
            for lane in {key.partition("/")[0] for key in marks if key.endswith("/rotation-mode")}:
                claim, at = marks[f"{lane}/active-rotation"], marks[f"{lane}/draining-at"]
                without_surge[claim] = Start(
                    datetime.fromisoformat(at), claim, marks[f"{lane}/rotation-mode"]
                )
        elif marks.get(names.STATE) == names.DRAINING and meta.get("deletionTimestamp"):
            found[change.name] = without_surge.get(change.name) or Start(
                datetime.fromisoformat(marks[names.STARTED_AT]), change.name, "surge"
            )
    return sorted(one for one in found.values() if one.claim.startswith(pools))


def grow(world: World, lifetime: str) -> None:
    """One node more, which lives that long."""
    world.live_for(lifetime)
    world.shape = replace(world.shape, stateless=world.shape.stateless + 1)
    world.api.patch(
        "Deployment", world.name, {"spec": {"replicas": world.shape.stateless}}, NAMESPACE
    )
    world.await_settled()
