"""Evictions: which one a budget lets pass."""

import pytest

from noderotation.simulator.cluster.controllers.eviction import REFUSAL, BudgetRefusal, evict
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, STOP_AFTER
from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.store.kinds import DEPLOYMENTS, PODDISRUPTIONBUDGETS, PODS
from tests.support.simulator.cluster.controllers.worlds import World, at, counts, guarded


def test_an_eviction_without_a_budget_deletes_and_says_why() -> None:
    world = guarded(1)
    (name,) = world.names("web")
    before = world.store.revision
    evict(world.store, world.clock, "default", name, grace_seconds=5)
    pod = world.get(PODS, name)
    assert pod["metadata"]["deletionGracePeriodSeconds"] == 5
    assert pod["status"]["conditions"][-1] == {
        "type": "DisruptionTarget",
        "status": "True",
        "reason": "EvictionByEvictionAPI",
        "message": "Eviction API: evicting",
        "lastProbeTime": None,
        "lastTransitionTime": at(10),
    }
    assert world.happened(before, PODS) == [f"10 MODIFIED {name}"] * 2


def test_two_evictions_at_the_same_instant_do_not_both_pass() -> None:
    world = guarded(3, maxUnavailable=1)
    first, second, _ = world.names("web")
    evict(world.store, world.clock, "default", first)
    with pytest.raises(BudgetRefusal) as refused:
        evict(world.store, world.clock, "default", second)
    error = refused.value
    assert (error.status, error.reason, str(error)) == (429, "TooManyRequests", REFUSAL)
    assert (error.cause, error.retry_after) == (
        "The disruption budget web does not allow evicting pods currently",
        0,
    )
    assert world.status(PODDISRUPTIONBUDGETS, "web")["disruptedPods"] == {first: at(10)}
    world.settle()
    assert "disruptedPods" not in world.status(PODDISRUPTIONBUDGETS, "web")
    with pytest.raises(BudgetRefusal) as refused:
        evict(world.store, world.clock, "default", second)
    assert (
        refused.value.cause == "The disruption budget web needs 2 healthy pods and has 2 currently"
    )
    world.run(10)
    evict(world.store, world.clock, "default", second)


def test_a_grant_that_is_not_used_is_forgotten_after_two_minutes() -> None:
    world = guarded(2, minAvailable=1)
    first, _ = world.names("web")

    def granted(it: Obj) -> None:
        it["status"]["disruptedPods"] = {first: at(10)}

    world.store.modify(PODDISRUPTIONBUDGETS, "default", "web", granted, "status")
    world.run(100)
    assert counts(world) == (2, 1, 1, 0)
    world.run(20)
    assert counts(world) == (2, 2, 1, 1)


def test_a_budget_that_was_just_changed_refuses_for_now() -> None:
    world = guarded(2, minAvailable=1)
    world.change(PODDISRUPTIONBUDGETS, "web", lambda it: it["spec"].update(minAvailable=0))
    with pytest.raises(BudgetRefusal) as refused:
        evict(world.store, world.clock, "default", world.names("web")[0])
    assert (refused.value.cause, refused.value.retry_after) == (
        "The disruption budget web is still being processed by the server.",
        10,
    )


def test_a_budget_that_can_not_be_counted_says_so() -> None:
    world = guarded(1)
    world.daemon_set()
    world.budget("agent", maxUnavailable=1)
    world.run(10)
    world.store.modify(
        PODDISRUPTIONBUDGETS,
        "default",
        "agent",
        lambda it: it["status"].update(observedGeneration=1),
        "status",
    )
    with pytest.raises(BudgetRefusal) as refused:
        evict(world.store, world.clock, "default", world.names("agent")[0])
    assert refused.value.cause == (
        "The disruption budget agent does not allow evicting pods currently because it failed sync: "
        "apps/v1/DaemonSet does not implement the scale subresource"
    )


def test_two_budgets_over_one_pod_are_an_error() -> None:
    world = guarded(1, minAvailable=0)
    world.store.create(
        PODDISRUPTIONBUDGETS,
        {
            "metadata": {"name": "too", "namespace": "default"},
            "spec": {"selector": {}, "minAvailable": 0},
        },
    )
    world.settle()
    with pytest.raises(ApiError, match="more than one PodDisruptionBudget") as refused:
        evict(world.store, world.clock, "default", world.names("web")[0])
    assert refused.value.status == 500


def unready(world: World, **budget: object) -> None:
    def slow(it: Obj) -> None:
        it["spec"]["template"]["metadata"]["annotations"] = {READY_AFTER: "never"}
        it["spec"]["strategy"] = {"type": "Recreate"}

    world.change(DEPLOYMENTS, "web", slow)
    world.budget("web", **budget)
    world.run(20)


@pytest.mark.parametrize(
    ("budget", "passes"),
    [
        ({"minAvailable": 1}, False),
        ({"minAvailable": 1, "unhealthyPodEvictionPolicy": "IfHealthyBudget"}, False),
        ({"minAvailable": 1, "unhealthyPodEvictionPolicy": "AlwaysAllow"}, True),
    ],
)
def test_an_unready_pod_of_a_broken_application_is_evicted_only_if_allowed(
    budget: Obj, *, passes: bool
) -> None:
    world = guarded(2)
    unready(world, **budget)
    name = world.names("web")[0]
    if passes:
        evict(world.store, world.clock, "default", name)
    else:
        with pytest.raises(BudgetRefusal):
            evict(world.store, world.clock, "default", name)
    assert ("deletionTimestamp" in world.get(PODS, name)["metadata"]) is passes


def test_an_unready_pod_of_a_healthy_application_goes_without_being_counted() -> None:
    world = guarded(2, minAvailable=2)
    world.pod("lame", annotations={READY_AFTER: "never"})
    world.store.modify(
        PODS, "default", "lame", lambda it: it["metadata"].update(labels={"app": "web"})
    )
    world.run(10)
    assert counts(world) == (3, 2, 2, 0)
    evict(world.store, world.clock, "default", "lame")
    assert "disruptedPods" not in world.status(PODDISRUPTIONBUDGETS, "web")


def test_pending_finished_and_leaving_pods_are_not_guarded() -> None:
    world = guarded(1, minAvailable=1)
    world.change(
        DEPLOYMENTS,
        "web",
        lambda it: it["spec"]["template"]["metadata"].update(annotations={STOP_AFTER: "30s"}),
    )
    world.run(1)
    fresh = next(pod for pod in world.pods("web") if pod["status"]["phase"] == "Pending")
    evict(world.store, world.clock, "default", fresh["metadata"]["name"])
    evict(world.store, world.clock, "default", fresh["metadata"]["name"])


def test_a_dry_run_changes_nothing() -> None:
    world = guarded(2, minAvailable=1)
    before = world.store.revision
    evict(world.store, world.clock, "default", world.names("web")[0], dry_run=True)
    assert world.store.revision == before


def test_a_pod_of_another_uid_is_not_evicted() -> None:
    world = guarded(1)
    with pytest.raises(ApiError, match="the UID in the precondition") as refused:
        evict(world.store, world.clock, "default", world.names("web")[0], uid="other")
    assert (refused.value.status, refused.value.is_conflict) == (409, True)
