"""Which nodes a return stops: those of its workload, or the whole NodePool."""

from functools import partial

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.images import UNREACHABLE_REGISTRIES
from noderotation.simulator.cluster.controllers.kubelets import (
    OOM_AFTER,
    READY_AFTER,
    REJECTED_IMAGES,
)
from noderotation.simulator.cluster.objects import annotations_of, name_of
from tests.support.moves.nights import (
    DATABASE,
    NEW_IMAGE,
    ONE_AT_A_TIME,
    OPENS,
    REGISTRY_DOWN,
    annotate_pool,
    at,
    at_the_end,
    events,
    fewest_ready,
    hosts,
    leftovers,
    night,
    old_nodes,
    on_own_nodes,
    remaining_old_nodes,
    service,
    unable_to_restart,
    with_features,
)
from tests.support.moves.troubles import on_new_nodes, restarts, without_image
from tests.support.twin import incidents
from tests.support.twin.apps import REGISTRY, App, image_of
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, Arrival
from tests.support.twin.timeline import DO_NOT_DISRUPT

pytestmark = pytest.mark.long


def test_two_apps_without_their_images_stop_only_their_own_nodes() -> None:
    run = night(*on_own_nodes(6), NEW_IMAGE, without_image("app-0", "app-1"), until=5 * HOUR)
    assert set(map(name_of, remaining_old_nodes(run))) == hosts(run, "app-0") | hosts(run, "app-1")


def rejecting(*numbers: int) -> Arrival:
    return on_new_nodes(REJECTED_IMAGES, ",".join(image_of(f"app-{n}") for n in numbers))


@pytest.mark.slow_except("in turns")
@pytest.mark.parametrize("rejected", [(1, 3, 5), (0, 1, 2)], ids=["in turns", "the first"])
def test_a_runtime_that_rejects_several_workloads_is_tried_on_two(
    rejected: tuple[int, ...],
) -> None:
    apps = on_own_nodes(6, "StatefulSet")
    run = night(*apps, NEW_IMAGE, rejecting(*rejected), until=DAY + 5 * HOUR)
    assert len(events(run, "MoveReturned")) == 2
    assert len(events(run, "RotationPostponed")) <= 1
    assert all(hosts(run, each.name) for each in apps)


@pytest.mark.parametrize("good", [0, 1], ids=["no node has the image", "a node has it"])
def test_the_rotations_continue_without_a_command_when_a_newer_image_appears(good: int) -> None:
    def roll_out(it: App) -> None:
        images = ",".join(image_of(f"app-{n}") for n in (good, good + 1))
        it.after(
            10 * HOUR, it.watch("Node", "ADDED", lambda n: it.annotate(n, REJECTED_IMAGES, images))
        )
        it.after(10 * HOUR, partial(incidents.release_good_image, it, "fixed"))

    run = night(
        *on_own_nodes(4, "StatefulSet"), NEW_IMAGE, at(20 * MINUTE, roll_out), until=DAY + 4 * HOUR
    )
    assert (len(events(run, "MoveReturned")), remaining_old_nodes(run)) == (2, [])


def test_two_apps_that_start_on_no_node_do_not_stop_a_good_image() -> None:
    broken = unable_to_restart("app-0"), unable_to_restart("app-1")
    run = night(*on_own_nodes(4, "StatefulSet"), NEW_IMAGE, *broken, until=4 * HOUR)
    assert not (hosts(run, "app-2") | hosts(run, "app-3")) & old_nodes(run)


def test_a_registry_that_is_down_stops_the_nodepool_for_one_back_off() -> None:
    def fail(it: App) -> None:
        it.after(HOUR, it.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY))

    run = night(*on_own_nodes(4), at(40 * MINUTE, fail), until=4 * HOUR)
    assert events(run, "RotationStarted")[2] - events(run, "MoveReturned")[1] > 29 * MINUTE
    assert len(remaining_old_nodes(run)) == 2


def test_a_registry_that_is_still_down_after_the_back_off_ends_the_window() -> None:
    run = night(*on_own_nodes(5), REGISTRY_DOWN, until=5 * HOUR)
    assert len(events(run, "MoveReturned")) == 3


def unseal_at_nine(it: App) -> None:
    def unseal() -> None:
        for pod in it.pods():
            it.annotate(pod, READY_AFTER, None)
        # The person on call follows the advice of the alert.
        annotate_pool(it, names.RETURNS, None)

    it.daily(9 * HOUR, unseal)


@pytest.mark.parametrize("pdb", [None, pytest.param(ONE_AT_A_TIME, marks=pytest.mark.slow)])
def test_each_unsealing_renews_one_node_of_a_workload_that_starts_sealed(
    pdb: dict[str, int] | None,
) -> None:
    vault = service("vault", 3, kind="StatefulSet", cpu="2500m", pdb=pdb)
    sealed = unable_to_restart("vault"), Arrival("vault", unseal_at_nine, HOUR)
    run = night(vault, *sealed, NEW_IMAGE, until=3 * DAY + 10 * HOUR)
    assert [(drain.at - OPENS).days for drain in run.drains if drain.rotated] == [1, 2, 3]
    assert (len(events(run, "MoveReturned")), events(run, "RotationHalted")) == (1, [])
    assert fewest_ready(run, "vault") == 2


def test_a_workload_that_starts_in_time_again_gets_its_way_back_again() -> None:
    def lose_the_database_for_a_night(it: App) -> None:
        it.after(
            5 * HOUR, it.watch("Pod", "ADDED", lambda pod: it.annotate(pod, READY_AFTER, "1h"))
        )

    run = night(
        DATABASE, Arrival("db", lose_the_database_for_a_night, 20 * MINUTE), until=DAY + 2 * HOUR
    )
    assert names.SLOW_ANYWHERE in annotations_of(run.before("NodePool", MONDAY + DAY)[0])
    assert names.SLOW_ANYWHERE not in annotations_of(at_the_end(run, "NodePool")[0])


@pytest.mark.parametrize("crashes_after", ["30s", "2m", "4m"])
def test_a_drained_canary_whose_pod_is_ready_between_crashes_costs_one_node(
    crashes_after: str,
) -> None:
    apps = on_own_nodes(3, "StatefulSet")
    run = night(
        *apps,
        NEW_IMAGE,
        on_new_nodes(OOM_AFTER, crashes_after),
        like=with_features(strategy="Surge"),
    )
    assert "OOMKilled" in run.messages("RotationHalted")[0]
    assert len(run.drains) == 1


def test_one_late_crash_of_a_drained_canarys_pod_halts_nothing() -> None:
    slow = service("db", kind="StatefulSet", annotations={READY_AFTER: "4m"})
    crash = restarts("db", 1, HOUR + 9 * MINUTE)
    run = night(slow, crash, NEW_IMAGE, like=with_features(strategy="Surge"))
    assert (events(run, "RotationHalted"), events(run, "WorkloadNotRecovered")) == ([], [])


def test_a_sealed_member_keeps_its_sibling_on_the_same_node() -> None:
    vault = service("vault", 2, kind="StatefulSet")
    sealed = unable_to_restart("vault"), Arrival("vault", unseal_at_nine, HOUR)
    run = night(vault, *sealed, until=DAY + 3 * HOUR)
    assert "needs long to become Ready on any node" in run.messages("RotationFailed")[0]
    assert (len(events(run, "MoveReturned")), fewest_ready(run, "vault")) == (1, 1)


def test_an_edit_of_the_template_is_tried_after_a_blamed_revision() -> None:
    def edit(it: App) -> None:
        it.api.patch("NodePool", POOL, {"spec": {"template": it.new_version()}})

    apps = on_own_nodes(3, "StatefulSet")
    run = night(*apps, NEW_IMAGE, rejecting(0, 1), at(12 * HOUR, edit), until=DAY + 70 * MINUTE)
    assert not hosts(run, "app-2") & old_nodes(run)


def test_a_successor_that_lost_its_registry_is_closed_until_the_afternoon() -> None:
    outage = at(HOUR + 2 * MINUTE, lambda it: it.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY))
    # The simulation skips most resyncs between the windows.
    sync = at(14 * HOUR, annotate_pool, key="example.com/touched", value="true")
    web = service("web", 2, annotations={READY_AFTER: "2m"})
    run = night(web, DATABASE, outage, sync, until=18 * HOUR)
    assert any(node["spec"].get("taints") for node in run.before("Node", MONDAY + 12 * HOUR))
    assert leftovers(run) == []


def test_taking_an_image_back_does_not_expose_an_app_that_has_a_fault_of_its_own() -> None:
    def take_back(it: App) -> None:
        it.api.patch("KWOKNodeClass", POOL, {"spec": {"image": "first"}})
        annotate_pool(it, names.DUE_BEFORE, None)

    run = night(
        service("gone"), NEW_IMAGE, without_image("gone"), at(2 * HOUR, take_back), until=3 * HOUR
    )
    assert DO_NOT_DISRUPT in annotations_of(remaining_old_nodes(run)[0])
