"""Tests the decisions about a Pod that keeps running while its replacement starts."""

from dataclasses import replace

import pytest

from hooks.rotation.checks.may_move.detach import may_detach_only_pod
from hooks.rotation.model.moves import MovingWorkload, Stake
from hooks.rotation.model.pods import Budget
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import Workload
from hooks.rotation.model.verdicts import Sign, State, Verdict
from hooks.rotation.move.detached import is_replaced
from hooks.rotation.move.overlap import with_second_scout
from hooks.rotation.move.progress import Progress
from tests.support.rotation.health_objects import NOW, app, pod, reader_of

ONLY_POD = pod("web-5d9c7-x", controller_kind="ReplicaSet", labels={"app": "web"})


def test_an_only_pod_that_two_pdbs_select_is_not_detached(monkeypatch: pytest.MonkeyPatch) -> None:
    pdbs = [Budget(name, "shop", app("web"), expected=1, min_pods=1) for name in ("a", "b")]
    reader = reader_of(ONLY_POD, wanted={"web": 1}, pdbs=pdbs)
    monkeypatch.setattr(reader, "is_rolled", lambda *_: True)
    monkeypatch.setattr("hooks.rotation.checks.may_move.detach.can_detach", lambda *_: True)
    assert not may_detach_only_pod(reader, Safety(), ONLY_POD)
    pdbs.clear()
    assert may_detach_only_pod(reader, Safety(), ONLY_POD)


def test_a_pod_without_a_workload_is_never_replaced() -> None:
    assert not is_replaced(reader_of(), pod("debug", controller_kind=""))


def waiting(name: str, size: int) -> Progress:
    """Return a Deployment whose Pod on the old node has not been evicted yet."""
    workload = Workload("shop", "Deployment", name, size)
    record = MovingWorkload(workload, name, 1, 1, 900, stake=Stake.ONE_REPLICA)
    pods = (pod(f"{name}-0"),)
    return Progress(record, size, 0, size, size, pods, pods, (), is_restarted=False)


@pytest.mark.parametrize(("replicas", "is_set_aside"), [(1, False), (2, True)])
def test_another_workload_tests_the_new_node_only_if_it_stays_up(
    replicas: int, is_set_aside: bool
) -> None:
    second = Verdict(pod("web-1", "new", ready=False), State.STARTING, Sign.NOT_READY, NOW, NOW)
    locked = replace(waiting("web", 1), is_restarted=True, replacements=(second,))
    late = replace(locked, record=replace(locked.record, failed_at=NOW))
    other = waiting("api", replicas)
    first, _ = with_second_scout([locked, other], [late, other])
    assert first == (replace(locked, is_set_aside=True) if is_set_aside else late)
