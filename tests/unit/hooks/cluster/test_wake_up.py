"""Tests how a starting hook server asks Metacontroller for a sync."""

from datetime import UTC, datetime, timedelta
from http import HTTPStatus

import pytest
from structlog.testing import capture_logs

from hooks import names
from hooks.cluster.connection import Connection
from hooks.cluster.wake_up import FIELD, MAX_REQUESTS, wake_metacontroller
from hooks.wiring import resume_rotations
from tests.support.api.standin import StandIn, status_of
from tests.support.api.things import POOLS, Json, pool
from tests.support.objects.world import policy

POLICIES = "/apis/noderotation.io/v1alpha1/rotationpolicies"
NOW = datetime(2026, 11, 29, 22, 0, tzinfo=UTC)
ROTATING = {names.ACTIVE_ROTATION: "old-1"}


def put_policy(server: StandIn) -> Json:
    """Store a policy for all NodePools, with the status that a sync writes."""
    stored = policy(labels={}) | {"status": {"matchedNodePools": 1}}
    server.put(POLICIES, stored)
    return stored


@pytest.mark.parametrize(("reachable_after", "writes"), [(0, 1), (7, 4), (3600, MAX_REQUESTS)])
def test_the_request_is_repeated_until_a_sync_removes_it(
    server: StandIn, connection: Connection, reachable_after: int, writes: int
) -> None:
    server.put(POOLS, pool("api", ROTATING), pool("web", ROTATING))
    name, slept = put_policy(server)["metadata"]["name"], list[float]()

    def sleep(seconds: float) -> None:
        slept.append(seconds)
        if sum(slept) > reachable_after:
            put_policy(server)

    wake_metacontroller(connection, lambda: NOW + timedelta(seconds=sum(slept)), sleep)
    sent = [(seen.path, op) for seen in server.seen if seen.method != "GET" for op in seen.body]
    assert {(path, op["path"]) for path, op in sent} == {
        (f"{POLICIES}/{name}/status", f"/status/{FIELD}")
    }
    # Writing the same value again would not change the policy, and would wake nothing.
    assert len({op["value"] for _, op in sent}) == len(sent) == writes


def test_nothing_is_written_in_an_idle_cluster(server: StandIn, connection: Connection) -> None:
    server.put(POOLS, pool("api"))
    put_policy(server)
    resume_rotations(connection)
    assert [seen.method for seen in server.seen] == ["GET", "GET"]


def test_a_missing_permission_is_only_logged(server: StandIn, connection: Connection) -> None:
    server.rules.append(lambda _: status_of(HTTPStatus.FORBIDDEN, "Forbidden"))
    with capture_logs() as lines:
        resume_rotations(connection)
    assert [(line["event"], line["log_level"]) for line in lines] == [
        ("sync not requested", "warning")
    ]
