"""What a move does when a new Pod fails, when it is interrupted, and afterwards."""

import json
from collections.abc import Callable
from dataclasses import replace
from functools import partial

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import OOM_AFTER, READY_AFTER
from noderotation.simulator.cluster.objects import annotations_of, name_of, namespace_of
from tests.support.moves.nights import (
    ABOUT_THE_TIMEOUT,
    BAD_IMAGE,
    LAST_NIGHT,
    MOVE_FIRST,
    NEW_IMAGE,
    OPENS,
    ZERO,
    abort,
    annotate_pool,
    at,
    at_the_end,
    change_policy,
    damage,
    delete_policy,
    events,
    evictions,
    hosts,
    leftovers,
    metacontroller,
    night,
    old_nodes,
    on_own_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
    unable_to_restart,
)
from tests.support.scenarios.policies import stamp
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import App, annotated
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, Arrival
from tests.support.twin.timeline import DO_NOT_DISRUPT, Timeline, node_of

pytestmark = pytest.mark.long


def is_back(run: Timeline) -> bool:
    """Return whether the cluster has only its old nodes again, and nothing of a move is left."""
    return set(map(name_of, at_the_end(run, "Node"))) == old_nodes(run) and not leftovers(run)


def test_only_the_scout_meets_a_bad_image_and_it_comes_back() -> None:
    workloads = service("web", 2, pdb={"maxUnavailable": 1}), service("db", kind="StatefulSet")
    run = night(*workloads, service("single"), BAD_IMAGE)
    assert [namespace_of(pod) for _, pod in evictions(run)] == ["web", "web"]
    assert hosts(run, "web") == old_nodes(run)
    assert (seconds_down(run), is_back(run), run.messages("RotationHalted")) == (0, True, [])


def test_the_warning_names_the_cause_and_the_expiry() -> None:
    tag = Arrival(
        "web", partial(catalogue.deleted_tag, repair=DAY, replicas=2, cpu="1"), -30 * MINUTE
    )
    run = night(tag, until=90 * MINUTE)
    (message,) = run.messages("MoveReturned")
    assert "Deployment web/web" in message
    assert "ImagePullBackOff" in message
    assert "expires the Node at 2026-12-21T00:00:01Z" in message


def test_metacontroller_stays_on_the_old_node_so_that_the_return_can_happen() -> None:
    run = night(Arrival("metacontroller", metacontroller, ZERO), service("single"), BAD_IMAGE)
    assert (seconds_down(run), is_back(run)) == (0, True)


def test_the_restart_is_undone_so_that_the_next_attempt_keeps_the_only_good_pod_too() -> None:
    run = night(service("single"), BAD_IMAGE, until=DAY + 2 * HOUR)
    assert len(events(run, "MoveReturned")) == len(events(run, "GracefulDrainTriggered")) == 2
    assert (seconds_down(run), is_back(run)) == (0, True)
    (before,), (after,) = run.before("Deployment", OPENS), at_the_end(run, "Deployment")
    assert after["spec"]["template"]["metadata"].get("annotations", {}) == {}
    assert after["spec"]["template"]["spec"] == before["spec"]["template"]["spec"]
    assert names.DRAIN_LAST_POD_UID not in annotations_of(after)


def test_a_resume_right_after_a_return_keeps_the_only_good_pod_too() -> None:
    resume = at(HOUR + 20 * MINUTE, annotate_pool, key=names.RETURNS, value=None)
    run = night(service("single"), BAD_IMAGE, resume)
    assert len(events(run, "MoveReturned")) == 2
    assert (seconds_down(run), is_back(run)) == (0, True)


def test_a_template_that_a_user_has_changed_during_the_move_is_left_alone() -> None:
    def release(it: App) -> None:
        it.change("Deployment", template=it.new_version())

    run = night(service("single"), BAD_IMAGE, Arrival("single", release, HOUR + 5 * MINUTE))
    (deployment,) = at_the_end(run, "Deployment")
    expected = {"example.com/version", names.POD_TEMPLATE_RESTARTED_AT}
    assert annotations_of(deployment["spec"]["template"]).keys() == expected
    assert (
        "a new version of Deployment single/single is not Ready"
        in run.messages("RotationFailed")[0]
    )
    assert (seconds_down(run), events(run, "MoveReturned")) == (0, [])


def test_a_failed_pod_is_kept_off_the_other_bad_nodes() -> None:
    # The late arrivals get bad nodes with more free capacity than the old node has.
    late = [service(f"late-{n}", cpu="2", after=(40 + 3 * n) * MINUTE) for n in range(2)]
    full = service("db", kind="StatefulSet"), Arrival("metacontroller", metacontroller, ZERO)
    filler = service("filler", cpu="2600m", kind="StatefulSet", annotations={DO_NOT_DISRUPT: "70m"})
    run = night(*full, filler, BAD_IMAGE, *late)
    assert len(run.before("Node", OPENS)) == 3
    assert hosts(run, "db") == hosts(run, "filler")
    assert seconds_down(run, "db") < ABOUT_THE_TIMEOUT
    assert leftovers(run) == []


def test_consolidation_does_not_undo_a_return() -> None:
    like = replace(MOVE_FIRST, consolidation="WhenEmptyOrUnderutilized")
    run = night(service("db", kind="StatefulSet"), BAD_IMAGE, like=like, until=4 * HOUR)
    (old,) = remaining_old_nodes(run)
    assert annotations_of(old)[DO_NOT_DISRUPT] == "true"
    assert seconds_down(run) < ABOUT_THE_TIMEOUT


def test_the_protection_of_the_old_node_is_restored_and_ends_with_the_record() -> None:
    def strip(it: App) -> None:
        for node in it.api.find("Node"):
            it.annotate(node, DO_NOT_DISRUPT, None)

    surge = at(3 * HOUR, change_policy, strategy="Surge", suspend=True)
    run = night(service("single"), BAD_IMAGE, at(2 * HOUR, strip), surge, until=4 * HOUR)
    assert DO_NOT_DISRUPT in annotations_of(run.before("Node", MONDAY + 3 * HOUR)[0])
    for thing in (*at_the_end(run, "Node"), *at_the_end(run, "NodePool")):
        assert not {DO_NOT_DISRUPT, names.RETURNS, names.MOVE_CHECK} & annotations_of(thing).keys()


def test_taking_the_bad_image_back_ends_the_wait_of_a_drifted_node() -> None:
    def take_back(it: App) -> None:
        it.api.patch("KWOKNodeClass", POOL, {"spec": {"image": "first"}})
        annotate_pool(it, names.DUE_BEFORE, None)

    run = night(service("single"), BAD_IMAGE, at(2 * HOUR, take_back), until=3 * HOUR)
    assert names.RETURNS in annotations_of(run.before("NodePool", MONDAY + 2 * HOUR)[0])
    assert names.RETURNS not in annotations_of(at_the_end(run, "NodePool")[0])
    assert DO_NOT_DISRUPT not in annotations_of(remaining_old_nodes(run)[0])


def test_a_pod_that_crashes_during_the_soak_comes_back() -> None:
    def leak(it: App) -> None:
        it.watch("Node", "ADDED", lambda node: it.annotate(node, OOM_AFTER, "2m"))

    run = night(service("web", 2), NEW_IMAGE, at(20 * MINUTE, leak))
    assert "OOMKilled" in run.messages("MoveReturned")[0]
    assert hosts(run, "web") == old_nodes(run)
    assert is_back(run)


def test_healthy_pods_stay_and_a_slower_workload_gets_its_whole_time() -> None:
    slow = service("slow", kind="StatefulSet", annotations={READY_AFTER: "20m"})
    run = night(slow, service("web", 2), service("broken"), unable_to_restart("broken"))
    assert len(evictions(run, "slow")) == 1
    assert hosts(run, "broken") == old_nodes(run)
    assert hosts(run, "slow") == hosts(run, "web") != old_nodes(run)
    assert leftovers(run) == []


def test_a_pod_that_was_only_slow_gets_twice_the_time_in_the_next_window() -> None:
    run = night(service("single"), unable_to_restart("single", "20m"), until=DAY + 2 * HOUR)
    assert len(events(run, "MoveReturned")) == 1
    assert (seconds_down(run), remaining_old_nodes(run)) == (0, [])


def test_two_returns_in_a_row_end_the_window() -> None:
    run = night(*on_own_nodes(4, "StatefulSet"), BAD_IMAGE, until=6 * HOUR)
    assert len(events(run, "RotationStarted")) == len(events(run, "MoveReturned")) == 2
    assert seconds_down(run) < 2 * ABOUT_THE_TIMEOUT
    assert is_back(run)


def started_claims(run: Timeline) -> list[str]:
    return [message.split()[4] for message in run.messages("RotationStarted")]


@pytest.mark.slow
def test_a_return_sets_no_halt_and_the_failed_nodes_go_last_in_the_next_window() -> None:
    def bad_night(it: App) -> None:
        spoil = partial(it.annotate, key=READY_AFTER, value="never")
        it.after(6 * HOUR, it.watch("Node", "ADDED", spoil))

    run = night(*on_own_nodes(3), at(20 * MINUTE, bad_night), until=DAY + 3 * HOUR)
    first, second, third, *retries = started_claims(run)
    assert third not in {first, second}
    assert retries == [first, second]
    assert (run.messages("RotationHalted"), remaining_old_nodes(run)) == ([], [])
    assert seconds_down(run) == 0


def test_a_workload_that_has_failed_waits_on_its_other_nodes_and_the_rest_is_rotated() -> None:
    # The new runtime rejects the images of every second workload, in the order of their names.
    image = Arrival("image", partial(incidents.picky_runtime, repair=DAY), 20 * MINUTE)
    picky = service("b", 2, cpu="2500m")
    others = (
        service("a", cpu="2500m", after=3 * MINUTE),
        service("c", cpu="2500m", after=6 * MINUTE),
    )
    run = night(picky, *others, image, until=3 * HOUR)
    assert len(events(run, "MoveReturned")) == 1
    assert set(map(name_of, remaining_old_nodes(run))) == hosts(run, "b")
    assert len(hosts(run, "b")) == 2


@pytest.mark.parametrize("pdb", [None, {"maxUnavailable": 1}], ids=["no PDB", "PDB"])
def test_a_workload_that_can_start_no_pod_does_not_lose_its_survivor_in_the_next_attempt(
    pdb: dict[str, int] | None,
) -> None:
    resume = at(2 * HOUR, annotate_pool, key=names.RETURNS, value=None)
    run = night(service("pair", 2, pdb=pdb), unable_to_restart("pair"), resume, until=3 * HOUR)
    assert "could not be evicted" in run.messages("RotationFailed")[0]
    assert (seconds_down(run), len(remaining_old_nodes(run))) == (0, 1)


@pytest.mark.slow
def test_after_two_attempts_a_node_waits_for_its_last_window() -> None:
    like = replace(MOVE_FIRST, lifetime=4 * DAY + 12 * HOUR)
    run = night(service("single"), unable_to_restart("single"), like=like, until=4 * DAY + 3 * HOUR)
    assert [(time - OPENS).days for time in events(run, "MoveReturned")] == [0, 1, 4]


@pytest.mark.parametrize(
    ("interrupt", "reason", "nodes"),
    [
        (abort, "RotationFailed", None),
        (
            partial(annotate_pool, key=names.FREEZE, value=stamp(MONDAY + DAY)),
            "RotationPostponed",
            None,
        ),
        (partial(change_policy, strategy="Surge", suspend=True), "RotationPostponed", None),
        (delete_policy, "GovernanceLost", None),
        (partial(damage, key=names.MOVE, value='{"started":7'), "MalformedState", 2),
        (partial(damage, key=names.MOVE, value=None), "RotationFailed", 2),
        (partial(damage, key=names.STATE, value="movin"), "RotationFailed", 2),
    ],
    ids=["abort", "freeze", "strategy", "policy", "invalid move", "no move", "invalid state"],
)
def test_an_interrupted_move_reopens_the_old_node_and_leaves_no_taint_or_restart(
    interrupt: Callable[[App], None], reason: str, nodes: int | None
) -> None:
    run = night(
        service("single"), BAD_IMAGE, at(HOUR + 5 * MINUTE, interrupt), until=HOUR + 7 * MINUTE
    )
    assert run.messages(reason)
    assert hosts(run, "single") == old_nodes(run)
    assert (seconds_down(run), leftovers(run)) == (0, [])
    assert nodes in {None, len(at_the_end(run, "NodeClaim"))}


def test_a_return_finishes_in_spite_of_a_freeze() -> None:
    def freeze_at_the_return(it: App) -> None:
        def freeze(claim: dict[str, object]) -> None:
            if "returned" in json.loads(annotations_of(claim).get(names.MOVE, "{}")):
                it.api.patch("NodePool", POOL, annotated(names.FREEZE, stamp(MONDAY + DAY)))

        it.watch("NodeClaim", "MODIFIED", freeze)

    run = night(service("db", kind="StatefulSet"), BAD_IMAGE, at(HOUR, freeze_at_the_return))
    assert hosts(run, "db") == old_nodes(run)


SLOW_ONE_BY_ONE = service("slow", 6, pdb={"maxUnavailable": 1}, annotations={READY_AFTER: "25m"})


def test_a_move_stops_an_hour_after_the_window_has_closed() -> None:
    run = night(SLOW_ONE_BY_ONE, like=replace(MOVE_FIRST, hours=(1, 2)), until=4 * HOUR)
    assert evictions(run)[-1][0] < MONDAY + 3 * HOUR
    assert "closed more than an hour ago" in run.messages("RotationFailed")[0]
    assert len(hosts(run, "slow")) == 2
    assert leftovers(run) == []


def test_a_move_in_the_last_window_ignores_the_closing() -> None:
    run = night(SLOW_ONE_BY_ONE, like=replace(LAST_NIGHT, hours=(1, 2)), until=4 * HOUR)
    assert (len(evictions(run)), remaining_old_nodes(run)) == (6, [])


def test_a_move_whose_successor_is_lost_stops_when_its_pod_is_ready() -> None:
    def interrupt(it: App) -> None:
        new = max(
            it.api.find("NodeClaim"), key=lambda claim: claim["metadata"]["creationTimestamp"]
        )
        it.api.delete("NodeClaim", name_of(new))

    run = night(SLOW_ONE_BY_ONE, at(HOUR + 5 * MINUTE, interrupt), until=HOUR + 45 * MINUTE)
    assert "successor is being removed" in run.messages("RotationFailed")[0]
    assert len([pod for _, pod in evictions(run) if node_of(pod) in old_nodes(run)]) == 1


def test_karpenter_does_the_rest_if_the_node_is_deleted_in_mid_move() -> None:
    def delete_old_node(it: App) -> None:
        for claim in it.api.find("NodeClaim"):
            if names.MOVE in annotations_of(claim):
                it.api.delete("NodeClaim", name_of(claim))

    slow = service("slow", 2, annotations={READY_AFTER: "5m"})
    run = night(slow, NEW_IMAGE, at(HOUR + 3 * MINUTE, delete_old_node))
    assert run.messages("RotationExpired")
    assert (remaining_old_nodes(run), leftovers(run)) == ([], [])
    assert hosts(run, "slow")
