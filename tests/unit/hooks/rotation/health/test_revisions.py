"""Tests what proves that a node revision can run workloads."""

from dataclasses import replace
from datetime import datetime

import pytest

from hooks.rotation.health.revisions import proven_at
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import Revision
from tests.support.rotation.health_objects import MINUTE, NOW, claim, pod, reader_of

NEW = Revision("ami-new", "1", "1")
HOST = claim("new", NOW - 30 * MINUTE, revision=NEW)
WORKING = pod("db-0", "new", ready_since=NOW - 2 * MINUTE)


def proof(*pods: Pod, host: Claim = HOST, node_ready: bool = True) -> datetime | None:
    reader = reader_of(*pods, nodes=[Node("new", ready=node_ready)])
    return proven_at(reader, [host], NEW, Safety(), NOW)


def test_the_soak_counts_from_the_first_pod_that_became_ready() -> None:
    assert proof(WORKING, pod("db-1", "new", ready_since=NOW)) == NOW + 3 * MINUTE


def test_the_age_of_the_node_counts_for_pods_that_run_to_completion() -> None:
    assert proof(pod("ci-x", "new", controller_kind="Job", ready_since=NOW)) == NOW - 25 * MINUTE


@pytest.mark.parametrize(
    "only",
    [
        pytest.param(pod("db-0", "old"), id="on an old node"),
        pytest.param(pod("db-0", "new", ready=False), id="not Ready"),
        pytest.param(pod("agent-x", "new", controller_kind="DaemonSet"), id="of a DaemonSet"),
        pytest.param(pod("surge-old", "new", surge_for="old"), id="a placeholder"),
    ],
)
def test_a_pod_proves_nothing_unless_it_is_a_ready_workload_on_the_revision(only: Pod) -> None:
    assert proof(only) is None


def test_a_node_that_is_not_ready_proves_nothing() -> None:
    assert proof(WORKING, node_ready=False) is None


@pytest.mark.parametrize("part", ["image", "nodepool_hash", "nodeclass_hash"])
def test_each_part_of_the_revision_must_match(part: str) -> None:
    assert proof(WORKING, host=claim("new", revision=NEW._replace(**{part: "other"}))) is None


@pytest.mark.parametrize(("version", "is_like"), [("v4", True), ("v3", False), ("", False)])
def test_hashes_are_compared_unless_their_versions_are_known_to_differ(
    version: str, is_like: bool
) -> None:
    stored = NEW._replace(hash_version="v3")
    assert stored.is_like(Revision("ami-new", "2", "2", version)) is is_like
    assert not stored.is_like(Revision("ami-newer", "1", "1", version))


def test_a_drifted_node_proves_nothing() -> None:
    assert proof(WORKING, host=replace(HOST, drifted=True)) is None
