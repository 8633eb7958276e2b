"""Dead Pods leave the Drifted nodes about as fast as with Karpenter's drift, and no healthy Pod moves by day.

Nobody runs a command. There is a window every night from 01:00 to 05:00.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest

from hooks.rotation.checks.may_write import dead_pods
from hooks.rotation.healing import review, rules
from hooks.rotation.healing.rules import Examiner
from hooks.rotation.state import evictions
from hooks.rotation.upkeep import closed_nodes as closing
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, REJECTED_IMAGES
from noderotation.simulator.cluster.karpenter.nodeclaim.conditions import PROVIDER_DRIFT
from noderotation.simulator.cluster.objects import annotations_of, labels_of, name_of, namespace_of
from tests.support.scenarios.stage import Object
from tests.support.twin import catalogue, incidents, moving, moving_incidents
from tests.support.twin.apps import SMALL, App, image_of
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, Arrival, Cluster, Setup
from tests.support.twin.measures import missing_pod_hours
from tests.support.twin.moving_incidents import Symptom
from tests.support.twin.moving_situations import (
    BAD,
    DATABASE,
    Status,
    bad_image,
    database,
    evicted_apps,
    image,
    late_fault,
    moving_cluster,
    named,
    our_pages,
    shops,
    time_down,
    unready_pods,
)
from tests.support.twin.playing import play
from tests.support.twin.situations import minimal
from tests.support.twin.timeline import DO_NOT_DISRUPT, Timeline, is_serving, node_of
from tests.support.twin.verdict import (
    breaches,
    healthy_pods_stopped_by_day,
    unrequested_starts_outside_windows,
)
from tests.support.twin.weak_images import keep_crashing

pytestmark = pytest.mark.long

SCALE_UP = DAY + 6 * HOUR
DAWN = SCALE_UP - 30 * MINUTE
PINNED = SCALE_UP + HOUR + 15 * MINUTE
CLOSED = "noderotation.io/closed"


def closed_nodes(run: Timeline, after: timedelta) -> list[str]:
    nodes = run.before("Node", MONDAY + after)
    return [name_of(node) for node in nodes if CLOSED in labels_of(node)]


@pytest.mark.slow_except("no PDB")
@pytest.mark.parametrize("pdb", [pytest.param(None, id="no PDB"), "AlwaysAllow", "IfHealthyBudget"])
def test_a_short_app_heals_after_the_pin_no_later_than_with_stock_karpenter(
    pdb: str | None,
) -> None:
    during = Status()
    incident = (bad_image(DAWN, Symptom.REJECTS, ["shop-1"]), image(PINNED))
    arrivals = (*shops(3, pdb=pdb), *incident, during.read(PINNED + timedelta(seconds=3)))
    cluster = moving_cluster(*arrivals, until=PINNED + 3 * HOUR)
    stock, ours = play(cluster, Setup.ALONE), play(cluster)
    assert unready_pods(ours, PINNED + 5 * MINUTE) == []
    assert missing_pod_hours(ours)["shop-1"] <= missing_pod_hours(stock)["shop-1"]
    assert set(evicted_apps(ours)) == {"shop-1"}
    assert unrequested_starts_outside_windows(ours) == []
    assert during.step["action"] == "Wait"
    assert "Deployment shop-1/shop-1 kept failing" in during.text
    assert "will expire before" not in during.text
    assert not ours.is_halted(ours.cluster.end)
    assert breaches(ours, stock) == []


def packed(*arrivals: Arrival, until: timedelta) -> Cluster:
    """Return a cluster in which Karpenter's consolidation moves no Pod."""
    return replace(minimal(*arrivals, until=until), consolidation="WhenEmpty")


@pytest.mark.slow
def test_a_node_that_has_lost_a_dead_pod_stays_closed_and_goes_first() -> None:
    apps = [named(f"app-{n}", catalogue.single, (840 + n) * MINUTE, cpu="1800m") for n in range(6)]
    hangs = Arrival("hang", lambda it: it.hang(it.other("app-5").pods()[0]), DAY + 9 * HOUR)
    run = play(packed(*apps, hangs, image(DAY + 10 * HOUR, "new"), until=2 * DAY + 5 * HOUR))
    assert evicted_apps(run) == ["app-5"]
    (closed,) = closed_nodes(run, DAY + 20 * HOUR)
    assert run.moves[0].node == closed
    assert run.moves[0].rotated


# --- Pins that come without a halt. ---

ROLLED_OUT = 3 * DAY + 8 * HOUR
FAILS = ROLLED_OUT + HOUR
SINGLES = [named(f"app-{n}", catalogue.single, (840 + n) * MINUTE, cpu="1200m") for n in range(6)]


def protected(app: App) -> None:
    app.deploy(1, app.template("100m"), "StatefulSet")

    def protect() -> None:
        for pod in app.pods():
            app.annotate(pod, DO_NOT_DISRUPT, "true")

    app.after(MONDAY + ROLLED_OUT - app.now(), protect)


def replace_pods(app: App, apps: Sequence[str], most: int = 6) -> None:
    pods = [pod for pod in app.api.find("Pod") if namespace_of(pod) in apps]
    for pod in pods[:most]:
        app.api.delete("Pod", name_of(pod), namespace_of(pod))


def hang_most(app: App, name: str) -> None:
    for pod in app.other(name).pods()[1:]:
        app.hang(pod)


def crash_on_the_image(app: App, name: str) -> None:
    def is_hit(pod: Object) -> bool:
        node = app.api.find_one("Node", node_of(pod))
        is_bad = node and node["spec"]["providerID"] in incidents.machines_with_image(app, BAD)
        return namespace_of(pod) == name and bool(is_bad)

    keep_crashing(app, is_hit, MINUTE)


def always_pulls(app: App) -> None:
    template = app.template("1200m")
    template["spec"]["containers"][0]["imagePullPolicy"] = "Always"
    app.deploy(1, template)


def after_the_rollout(*arrivals: Arrival) -> Cluster:
    return minimal(image(16 * HOUR, BAD), *arrivals, until=FAILS + 5 * HOUR)


PIN = image(FAILS + 30 * MINUTE)
SIX = named("six", lambda it: it.deploy(6, it.template("1200m")))


@pytest.mark.slow_except("recalled before it fails")
@pytest.mark.parametrize(
    "cluster",
    [
        pytest.param(
            after_the_rollout(*SINGLES, image(ROLLED_OUT), late_fault(FAILS)),
            id="recalled before it fails",
        ),
        pytest.param(
            after_the_rollout(
                *SINGLES[:3],
                named("pulls", always_pulls),
                Arrival(
                    "registry",
                    partial(moving_incidents.spoil_nodes, image=BAD, symptom=Symptom.NO_REGISTRY),
                    FAILS,
                ),
                named("restart", replace_pods, FAILS + MINUTE, apps=["pulls"]),
                PIN,
            ),
            id="no registry",
        ),
        pytest.param(
            after_the_rollout(SIX, named("hang", hang_most, FAILS, name="six"), PIN),
            id="five of six replicas",
        ),
        pytest.param(
            after_the_rollout(
                *SINGLES[:2],
                named("neighbour", protected, 15 * HOUR),
                late_fault(FAILS, Symptom.REJECTS, ["app-0"]),
                PIN,
            ),
            id="a neighbour with do-not-disrupt",
        ),
        pytest.param(
            after_the_rollout(
                SIX, *SINGLES[:2], named("crash", crash_on_the_image, FAILS, name="six"), PIN
            ),
            id="one app crashes on every node",
        ),
    ],
)
def test_the_pin_heals_within_an_hour_of_stock_karpenter(cluster: Cluster) -> None:
    ours, stock = play(cluster), play(cluster, Setup.ALONE)
    assert evicted_apps(ours)
    assert unready_pods(ours, FAILS + HOUR + 30 * MINUTE) == []
    assert unready_pods(ours, FAILS + 5 * HOUR) == []
    missing, with_stock = (sum(missing_pod_hours(run).values()) for run in (ours, stock))
    assert missing <= with_stock + len(evicted_apps(ours)) * 0.3
    assert healthy_pods_stopped_by_day(ours) == []
    assert ours.commands == []


def needs_a_quorum(app: App) -> None:
    """Three members, which are Ready only while two of them are on nodes that work."""

    def follow(_: Object) -> None:
        pods = [pod for pod in app.pods() if node_of(pod)]
        able = [pod for pod in pods if not moving_incidents.is_on_a_bad_node(app, pod)]
        for pod in pods:
            hangs = annotations_of(pod).get(READY_AFTER) == "never"
            if len(able) >= 2 and pod in able and hangs:
                app.annotate(pod, READY_AFTER, None)
            elif len(able) < 2 and not hangs:
                app.hang(pod)

    app.deploy(3, app.template("2500m"), "StatefulSet")
    app.after(MONDAY + FAILS + MINUTE - app.now(), lambda: app.watch("Pod", "MODIFIED", follow))


def interrupt_the_bad_nodes(app: App) -> None:
    for node in app.api.find("Node"):
        if node["spec"]["providerID"] in incidents.machines_with_image(app, BAD):
            app.api.delete("Node", name_of(node))


def after_a_bad_scale_up(*arrivals: Arrival) -> Cluster:
    return moving_cluster(*shops(2), bad_image(DAWN), *arrivals, until=arrivals[-1].after + HOUR)


@pytest.mark.slow
@pytest.mark.parametrize(
    "cluster",
    [
        pytest.param(
            after_a_bad_scale_up(image(SCALE_UP + 6 * MINUTE, "fixed")),
            id="a newer image, minutes after the launch",
        ),
        pytest.param(
            after_a_bad_scale_up(
                Arrival("spot", interrupt_the_bad_nodes, PINNED - 5 * MINUTE),
                image(PINNED, "fixed"),
            ),
            id="the faulty nodes are minutes old",
        ),
        pytest.param(
            after_a_bad_scale_up(
                bad_image(PINNED, Symptom.NEVER_JOINS, image="worse"), image(PINNED + HOUR)
            ),
            id="a second bad image before the pin",
        ),
        pytest.param(
            replace(
                after_the_rollout(named("raft", needs_a_quorum), late_fault(FAILS), PIN),
                duration=FAILS + HOUR,
            ),
            id="a quorum",
        ),
    ],
)
def test_an_untidy_correction_heals_within_an_hour(cluster: Cluster) -> None:
    run = play(cluster)
    assert unready_pods(run, cluster.duration) == []
    assert evicted_apps(run)


def test_a_scout_that_is_the_client_of_another_dead_pod_is_not_the_last_one() -> None:
    api = named("api", catalogue.single, 13 * HOUR, cpu="1200m")
    coupling = named("coupling", clients_of_the_database, FAILS - MINUTE, names=["api"])
    backend = named(DATABASE, catalogue.single, cpu="1200m")
    recalled = image(FAILS - MINUTE)
    run = play(after_the_rollout(api, backend, coupling, recalled, late_fault(FAILS)))
    assert evicted_apps(run) == ["api", DATABASE]
    assert unready_pods(run, FAILS + 90 * MINUTE) == []


# --- Failures that no image has caused. ---

GOOD_IMAGE = DAY + 10 * HOUR
DATABASES = [database(f"db-{n}", "1800m")._replace(after=(840 + 5 * n) * MINUTE) for n in range(4)]
CLIENTS = [
    named(f"client-{n}", catalogue.single, (841 + 5 * n) * MINUTE, cpu="1800m") for n in range(4)
]


def dependency(after: timedelta, lasts: timedelta = 2 * HOUR) -> Arrival:
    apps = [each.name for each in CLIENTS]
    return named("dependency", moving_incidents.lose_dependency, after, apps=apps, lasts=lasts)


@pytest.mark.slow_except("a hung app")
@pytest.mark.parametrize(
    ("tenants", "tried"),
    [
        pytest.param([named("dev", moving.hangs_at_night)], 1, id="a hung app"),
        pytest.param(
            [*CLIENTS, dependency(GOOD_IMAGE - 10 * MINUTE)], 4, id="a dependency, before"
        ),
        pytest.param(
            [*CLIENTS, dependency(GOOD_IMAGE + 10 * MINUTE, HOUR)], 4, id="a dependency, after"
        ),
        pytest.param(
            [Arrival("dev", partial(moving.orphaned, after=6 * HOUR, replicas=2))],
            1,
            id="sick on every node",
        ),
    ],
)
def test_a_tenants_failure_moves_no_healthy_pod(tenants: list[Arrival], tried: int) -> None:
    run = play(packed(*DATABASES, *tenants, image(GOOD_IMAGE, "new"), until=DAY + 22 * HOUR))
    assert unrequested_starts_outside_windows(run) == []
    assert all(time_down(run, each.name) == timedelta(0) for each in DATABASES)
    assert len(run.messages("DeadPodEvicted")) == tried
    assert our_pages(run) == []
    assert breaches(run, run) == []


@pytest.mark.slow
def test_a_node_reopens_if_the_workload_fails_elsewhere_too() -> None:
    status = Status()
    sick = Arrival("dev", partial(moving.orphaned, after=6 * HOUR))
    arrivals = (*DATABASES, sick, image(GOOD_IMAGE, "new"), status.read(GOOD_IMAGE + HOUR))
    run = play(minimal(*arrivals, until=DAY + 22 * HOUR), exact=True)
    assert len(closed_nodes(run, GOOD_IMAGE + 10 * MINUTE)) == 1
    assert closed_nodes(run, GOOD_IMAGE + 20 * MINUTE) == []
    assert len(run.messages("DeadPodEvicted")) == 1
    assert "has not helped Deployment dev/dev" in status.text


@pytest.mark.slow
def test_a_node_reopens_for_a_pod_that_must_run_there() -> None:
    def follower(app: App) -> None:
        term = {
            "labelSelector": {"matchLabels": {"app": DATABASE}},
            "topologyKey": "kubernetes.io/hostname",
            "namespaceSelector": {},
        }
        affinity = {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
        app.deploy(1, app.template("100m", affinity=affinity))

    restart = named("restart", replace_pods, GOOD_IMAGE + HOUR, apps=["follower"])
    apps = (database(), named("dev", moving.hangs_at_night), named("follower", follower, 15 * HOUR))
    run = play(packed(*apps, image(GOOD_IMAGE, "new"), restart, until=GOOD_IMAGE + 3 * HOUR))
    assert evicted_apps(run) == ["dev"]
    assert time_down(run, "follower") < 30 * MINUTE


@pytest.mark.slow
def test_a_slow_pod_that_lands_on_a_drifted_node_is_not_restarted() -> None:
    slow = named("slow", catalogue.slow, replicas=1, cpu=SMALL)
    restart = named("restart", replace_pods, GOOD_IMAGE + HOUR, apps=["slow"])
    arrivals = (*DATABASES[:1], slow, image(GOOD_IMAGE, "new"), restart)
    run = play(minimal(*arrivals, until=GOOD_IMAGE + 2 * HOUR), exact=True)
    assert evicted_apps(run) == []
    assert time_down(run, "slow") < 26 * MINUTE


# --- Healing and moves together. ---

WINDOW = DAY + HOUR


def lose_the_sandbox_image(app: App, key: str, value: str) -> None:
    """The Pods on the present nodes keep running, but no new Pod starts there."""
    for node in app.api.find("Node"):
        app.annotate(node, key, value)


def roomy(app: App) -> None:
    """A Pod that keeps a node to itself, and leaves most of it free."""
    app.deploy(
        1, app.template("100m", {DO_NOT_DISRUPT: "true"}, **_apart_from_the_filler()), "StatefulSet"
    )


def _apart_from_the_filler() -> Object:
    others = {"matchExpressions": [{"key": "app", "operator": "In", "values": ["filler"]}]}
    term = {
        "labelSelector": others,
        "topologyKey": "kubernetes.io/hostname",
        "namespaceSelector": {},
    }
    required = {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
    return {"affinity": {"podAntiAffinity": required}}


@pytest.mark.slow_except("it is rejected")
@pytest.mark.parametrize(
    ("key", "value"),
    [
        pytest.param(REJECTED_IMAGES, image_of(DATABASE), id="it is rejected"),
        pytest.param(READY_AFTER, "never", id="it hangs"),
    ],
)
def test_a_moved_pod_that_lands_on_another_bad_node_is_moved_again(key: str, value: str) -> None:
    filler = named("filler", catalogue.single, 13 * HOUR, cpu="3")
    fault = named("fault", lose_the_sandbox_image, 20 * HOUR, key=key, value=value)
    arrivals = (filler, database()._replace(after=13 * HOUR + 5 * MINUTE), named("roomy", roomy))
    run = play(minimal(*arrivals, fault, image(21 * HOUR, "fixed"), until=WINDOW + 4 * HOUR))
    assert timedelta(minutes=15) < time_down(run, DATABASE) < 30 * MINUTE
    assert evicted_apps(run) == [DATABASE]
    assert not any(move.returned for move in run.moves)
    assert our_pages(run) == []


def clients_of_the_database(app: App, names: Sequence[str]) -> None:
    """The Pods of these apps are Ready only while the database is."""

    def follow(_: Object) -> None:
        is_up = any(map(is_serving, app.other(DATABASE).pods()))
        for pod in (pod for name in names for pod in app.other(name).pods()):
            if is_up:
                app.annotate(pod, READY_AFTER, None)
            else:
                app.hang(pod)

    app.other(DATABASE).watch("Pod", "MODIFIED", follow)


def test_clients_that_die_during_their_databases_move_leave_its_way_back_open() -> None:
    clients = [named(f"client-{n}", catalogue.single, (850 + n) * MINUTE) for n in range(2)]
    coupling = named(
        "coupling", clients_of_the_database, 16 * HOUR, names=[e.name for e in clients]
    )
    keep = Arrival("keep", partial(keep_nodes, apps=[each.name for each in clients]), 16 * HOUR)
    arrivals = (database(cpu="2500m"), *clients, coupling, keep, bad_image(17 * HOUR))
    run = play(minimal(*arrivals, until=WINDOW + 3 * HOUR))
    assert run.moves[0].returned
    assert time_down(run, DATABASE) < 17 * MINUTE
    assert evicted_apps(run) == []
    assert unready_pods(run, WINDOW + HOUR) == []


def keep_nodes(app: App, apps: Sequence[str]) -> None:
    """Start a long Job on the node of each app, so that no rotation chooses that node."""
    for n, name in enumerate(apps):
        task = app.task(2 * DAY, "10m")
        task["spec"]["nodeName"] = node_of(app.other(name).pods()[0])
        app.create("batch/v1", "Job", {"template": task}, name=f"keep-{n}")


@pytest.mark.slow
@pytest.mark.parametrize("lag", [timedelta(seconds=1), 2 * MINUTE])
def test_a_release_that_follows_the_pin_does_not_delay_the_recovery(lag: timedelta) -> None:
    def release(app: App) -> None:
        app.other("six").change("Deployment", template=app.new_version())

    released = FAILS + 30 * MINUTE + lag
    run = play(
        after_the_rollout(SIX, late_fault(FAILS), PIN, Arrival("release", release, released))
    )
    assert time_down(run, "six") < 33 * MINUTE
    assert unready_pods(run, released + 25 * MINUTE) == []


def test_a_release_that_a_bad_node_has_stalled_does_not_keep_its_app_down() -> None:
    def release(app: App) -> None:
        app.other("two").change("Deployment", template=app.new_version())

    two = named("two", lambda it: it.deploy(2, it.template(SMALL)))
    attempt = Arrival("release", release, FAILS + 10 * MINUTE)
    run = play(after_the_rollout(two, late_fault(FAILS), attempt, PIN))
    assert time_down(run, "two") < 33 * MINUTE
    assert unready_pods(run, FAILS + HOUR) == []


def test_a_dead_pod_that_has_nowhere_to_go_is_detached_once() -> None:
    def limit(app: App) -> None:
        app.api.patch("NodePool", POOL, {"spec": {"limits": {"cpu": "1"}}})

    sick = Arrival("dev", partial(moving.orphaned, after=6 * HOUR))
    arrivals = (*DATABASES, sick, Arrival("limit", limit, 20 * HOUR), image(GOOD_IMAGE, "new"))
    run = play(minimal(*arrivals, until=GOOD_IMAGE + 6 * HOUR))
    pods = [life for life in run.lives("Pod") if namespace_of(life[0].obj) == "dev"]
    assert (len(pods), evicted_apps(run)) == (2, [])
    assert closed_nodes(run, GOOD_IMAGE + 10 * MINUTE) == []


@pytest.mark.slow
def test_nodes_that_are_drifted_from_their_launch_cause_no_series_of_evictions() -> None:
    def drift_every_node(app: App) -> None:
        def drift(claim: Object) -> None:
            app.annotate(claim, PROVIDER_DRIFT, "SubnetDrift")

        app.watch("NodeClaim", "ADDED", drift)
        for claim in app.api.find("NodeClaim"):
            drift(claim)

    sick = Arrival("dev", partial(moving.orphaned, after=6 * HOUR))
    arrivals = (*DATABASES[:1], sick, Arrival("loop", drift_every_node, GOOD_IMAGE))
    run = play(minimal(*arrivals, until=GOOD_IMAGE + 8 * HOUR))
    _, *replacements = (life for life in run.lives("Pod") if namespace_of(life[0].obj) == "dev")
    assert 1 <= len(replacements) <= 2


# --- What the twin measures and checks. ---


def test_an_app_that_is_short_but_never_down_lacks_pod_hours() -> None:
    hangs = named("hang", hang_most, 20 * HOUR, name="six")
    run = play(minimal(SIX, hangs, until=22 * HOUR), Setup.ALONE)
    assert time_down(run, "six") == timedelta(0)
    assert missing_pod_hours(run)["six"] == pytest.approx(5 * 2, abs=0.1)


@pytest.mark.slow
def test_the_verdict_notices_the_eviction_of_a_pod_that_is_not_dead(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for module in (rules, dead_pods):
        monkeypatch.setattr(
            module, "is_dead", lambda pod, now, _: not pod.ready and not pod.is_newer(now - MINUTE)
        )
    restart = named("restart", replace_pods, GOOD_IMAGE + HOUR, apps=["slow"])
    arrivals = (DATABASES[0], named("slow", catalogue.slow, replicas=1, cpu=SMALL), restart)
    run = play(
        minimal(*arrivals, image(GOOD_IMAGE, "new"), until=GOOD_IMAGE + 2 * HOUR), exact=True
    )
    assert any(each.startswith("dead: ") for each in breaches(run, run))


# These behaviours are easily lost, so their tests must fail with the bug put in.


@pytest.mark.slow
def test_it_is_noticed_if_healing_touches_the_way_back(monkeypatch: pytest.MonkeyPatch) -> None:
    def all_drifted(_pool: object, claims: list[object]) -> object:
        return [claim for claim in claims if getattr(claim, "drifted", False)]

    monkeypatch.setattr(Examiner, "_awaits_a_rotation", lambda *_: False)
    monkeypatch.setattr(evictions, "claims_to_heal", all_drifted)
    monkeypatch.setattr(review, "claims_to_heal", all_drifted)
    with pytest.raises(AssertionError):
        test_clients_that_die_during_their_databases_move_leave_its_way_back_open()


@pytest.mark.slow
def test_it_is_noticed_if_the_pods_of_a_release_land_on_the_bad_nodes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(closing, "claims_to_close", lambda _: [])
    monkeypatch.setattr(review, "claims_to_close", lambda _: [])
    with pytest.raises(AssertionError):
        test_a_release_that_follows_the_pin_does_not_delay_the_recovery(timedelta(seconds=1))


@pytest.mark.slow
def test_it_is_noticed_if_an_eviction_in_vain_is_repeated(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Examiner, "_is_left_alone", lambda *_: False)
    with pytest.raises(AssertionError):
        test_a_dead_pod_that_has_nowhere_to_go_is_detached_once()
