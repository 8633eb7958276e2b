"""What holds of a pool is named once for each policy generation, and once for each tie."""

from typing import Any

import pytest

from hooks import names
from hooks.rotation.reports.pool_warnings import MAX_SHORT_LEAD_EVENTS
from tests.support.objects.scene import idle, where
from tests.support.objects.world import World, nodeclaim, nodepool, policy
from tests.support.rotation.decisions import decided


def _events(world: World) -> dict[str, list[str]]:
    """Names of the Events by reason."""
    found: dict[str, list[str]] = {}
    for event in decided(world).events:
        found.setdefault(event.reason, []).append(event.name)
    return found


def _generation(number: int) -> Any:
    def change(world: World) -> None:
        for each in world.policies:
            each["metadata"]["generation"] = number

    return change


def test_a_finding_has_one_name_for_each_generation_of_its_policy() -> None:
    first, again, later = (
        _events(where(idle(minRotationChances=1), _generation(number))) for number in (1, 1, 2)
    )
    assert list(first) == list(later) == ["KBelowTwo"]
    assert first == again != later


def test_a_tie_has_one_name_for_the_generations_of_those_that_tie() -> None:
    def tie(*rivals: str) -> World:
        return where(idle(), lambda w: w.policies.extend(policy(name) for name in rivals))

    one, same, more = _events(tie("rival")), _events(tie("rival")), _events(tie("rival", "third"))
    edited = _events(where(tie("rival"), _generation(9)))
    assert list(one) == ["PolicyConflict"]
    assert one == same
    assert len({str(events) for events in (one, more, edited)}) == 3


def test_of_a_crowd_with_short_leads_the_first_hundred_by_deadline_are_told() -> None:
    world = idle()
    world.claims = [
        nodeclaim(f"brief-{number:03}", expireAfter=f"{40 * 60 - number}m") for number in range(150)
    ]
    world.nodes, world.pods = [], []
    told = [event for event in decided(world).events if event.reason == "ShortLead"]
    # The one with the shortest life has the earliest deadline.
    expected = [f"brief-{number:03}" for number in range(149, 49, -1)]
    assert ([event.regarding for event in told], MAX_SHORT_LEAD_EVENTS) == (expected, 100)
    assert decided(world).figures.short_lead == 150


def _with_drift(*drifted: str, budget: str = "0", **spec: Any) -> World:
    world = idle(**spec)
    world.pool = nodepool(disruption={"budgets": [{"nodes": budget, "reasons": ["Drifted"]}]})
    for claim in world.claims:
        if claim["metadata"]["name"] in drifted:
            condition = {"type": "Drifted", "status": "True"}
            claim["status"]["conditions"].append(condition)
    return world


def test_drifted_nodes_that_nothing_replaces_get_one_warning_for_each_wave() -> None:
    (event,) = (
        each
        for each in decided(_with_drift("old", "young")).events
        if each.reason == "DriftedNodesStay"
    )
    assert event.note.startswith("NodeClaim young is Drifted. Nothing replaces")
    assert _events(_with_drift("young"))["DriftedNodesStay"] == [event.name]
    assert _events(_with_drift("old"))["DriftedNodesStay"] != [event.name]


@pytest.mark.parametrize(
    "world",
    [_with_drift(), _with_drift("young", budget="1"), _with_drift("young", rotateDrifted=True)],
    ids=["nothing has drifted", "Karpenter replaces it", "noderotation replaces it"],
)
def test_no_warning_about_drift_is_needed(world: World) -> None:
    assert "DriftedNodesStay" not in _events(world)


def test_a_drifted_node_whose_rotation_was_requested_does_not_stay() -> None:
    world = _with_drift("young")
    world.claims[1]["metadata"].setdefault("annotations", {})[names.DUE] = "true"
    assert "DriftedNodesStay" not in _events(world)
