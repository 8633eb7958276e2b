"""Tests the uninstall and the cleanup at startup in every state of a move and of a return."""

import copy
import json
from collections.abc import Iterator
from typing import Final

import pytest

from hooks import names
from hooks.cluster.errors import Unavailable
from hooks.cluster.sweep import SweepResult, sweep_all, sweep_stale
from tests.support.api.live import CLAIM, DEPLOYMENT, NODE, POD, POOL, Json
from tests.support.journeys.arrivals import recorded
from tests.support.journeys.mishaps import Run
from tests.support.journeys.move_journeys import MOVE_JOURNEYS, scout_is_starting, wipe_pool
from tests.support.objects.rollouts import SINGLE, restart_of, traces_of_restart
from tests.support.objects.world import template

RESTART: Final = "a failed restart is undone"
JOURNEYS: Final = (RESTART, "a failed scout is sent back", "a scout and its soak")

every_journey = pytest.mark.parametrize("journey", JOURNEYS)


def states_of(name: str) -> Iterator[Run]:
    """Yield a copy of the cluster before each sync of the named journey."""
    journey = next(each for each in MOVE_JOURNEYS if each.name == name)
    for passed in recorded(journey)[1]:
        yield passed.before.fork()


@pytest.fixture
def restarting() -> Run:
    """A move whose successor is tainted, while the second Pod of a restarted Deployment starts there."""
    return next(run for run in states_of(RESTART) if scout_is_starting(run.cluster))


def uninstall(run: Run, *, dry_run: bool = False) -> SweepResult:
    return sweep_all(run.cluster.api.connection, names.NAMESPACE, dry_run=dry_run)


def start_up(run: Run) -> SweepResult:
    return sweep_stale(run.cluster.api.connection, names.NAMESPACE, run.clock())


def deployment_of(run: Run) -> Json:
    return run.cluster.objects[DEPLOYMENT][f"default/{SINGLE}"]


def pods_of_users(run: Run) -> dict[str, Json]:
    pods = run.cluster.objects[POD].items()
    return {key: copy.deepcopy(pod) for key, pod in pods if key.startswith("default/")}


def assert_nodes_are_open(run: Run) -> None:
    for host in run.cluster.objects[NODE].values():
        assert names.PREFIX not in json.dumps(host)
        assert names.DO_NOT_DISRUPT not in run.cluster.notes(host)
        assert not host["spec"].get("unschedulable")


def assert_restart_is_undone(run: Run) -> None:
    assert deployment_of(run)["spec"] == template("deployment")["spec"]
    assert deployment_of(run)["metadata"]["annotations"] == {names.REVISION: "1"}


@pytest.mark.long
@every_journey
def test_the_uninstall_leaves_nothing_and_touches_no_pod_of_a_user(journey: str) -> None:
    for run in states_of(journey):
        pods = pods_of_users(run)
        claims = list(run.cluster.objects[CLAIM])
        assert uninstall(run).failures == ()
        assert_nodes_are_open(run)
        assert names.PREFIX not in json.dumps([run.cluster.objects[kind] for kind in (POOL, CLAIM)])
        if journey == RESTART:
            assert_restart_is_undone(run)
        assert pods_of_users(run) == pods
        assert list(run.cluster.objects[CLAIM]) == claims
        assert uninstall(run) == SweepResult()


@pytest.mark.long
@every_journey
def test_a_dry_run_writes_nothing_and_names_what_the_uninstall_changes(journey: str) -> None:
    for run in states_of(journey):
        preview = uninstall(run, dry_run=True)
        assert (run.cluster.writes, preview.failures) == ([], ())
        assert _changed_keys(preview) == _changed_keys(uninstall(run))


def _changed_keys(result: SweepResult) -> set[tuple[str, str, str]]:
    return {(each.kind, each.name, key) for each in result.changes for key in each.keys or ("",)}


def test_the_uninstall_keeps_a_template_that_a_user_has_changed_since(restarting: Run) -> None:
    deployment_of(restarting)["spec"]["template"]["spec"]["containers"][0]["image"] = "app:2"
    spec = copy.deepcopy(deployment_of(restarting)["spec"])
    assert uninstall(restarting).failures == ()
    assert deployment_of(restarting)["spec"] == spec
    assert traces_of_restart(deployment_of(restarting)) == [names.POD_TEMPLATE_RESTARTED_AT]


def test_the_uninstall_keeps_the_restart_of_a_pod_that_karpenter_is_draining(
    restarting: Run,
) -> None:
    restarting.cluster.objects[CLAIM]["old"]["metadata"]["deletionTimestamp"] = (
        restarting.cluster.now
    )
    assert uninstall(restarting).failures == ()
    assert restart_of(deployment_of(restarting)["spec"]["template"]) is not None


@pytest.mark.parametrize(
    "call", ["list pods node-old", "get deployments", "get replicasets", "patch deployments"]
)
def test_a_second_uninstall_undoes_the_restart_at_which_the_first_has_failed(
    restarting: Run, call: str
) -> None:
    failures = [Unavailable("the API server is down")]

    def fail_once(verb: str, name: str) -> None:
        if failures and f"{verb} {name}".startswith(call):
            raise failures.pop()

    restarting.cluster.fault = fail_once
    assert [each.error for each in uninstall(restarting).failures] == ["the API server is down"]
    assert_nodes_are_open(restarting)
    assert uninstall(restarting).failures == ()
    assert_restart_is_undone(restarting)
    assert names.PREFIX not in json.dumps(restarting.cluster.objects[CLAIM])


@every_journey
def test_the_start_of_a_hook_server_changes_nothing_in_a_move_or_after_a_return(
    journey: str,
) -> None:
    for run in states_of(journey):
        if "old" in run.cluster.objects[CLAIM]:
            assert start_up(run) == SweepResult()


def test_the_start_leaves_a_forgotten_move_to_the_sync_that_undoes_its_restart(
    restarting: Run,
) -> None:
    wipe_pool(restarting)
    assert start_up(restarting).failures == ()
    restarting.happened = len(restarting.journey.happens)
    restarting.to_the_end()
    assert_nodes_are_open(restarting)
    assert traces_of_restart(deployment_of(restarting)) == []
    assert sorted(restarting.cluster.objects[CLAIM]) == ["new", "old", "young"]


def test_the_start_reopens_the_nodes_of_a_move_whose_nodepool_is_gone(restarting: Run) -> None:
    restarting.cluster.objects[POOL].clear()
    assert start_up(restarting).failures == ()
    assert_nodes_are_open(restarting)
