"""Returns that the scheduler or another fault could spoil, and returns that would have no cause."""

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import DEAD, KUBELET, READY_AFTER
from noderotation.simulator.cluster.objects import labels_of, name_of
from tests.support.moves.nights import (
    ABOUT_THE_TIMEOUT,
    BAD_IMAGE,
    DATABASE,
    MOVE_FIRST,
    OPENS,
    REGISTRY_DOWN,
    SECOND,
    ZERO,
    annotate_pool,
    at,
    at_the_end,
    events,
    evictions,
    hang_one,
    hosts,
    leftovers,
    night,
    old_nodes,
    on_own_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
    with_features,
)
from tests.support.scenarios.policies import stamp
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, Arrival
from tests.support.twin.timeline import DO_NOT_DISRUPT, Timeline, node_of

pytestmark = pytest.mark.long


def closed_nodes(run: Timeline) -> set[str]:
    return {name_of(node) for node in at_the_end(run, "Node") if names.CLOSED in labels_of(node)}


def test_a_pod_without_its_image_is_kept_off_nodes_that_have_more_room() -> None:
    emptier = [service(f"other-{n}", cpu="2", after=(5 + 3 * n) * MINUTE) for n in range(3)]
    run = night(DATABASE, service("big", cpu="2500m"), *emptier, REGISTRY_DOWN, until=80 * MINUTE)
    assert hosts(run, "db") == set(map(node_of, run.before("Pod", OPENS, "db")))
    assert seconds_down(run) < ABOUT_THE_TIMEOUT


def test_simultaneous_returns_do_not_swap_their_old_nodes() -> None:
    parallel = with_features(surge={"parallelism": 3})
    run = night(*on_own_nodes(3, "StatefulSet"), REGISTRY_DOWN, like=parallel, until=80 * MINUTE)
    for app in ("app-0", "app-1", "app-2"):
        assert hosts(run, app) == set(map(node_of, run.before("Pod", OPENS, app)))
        assert seconds_down(run, app) < ABOUT_THE_TIMEOUT
    assert leftovers(run) == []


def test_a_failed_pod_goes_back_although_every_new_pod_is_protected_for_a_while() -> None:
    protected = service("db", kind="StatefulSet", annotations={DO_NOT_DISRUPT: "2400s"})
    run = night(protected, BAD_IMAGE, until=85 * MINUTE)
    assert hosts(run, "db") == old_nodes(run)
    assert seconds_down(run) < ABOUT_THE_TIMEOUT


def test_a_failed_pod_stays_if_a_user_has_protected_it() -> None:
    def protect_new_pods(it: App) -> None:
        it.watch("Pod", "ADDED", lambda pod: it.annotate(pod, DO_NOT_DISRUPT, "true"))

    protecting = Arrival("db", protect_new_pods, 50 * MINUTE)
    run = night(DATABASE, protecting, BAD_IMAGE, until=85 * MINUTE)
    assert (len(events(run, "MoveReturned")), len(evictions(run))) == (1, 1)


def test_a_return_closes_no_node_that_karpenter_launches_for_the_returning_pod() -> None:
    def take_the_room(it: App) -> None:
        (old,) = (n for n in it.api.find("Node") if n["spec"].get("unschedulable"))
        it.deploy(1, it.template("3", nodeName=name_of(old)))

    large = service("db", kind="StatefulSet", cpu="2500m")
    squatter = Arrival("squatter", take_the_room, 70 * MINUTE)
    run = night(large, squatter, BAD_IMAGE, until=90 * MINUTE)
    assert (len(events(run, "MoveReturned")), len(run.lives("NodeClaim"))) == (1, 3)


def start_a_job_on_each_new_node(it: App) -> None:
    def start() -> None:
        it.create("batch/v1", "Job", {"template": it.task(10 * HOUR, "100m")})

    it.watch("Node", "ADDED", lambda _: it.after(10 * SECOND, start))


OCCUPIED_BAD_SUCCESSOR = (
    service("web", 2),
    DATABASE,
    BAD_IMAGE,
    Arrival("job", start_a_job_on_each_new_node, 50 * MINUTE),
)


def test_a_suspect_successor_that_is_not_empty_takes_no_pod_of_a_later_release() -> None:
    release = Arrival(
        "db", lambda it: it.change("StatefulSet", template=it.new_version()), 90 * MINUTE
    )
    run = night(*OCCUPIED_BAD_SUCCESSOR, release)
    assert hosts(run, "db") == old_nodes(run)
    assert closed_nodes(run) == set(map(node_of, at_the_end(run, "Pod", "job")))


def test_the_suspect_successor_is_reopened_with_the_end_of_the_waits() -> None:
    suspend = at(80 * MINUTE, annotate_pool, key=names.FREEZE, value=stamp(MONDAY + DAY))
    resume = at(90 * MINUTE, annotate_pool, key=names.RETURNS, value=None)
    run = night(*OCCUPIED_BAD_SUCCESSOR, suspend, resume)
    assert run.messages("MoveReturned")
    assert leftovers(run) == []


def test_a_pod_goes_back_although_the_freeze_that_stopped_its_move_has_ended() -> None:
    freeze = at(65 * MINUTE, annotate_pool, key=names.FREEZE, value=stamp(MONDAY + 70 * MINUTE))
    run = night(DATABASE, BAD_IMAGE, freeze, until=90 * MINUTE)
    assert (hosts(run, "db"), run.messages("RotationHalted")) == (old_nodes(run), [])


def test_a_node_that_never_expires_is_tried_twice() -> None:
    def never_expire(it: App) -> None:
        it.api.patch("NodePool", POOL, {"spec": {"template": {"spec": {"expireAfter": "Never"}}}})

    database = service("db", kind="StatefulSet", after=MINUTE)
    run = night(at(ZERO, never_expire), database, BAD_IMAGE, until=2 * DAY + 2 * HOUR)
    assert len(events(run, "MoveReturned")) == 2
    assert hosts(run, "db") == old_nodes(run)


def test_an_old_node_that_dies_in_mid_move_is_deleted() -> None:
    def die(it: App) -> None:
        node = min(it.api.find("Node"), key=lambda each: each["metadata"]["creationTimestamp"])
        it.annotate(node, KUBELET, DEAD)
        unknown = {"type": "Ready", "status": "Unknown", "lastTransitionTime": stamp(it.now())}
        status = {"status": {"conditions": [unknown]}}
        it.after(50 * SECOND, lambda: it.api.patch("Node", name_of(node), status, "", "status"))

    run = night(DATABASE, service("web", 2), at(HOUR + 70 * SECOND, die), until=80 * MINUTE)
    assert (remaining_old_nodes(run), run.messages("MoveReturned")) == ([], [])
    assert 0 < seconds_down(run, "db") < 120


def test_a_long_grace_period_that_the_pod_does_not_use_delays_no_return() -> None:
    database = service("db", kind="StatefulSet", terminationGracePeriodSeconds=3000)
    assert 0 < seconds_down(night(database, BAD_IMAGE, until=90 * MINUTE)) < ABOUT_THE_TIMEOUT


def test_the_warning_says_that_a_pdb_keeps_the_pod_from_going_back() -> None:
    database = service("db", kind="StatefulSet", pdb={"maxUnavailable": 1})
    (message,) = night(database, BAD_IMAGE, until=80 * MINUTE).messages("MoveReturned")
    assert "PodDisruptionBudget db keeps Pod db/db-0 from going back. Delete the Pod" in message


def test_a_replica_that_hangs_on_another_node_causes_no_return() -> None:
    def hang_a_sibling(it: App) -> None:
        it.when(lambda pod: "deletionTimestamp" in pod["metadata"], 5 * SECOND, lambda: hang(it))

    def hang(it: App) -> None:
        hang_one(it, [pod for pod in it.pods() if pod["status"].get("phase") == "Running"][-1])

    web = service("web", 3, cpu="2500m")
    run = night(web, Arrival("web", hang_a_sibling, 40 * MINUTE), until=85 * MINUTE)
    assert run.messages("MoveReturned") == []
    assert events(run, "RotationCompleted")[0] > OPENS + 15 * MINUTE


def test_workloads_that_share_a_pdb_wait_for_each_other_without_a_failure() -> None:
    def shop(it: App) -> None:
        for member in ("api", "cart", "worker"):
            template = it.template("100m", {READY_AFTER: "6m"})
            template["metadata"]["labels"] = {"member": member, "app": member, "tier": "shop"}
            it.deploy(3, template)
        budget = {"selector": {"matchLabels": {"tier": "shop"}}, "maxUnavailable": 1}
        it.create("policy/v1", "PodDisruptionBudget", budget)

    run = night(Arrival("shop", shop, ZERO), until=2 * HOUR + 10 * MINUTE)
    assert (remaining_old_nodes(run), run.messages("RotationFailed")) == ([], [])


def test_a_single_replica_with_an_affinity_to_itself_is_left_to_karpenter() -> None:
    def deploy(it: App) -> None:
        term = {"topologyKey": names.HOSTNAME_LABEL, "labelSelector": {"matchLabels": {"app": "a"}}}
        affinity = {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
        it.deploy(1, it.template(SMALL, affinity=affinity))

    run = night(Arrival("a", deploy, ZERO), like=MOVE_FIRST, until=80 * MINUTE)
    assert (remaining_old_nodes(run), run.messages("MoveReturned")) == ([], [])
