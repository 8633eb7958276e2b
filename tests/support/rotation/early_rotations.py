"""Runs syncs at chosen times of a week, and reads which nodes they rotate early."""

from typing import Any

from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.context import View
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.durations import parse_duration
from hooks.rotation.model.observation import Observation
from hooks.rotation.reconcile import decide
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.inputs.documents import Document
from noderotation.inputs.snapshot import parse_snapshot
from tests.support.forecast.dumps import NOW, Object, planned


def observe(after: str, *objects: Object) -> tuple[Observation, Fleet]:
    items = [item for each in objects for item in each.get("items", [each])]
    fleet = parse_snapshot([Document("dump", item) for item in items]).fleet
    return fleet.observation(fleet.pools()[0], NOW + parse_duration(after)), fleet


def sync(after: str, *objects: Object) -> Decision:
    return decide(*observe(after, *objects))


def situation_of(obs: Observation, fleet: Fleet) -> Situation:
    situation = View(obs, fleet).situation
    assert situation is not None
    return situation


def week(*objects: Object, flags: str = "") -> Any:
    return planned(*objects, flags=f"--for 7d {flags}")


def early(plan: Any) -> str:
    return "".join(each["nodeClaim"] for each in plan["rotations"] if each["reason"] == "Ahead")
