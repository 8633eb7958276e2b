"""Tests that a Job runs Pods until enough of them have succeeded."""

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, RUN_FOR
from noderotation.simulator.cluster.objects import labels_of
from noderotation.simulator.cluster.store.kinds import JOBS, PODS
from tests.support.simulator.cluster.controllers.worlds import World, workload


def with_job(annotations: dict[str, str] | None = None, **spec: object) -> World:
    """Return a world with a Job whose Pods start in 4 s and then run for a minute."""
    world = World()
    world.node("n")
    job = workload("report", **spec)
    del job["spec"]["selector"]
    job["spec"]["template"]["metadata"]["annotations"] = {RUN_FOR: "1m", **(annotations or {})}
    world.store.create(JOBS, job)
    return world


def phases(world: World) -> list[str]:
    return sorted(pod["status"]["phase"] for pod in world.pods("report"))


def test_a_job_runs_as_many_pods_as_it_may_and_still_needs() -> None:
    world = with_job(parallelism=2, completions=3)
    world.run(63)
    assert world.status(JOBS, "report") == {"active": 2, "ready": 2, "succeeded": 0}
    world.run(10)
    assert phases(world) == ["Running", "Succeeded", "Succeeded"]
    world.run(60)
    assert phases(world) == ["Succeeded"] * 3
    assert is_true(world.get(JOBS, "report"), "Complete")
    assert not any(is_true(pod, "Ready") for pod in world.pods("report"))
    assert world.next_due() is None


def test_a_job_without_completions_ends_with_its_first_pods() -> None:
    world = with_job(parallelism=2)
    world.run(600)
    assert phases(world) == ["Succeeded"] * 2
    assert is_true(world.get(JOBS, "report"), "Complete")


def test_the_generated_selector_matches_the_pods() -> None:
    world = with_job()
    world.run(10)
    selector = world.get(JOBS, "report")["spec"]["selector"]["matchLabels"]
    assert selector
    assert selector.items() <= labels_of(world.pods("report")[0]).items()


def test_a_deleted_pod_is_replaced_and_its_work_begins_again() -> None:
    world = with_job()
    world.run(50)
    world.store.delete(PODS, "default", world.names("report")[0])
    world.run(50)
    assert phases(world) == ["Running"]


def test_a_success_still_counts_when_its_pod_is_gone() -> None:
    world = with_job(completions=2)
    world.run(10)
    (first,) = world.names("report")
    world.run(60)
    world.store.delete(PODS, "default", first)
    world.run(600)
    assert (phases(world), world.status(JOBS, "report")["succeeded"]) == (["Succeeded"], 2)


def test_a_pod_that_never_becomes_ready_never_finishes() -> None:
    world = with_job({READY_AFTER: "never"})
    world.run(600)
    assert world.status(JOBS, "report") == {"active": 1, "ready": 0, "succeeded": 0}
