"""Faults that a rotation can spread or make worse, and work that can keep it from starting.

Unless a test says otherwise, there is a window every night from 01:00 to 05:00. The nodes are created on
Monday afternoon, become due before Thursday's window, and expire on Friday afternoon. The policy only surges
for age.
"""

from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest

from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.problems import assert_no_problems
from tests.support.scenarios.stage import Object
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import SMALL, App, annotated
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster
from tests.support.twin.measures import BY_HAND, EXPIRED, FORCED, KILLED, ROTATED, measure, outages
from tests.support.twin.situations import NEVER, app, singles
from tests.support.twin.timeline import Timeline, is_serving, node_of, time_of
from tests.support.twin.verdict import nodes_lost_to_bad_nodes
from tests.support.twin.weekdays import FRIDAY, NIGHTLY, THURSDAY, run_of

pytestmark = pytest.mark.slow
REVERSIBLE = replace(NIGHTLY, features={"strategy": "MoveFirst"})


def at_most(limit: int, what: str, found: int) -> list[str]:
    return [f"{what}: {found}"] if found > limit else []


def none_of(run: Timeline, *names: str) -> list[str]:
    measured = measure(run)
    return [f"{name}: {measured[name]}" for name in names if measured[name]]


def workloads_down(run: Timeline, longer_than: timedelta = timedelta(0)) -> int:
    return len({name for name, (start, end) in outages(run) if end - start > longer_than})


def warnings(run: Timeline) -> str:
    events = (life[0].obj for life in run.lives("Event"))
    return "\n".join(each["message"] for each in events if each["type"] == "Warning")


def six_replicas(it: App) -> None:
    it.deploy(6)
    it.budget(maxUnavailable=1)


def leaking(arrivals: list[Arrival]) -> Timeline:
    image = app(incidents.leaking_image, 2 * DAY, repair=NEVER)
    return run_of(*arrivals, image, until=THURSDAY + 5 * HOUR)


@pytest.mark.parametrize("arrivals", [[app(six_replicas)], singles(6)], ids=["one app", "six apps"])
def test_an_image_that_kills_pods_after_eight_minutes_costs_at_most_two_nodes(
    arrivals: list[Arrival],
) -> None:
    run = leaking(arrivals)
    assert run.bad_nodes
    assert_no_problems(at_most(2, "Drained nodes", len(nodes_lost_to_bad_nodes(run))))


def test_a_short_cooldown_lets_such_an_image_cost_no_third_node() -> None:
    hurried = replace(NIGHTLY, features={"surge": {"cooldownAfter": "30s"}})
    image = app(incidents.leaking_image, 2 * DAY, repair=NEVER)
    run = run_of(*singles(5), image, like=hurried, until=THURSDAY + 3 * HOUR)
    assert len(nodes_lost_to_bad_nodes(run)) == 2
    assert run.messages("RotationHalted")


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_broken_releases_during_the_rollout_of_a_good_image_halt_nothing(kind: str) -> None:
    def released(it: App) -> None:
        def release() -> None:
            it.change(kind, template=annotated(READY_AFTER, "never"))

        def is_moved(pod: Object) -> bool:
            return namespace_of(pod) == it.name and time_of(pod) > MONDAY + THURSDAY

        it.deploy(1, kind=kind)
        it.when(is_moved, 2 * MINUTE, release)

    apps = [Arrival(f"released-{n}", released) for n in range(3)]
    image = app(incidents.new_image, 2 * DAY)
    run = run_of(*apps, *singles(2), image, until=THURSDAY + 5 * HOUR)
    assert run.messages("RotationHalted") == []
    assert measure(run)[ROTATED] == 5


def test_the_canary_is_not_the_node_of_metacontrollers_only_pod() -> None:
    def metacontroller(it: App) -> None:
        template = it.template()
        template["metadata"]["labels"]["app.kubernetes.io/name"] = "metacontroller"
        it.deploy(1, template, "StatefulSet")

    image = app(incidents.bad_image, 2 * DAY, repair=NEVER)
    run = run_of(app(metacontroller), *singles(2), image, until=THURSDAY + 2 * HOUR)
    assert run.messages("RotationHalted")
    assert "metacontroller" not in {name for name, _ in outages(run)}


def test_a_warning_says_that_pods_are_oom_killed_on_the_new_image() -> None:
    run = leaking(singles(3))
    assert_no_problems([] if "OOMKilled" in warnings(run) else ["No Warning says OOMKilled"])


def test_a_runtime_that_rejects_every_second_app_costs_at_most_two_apps() -> None:
    image = app(incidents.picky_runtime, 2 * DAY, repair=NEVER)
    run = run_of(*singles(8), image, until=FRIDAY + 6 * HOUR)
    assert run.bad_nodes
    assert_no_problems(at_most(2, "Apps down", workloads_down(run, HOUR)))


def night_without_the_registry(like: Cluster, until: timedelta) -> Timeline:
    """Return a run with three nodes. Each has three single replicas, and a pair of replicas under a PDB."""
    pair, single = partial(catalogue.web, cpu=SMALL), partial(catalogue.single, cpu="950m")
    arrivals = [app(incidents.registry_outage, THURSDAY)]
    for node in range(3):
        created = 15 * HOUR + node * 30 * MINUTE
        arrivals.append(Arrival(f"pair-{node}", pair, created))
        arrivals += [Arrival(f"single-{node}-{n}", single, created) for n in range(3)]
    return run_of(*arrivals, like=like, until=until)


def test_no_second_node_is_drained_while_the_pods_of_the_first_cannot_pull_their_images() -> None:
    run = night_without_the_registry(NIGHTLY, THURSDAY + 6 * HOUR)
    assert_no_problems(at_most(1, "Drains while the registry is down", measure(run)[ROTATED]))


def test_two_abandoned_apps_that_have_lost_their_tags_halt_nothing() -> None:
    run = run_of(app(catalogue.abandoned, repair=NEVER), *singles(4))
    assert_no_problems(["The NodePool was halted"] if run.messages("RotationHalted") else [])
    assert none_of(run, EXPIRED) == []


def corrected_at_nine(*more: Arrival) -> Timeline:
    """Return a run in which nothing runs on the canary, and the halt pages at about 01:25."""
    image = app(incidents.bad_image, 2 * DAY, repair=7 * HOUR + 35 * MINUTE)
    by_day = replace(NIGHTLY, features=NIGHTLY.features | {"drift": {"repairOutsideWindows": True}})
    run = run_of(*singles(2), image, *more, like=by_day, until=THURSDAY + 12 * HOUR)
    assert run.is_halted(MONDAY + THURSDAY + 2 * HOUR)
    return run


def test_a_faulty_node_takes_no_more_pods() -> None:
    def release(it: App) -> None:
        it.deploy(2, it.template(SMALL))

    run = corrected_at_nine(app(release, THURSDAY + 7 * HOUR))
    pods = run.before("Pod", MONDAY + THURSDAY + 8 * HOUR, "release")
    assert len(pods) == 2
    stuck = sum(node_of(pod) in run.bad_nodes for pod in pods)
    assert_no_problems(at_most(0, "New Pods on the faulty node", stuck))


def test_a_faulty_node_without_a_ready_pod_is_healed_as_soon_as_the_image_is_corrected() -> None:
    run = corrected_at_nine()
    assert max(end for _, (_, end) in outages(run)) < MONDAY + THURSDAY + 10 * HOUR
    assert_no_problems(none_of(run, BY_HAND))
    # The Pods that are starting on the corrected node do not make it look faulty.
    assert {message.split()[1] for message in run.messages("NodeClosed")} <= set(run.bad_nodes)


def test_a_job_that_has_never_started_delays_no_rotation() -> None:
    run = run_of(app(catalogue.stuck_job), *singles(3), until=THURSDAY + 6 * HOUR)
    (job,) = run.before("Pod", MONDAY + THURSDAY, "stuck-job")
    is_rotated = node_of(job) in {drain.node for drain in run.drains if drain.rotated}
    assert_no_problems([] if is_rotated else ["The Job's node was not rotated in its first window"])


def test_a_job_that_runs_through_every_window_is_never_killed() -> None:
    run = run_of(*singles(1), app(catalogue.nightly_job, 16 * HOUR))
    assert_no_problems(none_of(run, KILLED, EXPIRED))


def test_a_night_without_the_registry_takes_no_deployment_down() -> None:
    run = night_without_the_registry(REVERSIBLE, 5 * DAY)
    assert none_of(run, EXPIRED) == []
    assert_no_problems(at_most(0, "Workloads down", workloads_down(run)))


def test_the_last_of_two_replicas_on_one_node_keeps_running_if_no_new_pod_can_start() -> None:
    pair = app(catalogue.deleted_tag, repair=NEVER, replicas=2, cpu=SMALL, pdb=True)
    run = run_of(pair, like=REVERSIBLE, until=THURSDAY + 12 * HOUR)
    assert_no_problems(none_of(run, FORCED))
    assert workloads_down(run) == 0


def test_a_bad_image_takes_no_deployment_down_and_still_raises_an_alarm() -> None:
    image = app(incidents.bad_image, 2 * DAY, repair=12 * HOUR)
    run = run_of(*singles(3), image, like=REVERSIBLE)
    # Only an alarm makes the administrator correct the image.
    (node_class,) = run.before("KWOKNodeClass", MONDAY + FRIDAY)
    assert node_class["spec"]["image"] == "fixed"
    assert_no_problems(at_most(0, "Workloads down", workloads_down(run)))
    assert nodes_lost_to_bad_nodes(run) == []


def test_a_bad_image_takes_a_statefulset_down_only_for_the_recovery_timeout() -> None:
    databases = [
        Arrival(f"db-{n}", partial(catalogue.single, kind="StatefulSet")) for n in range(3)
    ]
    image = app(incidents.bad_image, 2 * DAY, repair=12 * HOUR)
    run = run_of(*databases, image, like=REVERSIBLE)
    down = workloads_down(run, 20 * MINUTE)
    assert_no_problems(at_most(0, "Workloads down for over 20 minutes", down))


HUNG = app(catalogue.hung_replica, cpu="1800m")
"""Twelve replicas on six nodes."""


def test_all_nodes_are_rotated_although_one_replica_hangs() -> None:
    run = run_of(HUNG, like=REVERSIBLE)
    assert_no_problems(none_of(run, EXPIRED))


def test_an_event_names_the_hung_pod_that_closes_a_pdb() -> None:
    run = run_of(HUNG, until=THURSDAY + 2 * HOUR)
    (hung,) = (pod for pod in run.before("Pod", MONDAY + 2 * DAY, HUNG.name) if not is_serving(pod))
    is_named = any(name_of(hung) in life[0].obj["message"] for life in run.lives("Event"))
    assert_no_problems([] if is_named else ["No Event names the hung Pod"])


@pytest.mark.parametrize(
    "stuck",
    [app(catalogue.unrestartable, repair=NEVER), app(catalogue.pinned, quota=True)],
    ids=["broken configuration", "quota"],
)
def test_an_app_that_cannot_restart_stays_up_and_the_other_nodes_get_the_good_new_image(
    stuck: Arrival,
) -> None:
    image, like = app(incidents.new_image, 2 * DAY), replace(REVERSIBLE, grace=None)
    run = run_of(stuck, *singles(3), image, like=like, until=THURSDAY + 12 * HOUR)
    is_up = stuck.name not in {name for name, _ in outages(run)}
    others = [pod for pod in run.before("Pod", MONDAY + 2 * DAY) if namespace_of(pod) != stuck.name]
    left = set(map(node_of, others)) - {drain.node for drain in run.drains if drain.rotated}
    state = f"The app is {'up' if is_up else 'down'}, and {len(left)} other nodes are not rotated"
    assert_no_problems([] if is_up and not left else [state])
