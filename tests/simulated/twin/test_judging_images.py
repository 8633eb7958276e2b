"""A bad image is noticed on whichever node gets it first, and a good one is not blamed.

There is a window every night from 01:00 to 05:00, and the autoscalers scale up at 06:00.
"""

from datetime import timedelta
from functools import partial

import pytest

from hooks.rotation.checks.may_start import drift_soak
from hooks.rotation.checks.may_write import guards
from hooks.rotation.model.observation import Observation
from hooks.rotation.trust import failed_nodes
from noderotation.simulator.cluster.controllers.images import UNREACHABLE_REGISTRIES
from noderotation.simulator.cluster.controllers.kubelets import OOM_AFTER, READY_AFTER
from noderotation.simulator.cluster.karpenter.nodeclaim.conditions import PROVIDER_DRIFT
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.scenarios.stage import Object
from tests.support.twin import catalogue, incidents, moving_incidents
from tests.support.twin.apps import LARGE, REGISTRY, App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, Arrival, Setup
from tests.support.twin.measures import NODE_HOURS, measure
from tests.support.twin.moving_incidents import Symptom
from tests.support.twin.moving_situations import (
    BAD,
    Status,
    bad_image,
    image,
    late_fault,
    moving_cluster,
    named,
    our_pages,
    shops,
    unready_pods,
)
from tests.support.twin.node_faults import kill_node
from tests.support.twin.playing import play
from tests.support.twin.situations import NO_SOAK, minimal, singles
from tests.support.twin.timeline import Timeline, is_service, is_serving, node_of
from tests.support.twin.verdict import breaches

pytestmark = pytest.mark.long

TUESDAY = DAY
SCALE_UP = TUESDAY + 6 * HOUR
DAWN = SCALE_UP - 30 * MINUTE
AFTERNOON = 16 * HOUR


def halted_at(run: Timeline) -> list[timedelta]:
    events = (life[0] for life in run.lives("Event"))
    return [each.at - MONDAY for each in events if each.obj["reason"] == "VerificationFailed"]


@pytest.mark.slow_except("every app hangs")
@pytest.mark.parametrize(
    ("symptom", "apps", "pdb"),
    [
        pytest.param(Symptom.HANGS, (), "IfHealthyBudget", id="every app hangs"),
        pytest.param(Symptom.REJECTS, ("shop-1",), None, id="one app is rejected"),
        pytest.param(Symptom.CRASHES, (), None, id="every app crashes"),
        pytest.param(Symptom.NEVER_JOINS, (), None, id="no node joins"),
    ],
)
def test_an_image_that_fails_at_the_scale_up_is_named_within_twenty_minutes(
    symptom: Symptom, apps: tuple[str, ...], pdb: str | None
) -> None:
    status = Status()
    named_by = SCALE_UP + 20 * MINUTE
    arrivals = (*shops(3, pdb=pdb), bad_image(DAWN, symptom, apps), status.read(named_by))
    run = play(moving_cluster(*arrivals, until=named_by + MINUTE), exact=True)
    (page,) = our_pages(run)
    assert (page.alert, page.pool) == ("NodeRotationHalted", POOL)
    assert page.at - MONDAY <= named_by
    assert "Pin the image 'first'" in page.text
    assert status.step["action"] == "PinImage"
    assert "'first'" in status.step["message"]
    assert "'bad'" in status.step["message"]
    assert "PodDisruptionBudget" not in status.text
    assert breaches(run, run) == []


def take_the_registry_down(app: App) -> None:
    app.after(2 * HOUR, app.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY))


REGISTRY_OUTAGE = (image(DAWN, BAD), Arrival("outage", take_the_registry_down, DAWN))


@pytest.mark.slow
@pytest.mark.parametrize(("timeout", "is_breach"), [("15m", False), ("5m", True)])
def test_the_verdict_excuses_a_halt_only_after_half_an_hour_without_the_registry(
    timeout: str, is_breach: bool
) -> None:
    safety = {"recoveryTimeout": timeout}
    cluster = moving_cluster(*shops(3), *REGISTRY_OUTAGE, until=SCALE_UP + HOUR, safety=safety)
    run = play(cluster)
    assert halted_at(run)
    assert any("its nodes were good" in each for each in breaches(run, run)) is is_breach


@pytest.mark.slow
@pytest.mark.parametrize("is_outage", [False, True])
def test_pulls_that_fail_on_new_nodes_name_both_the_registry_and_the_image(is_outage: bool) -> None:
    status = Status()
    fault = REGISTRY_OUTAGE if is_outage else (bad_image(DAWN, Symptom.NO_REGISTRY),)
    arrivals = (*shops(3), *fault, status.read(SCALE_UP + 45 * MINUTE))
    run = play(moving_cluster(*arrivals, until=SCALE_UP + 2 * HOUR), exact=True)
    (halted,) = halted_at(run)
    assert halted >= SCALE_UP + 30 * MINUTE
    assert status.step["message"].startswith("If the registry is down")
    assert "Pin the image 'first'" in status.step["message"]
    assert run.is_halted(run.cluster.end) is not is_outage


def test_a_policy_without_a_soak_watches_the_scale_up_too() -> None:
    cluster = moving_cluster(*shops(3), bad_image(DAWN), until=SCALE_UP + HOUR, drift=NO_SOAK)
    assert [page.alert for page in our_pages(play(cluster))] == ["NodeRotationHalted"]


@pytest.mark.slow
def test_a_canary_whose_pods_crash_and_go_back_pages_before_the_morning() -> None:
    crashing = bad_image(AFTERNOON, Symptom.CRASHES)

    def crash_at_once(app: App) -> None:
        app.watch("Node", "ADDED", lambda node: app.annotate(node, OOM_AFTER, "20s"))

    arrivals = (*shops(3), crashing, Arrival("sooner", crash_at_once, TUESDAY + 30 * MINUTE))
    run = play(moving_cluster(*arrivals, until=DAWN))
    pages = [page for page in our_pages(run) if page.pool == POOL]
    assert len(pages) == 1
    assert "Pin the image 'first'" in pages[0].text
    assert unready_pods(run, DAWN) == []


@pytest.mark.slow_except("HANGS")
@pytest.mark.parametrize("symptom", ["HANGS", "REJECTS"])
def test_the_return_of_one_workload_pages_before_the_morning_and_until_the_pin(
    symptom: str,
) -> None:
    incident = (bad_image(AFTERNOON, Symptom[symptom], ["shop-0"]), image(DAWN))
    run = play(moving_cluster(*shops(1), *incident, until=DAWN + HOUR))
    (page,) = (page for page in our_pages(run) if page.pool == POOL)
    assert page.at - MONDAY < TUESDAY + 2 * HOUR
    assert "Pin the image 'first'" in page.text
    assert page.resolved is not None
    assert DAWN <= page.resolved - MONDAY <= DAWN + 10 * MINUTE


@pytest.mark.slow_except("pin")
@pytest.mark.parametrize("fix", [pytest.param("first", id="pin"), "newer"])
def test_successors_that_never_join_make_the_image_suspect_before_the_morning(fix: str) -> None:
    before, after = Status(), Status()
    arrivals = (
        *shops(2, day=2),
        bad_image(AFTERNOON, Symptom.NEVER_JOINS),
        before.read(TUESDAY + 4 * HOUR),
        image(DAWN, fix),
        after.read(DAWN + 20 * MINUTE),
    )
    run = play(minimal(*arrivals, until=2 * DAY + 3 * HOUR))
    (page,) = our_pages(run)
    assert page.at - MONDAY < TUESDAY + 3 * HOUR
    assert before.step["action"] == "PinImage"
    assert "have not joined" in before.text
    assert "capacity" not in before.text + after.text
    assert not run.is_halted(run.cluster.end)
    if fix == "first":
        assert after.step["action"] == "None"
    else:
        assert any(drain.rotated for drain in run.drains)


@pytest.mark.slow
def test_one_machine_that_fails_to_boot_makes_no_image_suspect() -> None:
    def lose_the_next_machine(app: App) -> None:
        app.api.patch("KWOKNodeClass", POOL, {"spec": {"nodeRegistrationDelay": "24h"}})
        delay = {"spec": {"nodeRegistrationDelay": "0s"}}
        app.after(10 * MINUTE, partial(app.api.patch, "KWOKNodeClass", POOL, delay))

    flaw = Arrival("flaw", lose_the_next_machine, TUESDAY + 55 * MINUTE)
    run = play(minimal(*singles(2), image(AFTERNOON, "good"), flaw, until=DAWN), exact=True)
    assert run.messages("RotationFailed")
    assert our_pages(run) == []
    assert any(drain.rotated for drain in run.drains)


# --- Failures that reach the old nodes too. ---

NOON = TUESDAY + 12 * HOUR
SMALL_APPS = [
    named(f"app-{n}", catalogue.single, (840 + n) * MINUTE, cpu="1200m") for n in range(9)
]


def hang_by_image(app: App, *, lag: timedelta, lasts: timedelta, spared: str = "") -> None:
    """The apps hang for a while. Those on the new image notice that ``lag`` after the others."""
    machines = incidents.machines_with_image(app, "new")
    new_nodes = {name_of(e) for e in app.api.find("Node") if e["spec"]["providerID"] in machines}
    assert new_nodes
    for pod in filter(is_service, app.api.find("Pod")):
        if namespace_of(pod) != spared:
            delay = 5 * MINUTE + (lag if node_of(pod) in new_nodes else timedelta(0))
            outage = partial(moving_incidents.lose_dependency, app, [namespace_of(pod)], lasts)
            app.after(delay, outage)


@pytest.mark.slow_except("the new node first-")
@pytest.mark.parametrize("spared", ["", "app-0"])
@pytest.mark.parametrize(
    ("lag", "lasts"),
    [
        pytest.param(-MINUTE, 40 * MINUTE, id="the new node first"),
        pytest.param(timedelta(0), 40 * MINUTE, id="together"),
        pytest.param(MINUTE, 40 * MINUTE, id="the old nodes first"),
        pytest.param(4 * MINUTE, 3 * HOUR, id="the old nodes first, for hours"),
    ],
)
def test_a_lost_dependency_during_the_soak_is_only_a_warning(
    lag: timedelta, lasts: timedelta, spared: str
) -> None:
    """With a healthy app on the new node, all dead Pods are evicted from the old nodes."""
    outage = named("outage", hang_by_image, NOON, lag=lag, lasts=lasts, spared=spared)
    arrivals = (*SMALL_APPS, image(AFTERNOON, "new"), outage)
    run = play(minimal(*arrivals, until=NOON + lasts + HOUR))
    assert run.messages("MovedPodsFailing")
    assert halted_at(run) == []
    assert our_pages(run) == []
    assert unready_pods(run, NOON + lasts + HOUR) == []


@pytest.mark.slow
def test_a_halt_over_a_long_outage_of_all_nodes_ends_with_the_outage() -> None:
    outage = named("outage", hang_by_image, NOON, lag=timedelta(0), lasts=2 * HOUR)
    run = play(minimal(*SMALL_APPS, image(AFTERNOON, "new"), outage, until=NOON + 5 * HOUR))
    assert all(at >= NOON + HOUR for at in halted_at(run))
    assert not run.is_halted(run.cluster.end)


@pytest.mark.slow
@pytest.mark.parametrize("lag", [timedelta(0), MINUTE])
def test_a_bad_image_that_takes_its_clients_down_still_halts(lag: timedelta) -> None:
    def hang_the_clients(app: App) -> None:
        for pod in filter(is_serving, filter(is_service, app.api.find("Pod"))):
            app.hang(pod)

    failure = (late_fault(NOON, of="new"), Arrival("clients", hang_the_clients, NOON + lag))
    arrivals = (*SMALL_APPS, image(AFTERNOON, "new"), *failure)
    run = play(minimal(*arrivals, until=NOON + 2 * HOUR), exact=True)
    (halted,) = halted_at(run)
    assert halted <= NOON + HOUR + 2 * MINUTE
    assert "Pin the image 'first'" in our_pages(run)[0].text


def test_a_halt_over_pods_that_had_never_worked_ends_when_they_work() -> None:
    def keep_new_pods_from_starting(app: App) -> None:
        old_nodes = set(map(name_of, app.api.find("Node")))

        def hang(node: Object) -> None:
            app.annotate(node, READY_AFTER, "never")

        def recover() -> None:
            end_watch()
            for node in app.api.find("Node"):
                if name_of(node) not in old_nodes:
                    app.annotate(node, READY_AFTER, None)

        end_watch = app.watch("Node", "ADDED", hang)
        app.after(HOUR + 10 * MINUTE, recover)

    outage = Arrival("outage", keep_new_pods_from_starting, DAWN)
    run = play(moving_cluster(*shops(3), image(DAWN, "new"), outage, until=SCALE_UP + HOUR))
    (page,) = our_pages(run)
    assert page.resolved is not None
    assert not run.is_halted(run.cluster.end)


@pytest.mark.parametrize(
    "tenant",
    [
        pytest.param(partial(catalogue.leader, kind="StatefulSet", replicas=3), id="a leader"),
        pytest.param(partial(catalogue.leader, kind="Deployment", replicas=3), id="standbys"),
        pytest.param(partial(catalogue.slow, replicas=3), id="a slow start"),
        pytest.param(partial(catalogue.unfinished_rollout, paused=False), id="a bad release"),
    ],
)
def test_an_untidy_app_on_launched_nodes_is_no_witness(tenant: partial[None]) -> None:
    def interrupt_the_newest_nodes(app: App) -> None:
        pods = sorted(app.other("tenant").pods(), key=is_serving)
        for node in {node_of(pod) for pod in pods[:2]}:
            app.api.delete("Node", node)

    interruption = Arrival("interruption", interrupt_the_newest_nodes, 2 * DAY + 10 * HOUR)
    arrivals = (Arrival("tenant", tenant), image(2 * DAY + 9 * HOUR, "new"), interruption)
    run = play(minimal(*arrivals, until=2 * DAY + 12 * HOUR))
    assert halted_at(run) == []


# --- What a revision's hashes do not show. ---


@pytest.mark.slow
def test_a_changed_security_group_soaks_on_one_node_first() -> None:
    def change_the_security_group(app: App) -> None:
        for claim in app.api.find("NodeClaim"):
            app.annotate(claim, PROVIDER_DRIFT, "SecurityGroupDrift")

    change = Arrival("change", change_the_security_group, 2 * DAY + 14 * HOUR)
    run = play(minimal(*singles(6), change, until=4 * DAY + 6 * HOUR))
    nights = [(drain.at - MONDAY).days for drain in run.drains if drain.rotated]
    assert nights == [3, 4, 4, 4, 4, 4]


@pytest.mark.slow
@pytest.mark.parametrize("after", [7 * MINUTE, 11 * MINUTE], ids=["in the cooldown", "after it"])
def test_nodes_that_die_soon_after_the_canary_cost_one_node(after: timedelta) -> None:
    def let_new_nodes_die(app: App) -> None:
        def doom(node: Object) -> None:
            app.after(5.5 * MINUTE + after, partial(kill_node, app, name_of(node)))

        moving_incidents.set_images(app, "dying", is_bad=True)
        app.watch("Node", "ADDED", doom)

    arrivals = (*singles(4, LARGE), Arrival("image", let_new_nodes_die, AFTERNOON))
    run = play(minimal(*arrivals, until=TUESDAY + 2 * HOUR, drift=NO_SOAK), exact=True)
    assert sum(drain.rotated for drain in run.drains) == 1
    assert run.is_halted(run.cluster.end)
    # The node's Pods would also halt the NodePool, but only as witnesses, half an hour later.
    assert halted_at(run)[0] < DAY + HOUR + after + 15 * MINUTE


# --- Consolidation. ---


@pytest.mark.slow
def test_a_night_without_a_rotation_costs_no_more_than_with_stock_karpenter() -> None:
    def leave_at_night(app: App) -> None:
        app.deploy(1, app.template("1800m"))
        app.daily(HOUR + 30 * MINUTE, partial(app.change, "Deployment", replicas=0))

    # Each node loses one of its two Pods, which only consolidation can make use of.
    stay = partial(catalogue.single, cpu="1800m")
    apps = [
        Arrival(f"app-{n}", (stay, leave_at_night)[n % 2], (840 + 2 * n) * MINUTE) for n in range(8)
    ]
    cluster = minimal(*apps, until=TUESDAY + 8 * HOUR)
    ours, stock = (measure(play(cluster, setup)) for setup in (Setup.NODEROTATION, Setup.ALONE))
    assert ours[NODE_HOURS] <= stock[NODE_HOURS]


# These behaviours are easily lost, so their tests must fail with the bug put in.


@pytest.mark.slow
def test_it_is_noticed_if_the_hashes_of_a_revision_decide_whether_it_has_soaked(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def all_nodes(obs: Observation) -> object:
        return [claim for claim in obs.all_claims if claim.ready]

    monkeypatch.setattr(drift_soak, "_current_nodes", all_nodes)
    with pytest.raises(AssertionError):
        test_a_changed_security_group_soaks_on_one_node_first()


@pytest.mark.slow
def test_it_is_noticed_if_a_verified_canary_is_forgotten(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (failed_nodes, guards):
        monkeypatch.setattr(module, "has_first_node_failed", lambda *_: False)
    with pytest.raises(AssertionError):
        test_nodes_that_die_soon_after_the_canary_cost_one_node(timedelta(minutes=11))
