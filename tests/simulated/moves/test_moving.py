"""Which Pods a move evicts, in which order and how fast, when the new Pods work."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from itertools import pairwise

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import annotations_of, labels_of, name_of, namespace_of
from tests.support.moves.nights import (
    BAD_IMAGE,
    LAST_NIGHT,
    MOVE_FIRST,
    NEW_IMAGE,
    ONE_AT_A_TIME,
    OPENS,
    ZERO,
    at,
    at_the_end,
    events,
    evictions,
    fewest_ready,
    hang_one,
    hosts,
    leftovers,
    metacontroller,
    night,
    old_nodes,
    on_own_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
    with_features,
)
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import CPU
from tests.support.twin import catalogue
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import HOUR, MINUTE, Arrival
from tests.support.twin.measures import FORCED, measure
from tests.support.twin.timeline import DO_NOT_DISRUPT, Timeline, is_serving, node_of

pytestmark = pytest.mark.long

SECOND = MINUTE / 60


def test_the_old_node_is_deleted_only_when_every_new_pod_is_ready() -> None:
    run = night(service("web", 3, pdb=ONE_AT_A_TIME), service("single"), service("pair", 2))
    (drain,) = run.drains
    pods = [pod for pod in run.before("Pod", drain.at + SECOND) if is_serving(pod)]
    assert len(pods) == 6
    assert drain.node not in map(node_of, pods)
    assert (seconds_down(run), leftovers(run)) == (0, [])
    assert "moved its Pods" in run.messages("RotationCompleted")[0]


@pytest.mark.parametrize("strategy", ["Surge", "Recreate"])
def test_the_other_strategies_evict_nothing(strategy: str) -> None:
    run = night(service("web", 2), like=with_features(strategy=strategy))
    assert len(run.drains) == 1
    assert evictions(run) == []


def declining_job(it: App) -> None:
    template = it.task(100 * HOUR)
    template["metadata"]["labels"][names.AWAIT_LABEL] = "false"
    it.create("batch/v1", "Job", {"template": template})


def test_pods_that_cannot_be_watched_are_left_to_one_drain_at_night() -> None:
    cordon = {"key": "node.kubernetes.io/unschedulable", "operator": "Exists"}
    run = night(
        service("web", 2),
        service("tolerant", kind="StatefulSet", tolerations=[cordon]),
        service("protected", kind="StatefulSet", annotations={DO_NOT_DISRUPT: "4500s"}),
        Arrival("metacontroller", metacontroller, ZERO),
        Arrival("job", declining_job, ZERO),
    )
    assert {namespace_of(pod) for _, pod in evictions(run)} == {"web"}
    assert len(events(run, "MoveStarted")) == 1
    assert remaining_old_nodes(run) == []


def sharing_a_volume(it: App, mode: str) -> None:
    it.create("v1", "PersistentVolumeClaim", {"accessModes": [mode]}, name="data")
    it.deploy(
        2,
        it.template(
            SMALL, volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
        ),
    )


def attracting_each_other(it: App) -> None:
    term = {"topologyKey": names.HOSTNAME_LABEL, "labelSelector": {"matchLabels": {"app": it.name}}}
    affinity = {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    it.deploy(2, it.template(SMALL, affinity=affinity))


@pytest.mark.parametrize(
    ("pair", "moved"),
    [
        (attracting_each_other, 0),
        (partial(sharing_a_volume, mode="ReadWriteOnce"), 0),
        (partial(sharing_a_volume, mode="ReadWriteMany"), 2),
    ],
    ids=["affinity", "ReadWriteOnce", "ReadWriteMany"],
)
def test_pods_that_must_share_a_node_are_left_to_karpenter(
    pair: Callable[[App], None], moved: int
) -> None:
    run = night(Arrival("pair", pair, ZERO), service("web", 2), until=70 * MINUTE)
    assert (len(evictions(run, "pair")), len(evictions(run, "web"))) == (moved, 2)
    assert remaining_old_nodes(run) == []


def test_a_node_without_a_pod_to_move_is_rotated_as_with_surge() -> None:
    run = night(Arrival("metacontroller", metacontroller, ZERO))
    assert events(run, "MoveStarted") == []
    assert remaining_old_nodes(run) == []


def test_a_workload_loses_one_pod_first_and_then_a_quarter_at_a_time() -> None:
    run = night(service("many", 40, cpu="50m"))
    times = [time for time, _ in evictions(run)]
    assert [times.count(time) for time in sorted(set(times))] == [1, 10, 10, 10, 9]
    assert fewest_ready(run, "many") == 30
    assert run.drains[0].at - times[0] < 2 * MINUTE


def test_members_of_a_quorum_on_one_node_leave_one_at_a_time() -> None:
    def members(it: App) -> None:
        for member in "abc":
            template = it.template(SMALL)
            template["metadata"]["labels"]["member"] = member
            it.deploy(1, template, "StatefulSet")

    run = night(Arrival("quorum", members, ZERO))
    assert (len(evictions(run)), fewest_ready(run, "quorum")) == (3, 2)


def test_pods_that_an_autoscaler_adds_do_not_speed_up_the_evictions() -> None:
    def scale_up(it: App) -> None:
        it.when(
            lambda pod: "deletionTimestamp" in pod["metadata"],
            ZERO,
            lambda: it.change("Deployment", replicas=7),
        )

    run = night(service("web", 4), Arrival("web", scale_up, 40 * MINUTE))
    times = [time for time, _ in evictions(run)]
    assert len(times) == 4
    assert all(later - earlier >= 15 * SECOND for earlier, later in pairwise(times))


def test_critical_pods_move_last() -> None:
    def priority_class(it: App) -> None:
        kind = {
            "apiVersion": "scheduling.k8s.io/v1",
            "kind": "PriorityClass",
            "value": 2_000_000_000,
        }
        it.api.apply_objects(kind | {"metadata": {"name": "system-cluster-critical"}})

    dns = service("dns", 2, priorityClassName="system-cluster-critical")
    run = night(at(ZERO, priority_class), dns, service("web", 3))
    assert [namespace_of(pod) for _, pod in evictions(run)] == ["web"] * 3 + ["dns"] * 2


def test_a_slow_starter_keeps_its_old_pod_beyond_the_timeout_of_the_graceful_drain() -> None:
    run = night(service("slow", annotations={READY_AFTER: "18m"}))
    assert run.messages("GracefulDrainTimeout")
    assert (seconds_down(run), events(run, "MoveReturned")) == (0, [])
    assert remaining_old_nodes(run) == []


def test_a_proven_revision_gets_a_scout_but_no_taint_and_no_spare_node() -> None:
    run = night(service("web", 2), service("api", 2), service("single"))
    assert evictions(run, "web")[0][0] == evictions(run, "api")[1][0]
    assert len(run.lives("NodeClaim")) == 2
    assert not any(
        names.CLOSED in labels_of(each.obj) for life in run.lives("Node") for each in life
    )


def test_an_untested_revision_gets_a_redundant_scout_and_the_old_node_stays_for_the_soak() -> None:
    run = night(service("db", kind="StatefulSet"), service("single"), service("web", 2), NEW_IMAGE)
    (first, scout), (second, _), *_ = evictions(run)
    assert namespace_of(scout) == "web"
    assert second - first >= 15 * SECOND
    assert events(run, "GracefulDrainTriggered")[0] >= second
    (successor,) = (
        life for life in run.lives("Node") if name_of(life[0].obj) not in old_nodes(run)
    )
    tainted = successor.before(first + 10 * SECOND) or {}
    assert [taint["key"] for taint in tainted["spec"]["taints"]] == [names.CLOSED]
    assert 5 * MINUTE < run.drains[0].at - second < 7 * MINUTE
    assert (len(run.lives("NodeClaim")), leftovers(run)) == (2, [])


def test_another_workload_scouts_if_the_best_one_is_refused() -> None:
    def close_at_the_cordon(it: App) -> None:
        def close(claim: Object) -> None:
            if names.MOVE in annotations_of(claim) and not closed:
                closed.append(claim)
                it.change("PodDisruptionBudget", maxUnavailable=0)
                it.after(5 * MINUTE, lambda: it.change("PodDisruptionBudget", maxUnavailable=1))

        closed: list[Object] = []
        it.watch("NodeClaim", "MODIFIED", close)

    closing = Arrival("web", close_at_the_cordon, 40 * MINUTE)
    run = night(service("web", 3, pdb=ONE_AT_A_TIME), service("pair", 2), closing, NEW_IMAGE)
    assert namespace_of(evictions(run)[0][1]) == "pair"
    assert remaining_old_nodes(run) == []


@pytest.mark.parametrize("pdb", [None, ONE_AT_A_TIME], ids=["no PDB", "PDB"])
def test_a_hung_pod_that_keeps_its_siblings_from_going_moves_first(pdb: Object | None) -> None:
    run = night(service("web", 4, pdb=pdb), Arrival("web", hang_one, 20 * MINUTE))
    assert [READY_AFTER in annotations_of(pod) for _, pod in evictions(run)] == [True, *[False] * 3]
    assert fewest_ready(run, "web") == 3
    assert remaining_old_nodes(run) == []


def test_a_pod_that_karpenter_alone_would_not_force_is_not_forced_after_a_move() -> None:
    def close_for_a_while(it: App) -> None:
        def close() -> None:
            it.change("PodDisruptionBudget", maxUnavailable=0)
            it.after(3 * HOUR, lambda: it.change("PodDisruptionBudget", maxUnavailable=1))

        it.when(
            lambda pod: namespace_of(pod) == "web" and "deletionTimestamp" in pod["metadata"],
            ZERO,
            close,
        )

    def unmoved(it: App) -> None:
        metacontroller(it)
        it.budget(maxUnavailable=1)

    closing = Arrival("unmoved", close_for_a_while, 40 * MINUTE)
    run = night(service("web", 2), Arrival("unmoved", unmoved, ZERO), closing, until=26 * HOUR)
    assert "the old node cannot be drained" in run.messages("RotationFailed")[0]
    assert run.drains[-1].at > OPENS + 24 * HOUR
    assert (measure(run)[FORCED], remaining_old_nodes(run)) == (0, [])


def test_a_pod_that_the_last_chance_forces_does_not_hold_up_the_move() -> None:
    held = service("held", kind="StatefulSet", pdb={"maxUnavailable": 0})
    like = with_features(LAST_NIGHT, safety={"onLastChance": "Rotate"})
    run = night(service("web", 2), held, like=like, until=5 * HOUR)
    assert {namespace_of(pod) for _, pod in evictions(run)} == {"web"}
    assert run.drains[0].at - events(run, "MoveStarted")[0] < 2 * MINUTE
    assert run.messages("LastChance")


def _no_second_pod(name: str) -> Arrival:
    """Return a quota that forbids the second Pod, and a PDB that keeps the first from stopping before."""

    def quota(it: App) -> None:
        it.create("v1", "ResourceQuota", {"hard": {"pods": "1"}}, name="one-pod")
        it.budget(minAvailable=1)

    return Arrival(name, quota, 20 * MINUTE)


def test_a_move_that_has_failed_after_evictions_is_not_repeated_in_the_same_window() -> None:
    run = night(service("single"), _no_second_pod("single"), service("web", 2), until=26 * HOUR)
    assert [at.day - OPENS.day for at in events(run, "RotationFailed")] == [0, 1]


def test_a_move_that_has_failed_without_an_eviction_is_repeated_after_its_back_off() -> None:
    run = night(service("single"), _no_second_pod("single"), until=3 * HOUR)
    assert len(events(run, "RotationFailed")) == 2


def test_a_refused_pod_stops_the_move_and_its_restart_is_undone() -> None:
    run = night(service("single"), _no_second_pod("single"), until=HOUR + 30 * MINUTE)
    assert "could not start a second Pod" in run.messages("RotationFailed")[0]
    assert "exceeded quota" in run.messages("RotationFailed")[0]
    assert hosts(run, "single") == old_nodes(run)
    assert (seconds_down(run), leftovers(run), len(at_the_end(run, "Node"))) == (0, [], 1)


def test_a_refused_pod_is_left_to_karpenter_in_the_last_window() -> None:
    run = night(
        Arrival("single", lambda it: catalogue.pinned(it, quota=True), ZERO), like=LAST_NIGHT
    )
    assert 15 * MINUTE < run.drains[0].at - events(run, "MoveStarted")[0] < 17 * MINUTE
    assert run.drains[0].rotated


def database(it: App, *, fails_over: bool = True) -> None:
    """Three instances, whose operator fails over only when no replica shares the primary's cordoned node."""

    def set_role(name: str, role: str) -> None:
        it.api.patch("Pod", name, {"metadata": {"labels": {"role": role}}}, it.name)

    def operate() -> None:
        it.after(10 * SECOND if it.now() < OPENS + HOUR else HOUR, operate)
        pods = it.pods()
        (primary,) = (pod for pod in pods if labels_of(pod).get("role") == "primary")
        others = [pod for pod in pods if is_serving(pod) and node_of(pod) != node_of(primary)]
        is_cordoned = it.api.get("Node", node_of(primary))["spec"].get("unschedulable")
        if fails_over and is_cordoned and len(others) == 2:
            set_role(name_of(primary), "replica")
            set_role(name_of(others[0]), "primary")

    it.deploy(3, it.template(SMALL), "StatefulSet")
    selector = {"matchLabels": {"app": it.name, "role": "primary"}}
    it.create("policy/v1", "PodDisruptionBudget", {"selector": selector, "minAvailable": 1})
    it.after(5 * MINUTE, lambda: set_role(f"{it.name}-0", "primary"))
    it.after(HOUR, operate)


def test_the_replicas_beside_a_primary_leave_first_so_that_the_database_can_fail_over() -> None:
    run = night(Arrival("db", database, ZERO), like=replace(MOVE_FIRST, grace=None))
    assert [name_of(pod) for _, pod in evictions(run)] == ["db-1", "db-2", "db-0"]
    assert all(labels_of(pod).get("role") != "primary" for _, pod in evictions(run))
    assert fewest_ready(run, "db") == 2
    assert remaining_old_nodes(run) == []


def test_a_primary_whose_database_does_not_fail_over_keeps_its_node() -> None:
    run = night(Arrival("db", lambda it: database(it, fails_over=False), ZERO), until=90 * MINUTE)
    assert "Pod db/db-0 could not be evicted" in run.messages("RotationFailed")[0]
    assert "has not failed over" in run.messages("RotationFailed")[0]
    assert (len(remaining_old_nodes(run)), leftovers(run)) == (1, [])


def test_several_lanes_move_their_pods_at_the_same_time() -> None:
    run = night(*on_own_nodes(3), like=with_features(surge={"parallelism": 3}))
    starts = sorted(events(run, "MoveStarted"))
    # Otherwise the Pods of one move could take the capacity that the next move needs.
    assert [later - earlier >= 4 * SECOND for earlier, later in pairwise(starts)] == [True, True]
    assert max(starts) < min(drain.at for drain in run.drains)
    assert (seconds_down(run), remaining_old_nodes(run), len(run.lives("NodeClaim"))) == (0, [], 6)


def test_the_node_leaves_its_load_balancers_before_it_loses_a_pod() -> None:
    run = night(service("web", 2), like=with_features(surge={"deregistrationDelay": "3m"}))
    assert evictions(run)[0][0] - events(run, "DeregistrationStarted")[0] >= 3 * MINUTE
    assert remaining_old_nodes(run) == []


def test_the_node_goes_back_into_its_load_balancers_when_a_service_has_no_other_target() -> None:
    def hang_elsewhere(it: App) -> None:
        (old,) = (node for node in it.api.find("Node") if node["spec"].get("unschedulable"))
        hang_one(it, next(pod for pod in it.pods() if node_of(pod) != name_of(old)))

    # The scout never starts, so the move lasts. Meanwhile the Service loses its Pod on the other node.
    run = night(
        Arrival("balanced", catalogue.balanced, ZERO),
        service("scout", 6, cpu="100m", after=5 * MINUTE),
        BAD_IMAGE,
        Arrival("balanced", hang_elsewhere, 70 * MINUTE),
        like=with_features(surge={"deregistrationDelay": "3m"}),
        until=72 * MINUTE,
    )
    assert events(run, "MoveStarted")[0] < OPENS + 10 * MINUTE
    assert "is back in its load balancers" in run.messages("DeregistrationSkipped")[0]
    labels = [labels_of(node) for node in at_the_end(run, "Node")]
    assert not any(names.EXCLUDE_FROM_LOAD_BALANCERS in each for each in labels)


def allow_only(it: App, key: str, value: str) -> None:
    """Make one requirement the only one that limits the size of the NodePool's machines."""
    spec = it.api.get("NodePool", it.pool)["spec"]["template"]["spec"]
    others = [e for e in spec["requirements"] if e["key"] not in {CPU, names.INSTANCE_TYPE_LABEL}]
    requirements = [*others, {"key": key, "operator": "In", "values": [value]}]
    it.api.patch(
        "NodePool", it.pool, {"spec": {"template": {"spec": {"requirements": requirements}}}}
    )


def shrinking(
    *workloads: Arrival, to: int = 4, strategy: str = "MoveFirst", by: str = CPU
) -> Timeline:
    large = at(ZERO, allow_only, key=CPU, value="8")
    small = at(
        20 * MINUTE, allow_only, key=by, value=str(to) if by == CPU else f"c-{to}x-amd64-linux"
    )
    workloads = tuple(each._replace(after=MINUTE) for each in workloads)
    run = night(large, *workloads, small, like=with_features(strategy=strategy))
    assert len(old_nodes(run)) == 1
    return run


@pytest.mark.parametrize("by", [CPU, names.INSTANCE_TYPE_LABEL])
def test_pods_that_fit_on_no_allowed_machine_together_are_moved_in_rounds(by: str) -> None:
    run = shrinking(
        service("web", 4, cpu="1", pdb=ONE_AT_A_TIME), service("single", cpu="2"), by=by
    )
    assert len(events(run, "MoveStarted")) == 2
    assert (remaining_old_nodes(run), len(run.lives("NodeClaim"))) == ([], 3)
    assert (seconds_down(run), fewest_ready(run, "web"), leftovers(run)) == (0, 3, [])
    # No Pod has waited for a node.
    assert all(
        node_of(life.before(life[0].at + 2 * SECOND) or life[0].obj)
        for life in run.lives("Pod")
        if life[0].at > OPENS and namespace_of(life[0].obj) in {"web", "single"}
    )


def test_rounds_get_smaller_until_karpenter_launches_a_node() -> None:
    run = shrinking(
        service("web", 8, cpu="750m"), Arrival("metacontroller", metacontroller, ZERO), to=2
    )
    assert (remaining_old_nodes(run), events(run, "RotationFailed")) == ([], [])
    assert len(hosts(run, "web")) == 4


@pytest.mark.parametrize(
    ("by", "reason", "why"),
    [
        (CPU, "NoSuccessorPossible", "together request 6 CPU, but a new node has less than 4"),
        (names.INSTANCE_TYPE_LABEL, "RotationFailed", "for the requests of the Pods (cpu: 6)"),
    ],
)
def test_surge_says_why_such_a_node_stays(by: str, reason: str, why: str) -> None:
    run = shrinking(service("web", 6, cpu="1"), strategy="Surge", by=by)
    assert why in run.messages(reason)[0]
    assert "strategy: MoveFirst" in run.messages(reason)[0]


def test_no_lane_fills_a_successor_whose_scout_is_still_starting() -> None:
    sizes = [(500, 1000, 2200), (750, 1400, 1500), (400, 800, 1000, 1500), (700, 3000)]
    apps = [
        service(f"app-{node}-{number}", cpu=f"{cpu}m", after=2 * node * MINUTE)
        for node, cpus in enumerate(sizes)
        for number, cpu in enumerate(cpus)
    ]
    run = night(*apps, like=with_features(surge={"parallelism": 4}), until=70 * MINUTE)
    assert (remaining_old_nodes(run), len(run.lives("NodeClaim"))) == ([], 8)
