"""The status of a policy shows moves, the moves that went back, and a missing permission."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from hooks import names
from hooks.rotation.model.moves import MoveRefusals, Return, Returns
from hooks.rotation.reports.move_events import describe_refusals
from hooks.rotation.reports.ready_condition import MAX_MESSAGE_LENGTH
from hooks.rotation.state.records import to_annotation
from tests.support.protocol.policies import schema
from tests.support.seed_settings import surge_only
from tests.support.servers.halts import RETURN
from tests.support.servers.policy_hook import answer, unknown

NOW = datetime(2026, 11, 29, 20, tzinfo=UTC)
WINDOW = {"timezone": "UTC", "days": ["Sun", "Wed"], "start": "18:00", "end": "22:00"}


def status(
    annotations: dict[str, str], strategy: str = "MoveFirst", shown: Any = None, at: datetime = NOW
) -> Any:
    """Return the status of a policy whose only NodePool has these annotations."""
    spec = surge_only(
        {"nodePoolSelector": {}, "maintenanceWindows": [WINDOW], "strategy": strategy}
    )
    policy = {"metadata": {"name": "nightly", "generation": 1}, "spec": spec}
    pool = {
        "metadata": {"name": "api", "uid": "uid", "annotations": annotations},
        "spec": {
            "template": {"spec": {"expireAfter": "720h"}},
            "disruption": {"consolidationPolicy": "WhenEmpty"},
        },
    }
    related = {names.ROTATIONPOLICY_GROUP: {"nightly": policy}, names.NODEPOOL_GROUP: {"api": pool}}
    found = answer({"parent": {**policy, "status": shown}, "related": related}, at)["status"]
    assert unknown(found, schema()["properties"]["status"]) == []
    return found


def returns(*moves: Return) -> dict[str, str]:
    return {names.RETURNS: to_annotation(Returns(moves))}


def test_a_return_has_its_own_condition_which_keeps_its_transition_time() -> None:
    first = status(returns(RETURN))
    ready, returned = first["conditions"]
    assert (ready["status"], first["pools"][0]["returnedNodes"]) == ("True", 1)
    assert "heldBy" not in first
    assert returned == {
        "type": "Returned",
        "status": "True",
        "reason": "MoveReturned",
        "message": "NodePool api: The move off Node ip-10-0-2-34 went back at 2026-11-29T19:30:00Z."
        " Run `noderotation status api` to see what is down now, and the next step."
        f" {RETURN.cause} Karpenter expires that Node at 2026-12-02T03:00:00Z.",
        "lastTransitionTime": "2026-11-29T20:00:00Z",
    }
    assert status(returns(RETURN), shown=first, at=NOW + timedelta(minutes=5)) == first
    resumed = status({}, shown=first)
    assert resumed["conditions"] == [ready]
    assert "returnedNodes" not in resumed["pools"][0]


def test_several_returns_end_the_window_and_the_node_that_expires_first_is_described() -> None:
    earlier = replace(RETURN, at=RETURN.at - timedelta(days=4), cause="An outdated cause.")
    lasting = replace(RETURN, claim="api-b", node="b", expires=None)
    annotations = returns(earlier, lasting, replace(RETURN, cause="x" * 9000))
    found = status(annotations)
    message = found["conditions"][1]["message"]
    assert (found["heldBy"], found["pools"][0]["returnedNodes"]) == ("repeatedReturns", 2)
    assert "ip-10-0-2-34 went back at 2026-11-29T19:30:00Z. Run" in message
    assert "next step. xxx" in message
    assert message.endswith("2 Nodes went back.")
    assert len(message) < MAX_MESSAGE_LENGTH
    assert "heldBy" not in status(annotations, at=NOW + timedelta(hours=3))


def test_what_a_return_does_not_record_is_left_out() -> None:
    found = status(returns(replace(RETURN, cause="", expires=None)))
    assert found["conditions"][1]["message"].endswith("what is down now, and the next step.")


@pytest.mark.parametrize(
    ("refusals", "advice"),
    [
        (
            MoveRefusals(eviction="forbidden " * 99),
            "Apply manifests/permissions/move-first.yaml, or set",
        ),
        (MoveRefusals(taint="forbidden " * 99), "Change the admission policy"),
    ],
)
def test_a_failed_check_of_the_permissions_says_what_to_apply(
    refusals: MoveRefusals, advice: str
) -> None:
    annotations = {names.MOVE_CHECK: describe_refusals(refusals, names.NAMESPACE)}
    found = status(annotations)
    (ready,) = found["conditions"]
    assert found["heldBy"] == "moveNotPermitted"
    assert advice in ready["message"]
    assert "The API server responded: forbidden" in ready["message"]
    assert "heldBy" not in status(annotations, "Surge")
    assert "heldBy" not in status({names.MOVE_CHECK: names.MOVE_CHECK_PASSED})


def test_the_phase_is_moving_only_if_noderotation_moves_the_pods() -> None:
    surging = {names.ACTIVE_ROTATION: "api-a"}
    draining = surging | {names.ACTIVE_ROTATION_STATE: names.DRAINING}
    moving = draining | {names.MOVES_FIRST: names.TRUE}
    phases = [status(each)["pools"][0]["phase"] for each in (surging, draining, moving)]
    assert phases == ["Surging", "Draining", "Moving"]
