"""Tests which Pods show that the workload of a return has been fixed."""

from collections.abc import Container

from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import Workload
from hooks.rotation.move.fixes import without_fixed_workloads
from hooks.rotation.trust.returns import _is_superseded
from tests.support.rotation.health_objects import MINUTE, NOW, pod, reader_of
from tests.support.rotation.views import view_of

DB = Workload("shop", "StatefulSet", "db", 1)
RETURNED = NOW - 60 * MINUTE


def started(node: str) -> Pod:
    """Return a Pod that has been healthy since shortly after the return."""
    since = RETURNED + MINUTE
    return pod("db-0", node, created=since, started=since, ready_since=since)


def is_fixed(host: str, workload: Workload | None, to_read: Container[Workload | None]) -> bool:
    failures = (FailedWorkload("db", workload=workload),)
    entry = Return("old", "old", RETURNED, ("db",), successor="new", failures=failures)
    pool = Pool("api", returns=Returns((entry,)))
    reader = reader_of(started(host), wanted={"db": 1})
    return not without_fixed_workloads(reader, pool, (), Safety(), NOW, to_read).moves


def test_a_healthy_pod_shows_a_fix_on_the_successor_but_not_on_the_old_node() -> None:
    assert is_fixed("new", DB, {DB})
    assert not is_fixed("old", DB, {DB})


def test_a_workload_that_is_not_read_stays_failed() -> None:
    assert not is_fixed("new", DB, ())


def test_a_workload_of_which_an_old_release_recorded_only_the_key_stays_failed() -> None:
    assert not is_fixed("new", None, {None})


def test_no_newer_revision_is_assumed_without_the_old_node_to_compare_it_with() -> None:
    view = view_of(reader_of())
    assert not _is_superseded(view, view.obs, Return("gone", "gone", RETURNED))
