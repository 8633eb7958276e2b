"""Tests that the sweeps remove the taint, the label and the annotation of a closed Node."""

from datetime import UTC, datetime

import pytest

from hooks import names
from hooks.cluster.connection import Connection
from hooks.cluster.sweep import sweep_all, sweep_stale
from tests.support.api.standin import StandIn
from tests.support.api.things import FROZEN, NODES, POOLS, Json, node, pool
from tests.support.objects.job_worlds import TAINT, close
from tests.support.objects.world import policy

POLICIES = "/apis/noderotation.io/v1alpha1/rotationpolicies"
NOW = datetime(2026, 11, 29, 22, 0, tzinfo=UTC)
FOREIGN = {"key": "example.com/gpu", "effect": "NoExecute", "timeAdded": "2026-11-01T00:00:00Z"}


@pytest.fixture
def cluster(server: StandIn) -> StandIn:
    closed, rotating, bare = (
        node("closed"),
        node("rotating", dict(FROZEN), surge_for="old-1"),
        node("bare"),
    )
    closed["spec"]["taints"] = [FOREIGN]
    bare["spec"]["taints"] = [TAINT]
    close(closed)
    close(rotating)
    for host in (closed, rotating, bare):
        server.put(NODES, host)
    return server


def nodes_of(connection: Connection) -> dict[str, Json]:
    return {host["metadata"]["name"]: host for host in connection.items(NODES, {})}


def test_the_uninstall_reopens_every_node_and_keeps_other_taints(
    cluster: StandIn, connection: Connection
) -> None:
    cluster.put(POOLS, pool("api"))
    cluster.put(POLICIES, policy(labels={}, jobs={}))
    result = sweep_all(connection, names.NAMESPACE)
    assert (len(result.changes), result.failures) == (3, ())
    assert all("taints" in change.keys for change in result.changes)
    assert names.PREFIX not in str(nodes_of(connection))
    assert nodes_of(connection)["closed"]["spec"] == {"taints": [FOREIGN]}
    assert sweep_all(connection, names.NAMESPACE).changes == ()


@pytest.mark.parametrize(
    ("owner", "jobs", "kept"),
    [("api", None, ["closed", "rotating"]), ("api", {"enabled": False}, []), ("other", {}, [])],
    ids=["a sync looks after them", "no wait for Jobs", "no NodePool"],
)
def test_the_start_reopens_the_nodes_that_no_sync_would_reopen(
    cluster: StandIn, connection: Connection, owner: str, jobs: Json | None, kept: list[str]
) -> None:
    cluster.put(POOLS, pool(owner))
    cluster.put(POLICIES, policy(labels={}, jobs=jobs))
    assert sweep_stale(connection, names.NAMESPACE, NOW).failures == ()
    nodes = nodes_of(connection)
    assert sorted(name for name, host in nodes.items() if names.CLOSED in str(host)) == kept
    assert names.SURGE_FOR not in str(nodes)
