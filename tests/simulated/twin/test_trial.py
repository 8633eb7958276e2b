"""One trial judges every new node: a bad image pages in time, and a good one is rolled out.

There is a window every night from 01:00 to 05:00, and the autoscalers scale up at 06:00.
"""

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial

import pytest

from hooks.rotation.health.node_soak import healthy_since
from hooks.rotation.health.trial import Hearing, first_and_last
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodes import Claim
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.karpenter import names as karpenter
from noderotation.simulator.cluster.karpenter.nodeclaim.conditions import PROVIDER_DRIFT
from noderotation.simulator.cluster.karpenter.nodepool import status as nodepool_status
from noderotation.simulator.cluster.karpenter.nodepool import template
from noderotation.simulator.cluster.objects import annotations_of, name_of, namespace_of
from tests.support.scenarios.stage import Object
from tests.support.twin import catalogue, incidents, moving, moving_incidents, ordinary
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, Arrival
from tests.support.twin.moving_incidents import Symptom
from tests.support.twin.moving_situations import (
    BAD,
    bad_image,
    image,
    late_fault,
    named,
    our_pages,
    shops,
    time_down,
    unready_pods,
)
from tests.support.twin.playing import play
from tests.support.twin.situations import minimal, singles
from tests.support.twin.timeline import DO_NOT_DISRUPT, Timeline, is_serving, node_of

pytestmark = pytest.mark.long

AFTERNOON = 16 * HOUR
TUESDAY, WEDNESDAY, THURSDAY = DAY, 2 * DAY, 3 * DAY
SCALE_UP = TUESDAY + 6 * HOUR
DAWN = SCALE_UP - 30 * MINUTE
PIN = "Pin the image 'first'"


def nodes_with(run: Timeline, name: str, after: timedelta) -> int:
    claims = run.before("NodeClaim", MONDAY + after)
    return sum(each.get("status", {}).get("imageID") == name for each in claims)


def scale(name: str, replicas: int, after: timedelta) -> Arrival:
    def change(app: App) -> None:
        app.other(name).change("Deployment", replicas=replicas)

    return Arrival("scale", change, after)


def deployment(
    name: str, replicas: int, cpu: str = "1200m", after: timedelta = 14 * HOUR
) -> Arrival:
    return named(name, lambda app: app.deploy(replicas, app.template(cpu)), after)


def test_a_second_pod_that_fails_on_the_canary_pages_before_the_morning_under_a_closed_pdb() -> (
    None
):
    arrivals = (*shops(1, pdb=moving.AT_MINIMUM), bad_image(AFTERNOON))
    run = play(minimal(*arrivals, until=DAWN))
    (page,) = our_pages(run)
    assert PIN in page.text
    assert unready_pods(run, DAWN) == []


def test_an_only_pod_whose_replacement_fails_on_the_canary_pages_and_names_both_causes() -> None:
    run = play(minimal(*singles(1), bad_image(AFTERNOON), until=DAWN))
    (page,) = our_pages(run)
    assert PIN in page.text
    assert "strategy Recreate" in page.text
    assert time_down(run, "2500m-0") == timedelta(0)


def test_an_app_with_a_lock_causes_no_page_if_it_has_a_neighbour() -> None:
    apps = (named("a-lock", ordinary.locking), named("web", catalogue.single, cpu=SMALL))
    run = play(minimal(*apps, image(AFTERNOON, "good"), until=DAWN))
    assert run.moves[0].returned
    assert our_pages(run) == []


def test_a_scale_up_onto_one_large_node_pages_within_half_an_hour() -> None:
    arrivals = (*shops(1, day=10), bad_image(DAWN))
    run = play(replace(minimal(*arrivals, until=SCALE_UP + HOUR), sizes=(2, 4, 8, 16)))
    assert nodes_with(run, BAD, SCALE_UP + 10 * MINUTE) == 1
    (page,) = our_pages(run)
    assert page.at - MONDAY <= SCALE_UP + 30 * MINUTE
    assert PIN in page.text


def test_a_victim_that_comes_on_the_second_day_pages_at_its_first_failure() -> None:
    campaign = WEDNESDAY + 10 * HOUR
    arrivals = (
        *singles(2),
        named(
            "victim",
            lambda app: app.deploy(1, app.template(annotations={DO_NOT_DISRUPT: "true"})),
            17 * HOUR,
        ),
        bad_image(18 * HOUR, Symptom.REJECTS, ["victim"]),
        scale("victim", 4, campaign),
    )
    run = play(minimal(*arrivals, until=campaign + HOUR))
    (page,) = our_pages(run)
    assert campaign < page.at - MONDAY <= campaign + 30 * MINUTE


@pytest.mark.slow
def test_an_empty_successor_does_not_soak() -> None:
    def keep_the_successor_empty(app: App) -> None:
        """The first moved Pod finds room on an old node, which the scheduler prefers."""
        term = {"matchExpressions": [{"key": "example.com/old", "operator": "Exists"}]}
        preferred = [{"weight": 100, "preference": term}]
        affinity = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preferred}}
        app.deploy(1, app.template(SMALL, affinity=affinity))

    def free_the_first_node(app: App) -> None:
        app.api.delete("Deployment", "filler", "filler")
        for node in app.api.find("Node"):
            app.api.patch(
                "Node", name_of(node), {"metadata": {"labels": {"example.com/old": "true"}}}
            )

    arrivals = (
        deployment("filler", 1, "3500m", 13 * HOUR),
        named("small", keep_the_successor_empty),
        *singles(3),
        Arrival("free", free_the_first_node, 17 * HOUR),
        image(18 * HOUR, "weak"),
    )
    cluster = replace(
        minimal(*arrivals, until=WEDNESDAY + 6 * HOUR),
        consolidation="WhenEmpty",
        consolidate_after="Never",
    )
    run = play(cluster)
    (successor,) = (
        c for c in run.before("NodeClaim", MONDAY + DAWN) if c["status"]["imageID"] == "weak"
    )
    pods = run.before("Pod", MONDAY + TUESDAY + 12 * HOUR)
    assert not any(node_of(pod) == successor["status"]["nodeName"] for pod in pods)
    assert nodes_with(run, "first", WEDNESDAY + 6 * HOUR) >= 2


def test_a_job_that_the_runtime_rejects_is_a_witness_and_is_healed_after_the_pin() -> None:
    pinned = TUESDAY + 10 * HOUR
    job = named("report", moving_incidents.hourly_job)
    incident = (bad_image(AFTERNOON, Symptom.REJECTS, ["report"]), image(pinned))
    run = play(minimal(*singles(1), job, *incident, until=pinned + HOUR))
    assert any("Job report/" in each for each in run.messages("MovedPodsFailing"))
    pods = run.before("Pod", MONDAY + pinned + 30 * MINUTE, "report")
    assert "Pending" not in {pod["status"]["phase"] for pod in pods}


@pytest.mark.slow
def test_a_halt_over_one_refused_peak_ends_and_the_image_is_rolled_out() -> None:
    def refuse_added_pods(app: App) -> None:
        app.after(2 * HOUR, app.other("web").watch("Pod", "ADDED", app.hang))

    peak = TUESDAY + 9 * HOUR
    arrivals = (
        deployment("web", 2, "1800m"),
        image(peak - HOUR, "good"),
        Arrival("database", refuse_added_pods, peak - MINUTE),
        scale("web", 8, peak),
        scale("web", 2, peak + HOUR),
    )
    run = play(minimal(*arrivals, until=7 * DAY))
    (page,) = our_pages(run)
    assert page.resolved is not None
    assert nodes_with(run, "first", 7 * DAY) == 0


@pytest.mark.slow_except("consolidated")
@pytest.mark.parametrize("sizes", [(4,), (2, 4, 8, 16)], ids=["recover first", "consolidated"])
def test_an_app_whose_old_pods_fail_too_causes_no_page(sizes: tuple[int, ...]) -> None:
    def lose_the_database(app: App) -> None:
        web = app.other("web")
        old = web.pods()
        end_watch = web.watch("Pod", "ADDED", app.hang)
        for pod in old:
            app.hang(pod)
            app.after(30 * MINUTE, partial(app.annotate, pod, READY_AFTER, None))

        def recover() -> None:
            end_watch()
            for pod in web.pods():
                app.annotate(pod, READY_AFTER, None)

        app.after(36 * MINUTE, recover)

    outage = AFTERNOON
    arrivals = (
        deployment("web", 2, "1800m"),
        image(outage - HOUR, "good"),
        Arrival("outage", lose_the_database, outage),
        scale("web", 8, outage + 2 * MINUTE),
    )
    # A large new node has room for the old Pods, so Karpenter removes them while they are unready.
    run = play(replace(minimal(*arrivals, until=outage + HOUR), sizes=sizes), exact=True)
    assert our_pages(run) == []


def test_nodes_that_fail_to_join_after_a_good_day_make_the_page_name_the_subnets() -> None:
    def fill_the_subnet(app: App) -> None:
        app.api.patch("KWOKNodeClass", POOL, {"spec": {"nodeRegistrationDelay": "24h"}})

    subnet = Arrival("subnet", fill_the_subnet, WEDNESDAY + 30 * MINUTE)
    run = play(minimal(*shops(2), image(DAWN, "good"), subnet, until=WEDNESDAY + 4 * HOUR))
    (page,) = our_pages(run)
    assert "subnets" in page.text
    assert "capacity" in page.text


@pytest.mark.slow
def test_a_drift_loop_costs_three_nodes_at_most_and_a_later_image_is_rolled_out() -> None:
    def drift_every_node(app: App) -> None:
        def mark(claim: Object, reason: str | None = "SubnetDrift") -> None:
            app.annotate(claim, PROVIDER_DRIFT, reason)

        app.after(2 * DAY, app.watch("NodeClaim", "ADDED", mark))
        for claim in app.api.find("NodeClaim"):
            mark(claim)

    arrivals = (*singles(6), Arrival("loop", drift_every_node, AFTERNOON), image(4 * DAY, "later"))
    run = play(minimal(*arrivals, until=11 * DAY, drift={"soak": "0s"}))
    assert 0 < sum(each.rotated and each.at < MONDAY + THURSDAY for each in run.drains) <= 3
    assert nodes_with(run, "later", 11 * DAY) == 6


@pytest.mark.slow
def test_a_bad_image_is_not_tried_again_because_karpenter_has_rewritten_its_hashes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def upgrade_karpenter(app: App) -> None:
        hash_of = template.hash_of
        monkeypatch.setattr(karpenter, "HASH_IS_V3", "v4")
        for module in (template, nodepool_status):
            monkeypatch.setattr(module, "hash_of", lambda pool: f"4{hash_of(pool)}")
        for each in (*app.api.find("NodeClaim"), *app.api.find("NodePool")):
            rewritten = {
                karpenter.HASH: f"4{annotations_of(each)[karpenter.HASH]}",
                karpenter.HASH_VERSION: "v4",
            }
            app.api.patch(each["kind"], name_of(each), {"metadata": {"annotations": rewritten}})

    incident = (
        bad_image(AFTERNOON, Symptom.REJECTS, ["web"]),
        Arrival("upgrade", upgrade_karpenter, WEDNESDAY + 10 * HOUR),
    )
    run = play(minimal(deployment("web", 2), *incident, until=THURSDAY + 6 * HOUR))
    assert len(run.moves) == 2
    assert our_pages(run)[-1].resolved is None


# --- These behaviours are easily lost, so each test must fail with a bug put in. ---


@pytest.mark.slow
def test_a_halt_over_a_failure_under_load_outlasts_the_scale_down() -> None:
    noon = TUESDAY + 12 * HOUR
    arrivals = (*shops(1, day=8), image(DAWN, BAD), late_fault(noon))
    run = play(minimal(*arrivals, until=WEDNESDAY + 5 * HOUR + 30 * MINUTE))
    assert run.is_halted(MONDAY + noon + HOUR)
    assert run.is_halted(run.cluster.end)
    assert run.moves == []


def test_the_only_node_of_a_nodepool_is_on_trial_after_the_last_drifted_node_has_gone() -> None:
    noon = TUESDAY + 12 * HOUR
    apps = (deployment("web", 2, SMALL), deployment("api", 1, SMALL))
    run = play(minimal(*apps, image(AFTERNOON, BAD), late_fault(noon), until=noon + HOUR))
    assert nodes_with(run, "first", noon) == 0
    assert any(PIN in page.text for page in our_pages(run))


@pytest.mark.slow
def test_a_victim_on_the_middle_nodes_of_many_pages() -> None:
    peak = TUESDAY + 9 * HOUR
    arrivals = (
        deployment("crowd", 1, "2500m"),
        deployment("victim", 1, "2500m", 15 * HOUR),
        bad_image(peak - HOUR, Symptom.REJECTS, ["victim"]),
        scale("crowd", 14, peak),
        scale("victim", 3, peak + 3 * MINUTE),
        scale("crowd", 28, peak + timedelta(minutes=3, seconds=15)),
    )
    run = play(minimal(*arrivals, until=peak + 40 * MINUTE))
    assert len(our_pages(run)) == 1


@pytest.mark.slow
def test_two_releases_a_day_do_not_stall_the_soak() -> None:
    def released_in_place(app: App) -> None:
        app.deploy(1, app.template("2500m"), "StatefulSet")
        for hour in (10, 17):
            app.daily(hour * HOUR, lambda: app.change("StatefulSet", template=app.new_version()))

    apps = [named(f"app-{n}", released_in_place, (840 + 5 * n) * MINUTE) for n in range(6)]
    run = play(minimal(*apps, image(18 * HOUR, "good"), until=THURSDAY + 6 * HOUR))
    assert nodes_with(run, "first", THURSDAY + 6 * HOUR) == 0


def test_one_pod_that_hangs_by_chance_is_only_a_warning() -> None:
    def hang_one(app: App) -> None:
        new = incidents.machines_with_image(app, "good")
        nodes = {name_of(e) for e in app.api.find("Node") if e["spec"]["providerID"] in new}
        pods = (pod for pod in app.api.find("Pod") if node_of(pod) in nodes and is_serving(pod))
        app.hang(next(pod for pod in pods if namespace_of(pod).startswith("2500m")))

    noon = TUESDAY + 12 * HOUR
    run = play(
        minimal(
            *singles(3),
            image(AFTERNOON, "good"),
            Arrival("hang", hang_one, noon),
            until=noon + 2 * HOUR,
        )
    )
    assert run.messages("MovedPodsFailing")
    assert our_pages(run) == []


def _by_the_age_of_the_pods(hearing: Hearing, claim: Claim, _loaded: datetime) -> datetime:
    return healthy_since(hearing, claim, NEVER)


BUGS: dict[str, tuple[str, object, Callable[[], None]]] = {
    "a failure under load is tested at night": (
        "trust.trial.has_worked",
        lambda _: False,
        test_a_halt_over_a_failure_under_load_outlasts_the_scale_down,
    ),
    "the trial ends with the last Drifted node": (
        "trust.trial._SHORTEST_TRIAL",
        timedelta(0),
        test_the_only_node_of_a_nodepool_is_on_trial_after_the_last_drifted_node_has_gone,
    ),
    "only the first and the last nodes are read": (
        "trust.trial.share_of",
        lambda items, *_: first_and_last(items),
        test_a_victim_on_the_middle_nodes_of_many_pages,
    ),
    "the soak counts the age of the present Pods": (
        "checks.may_start.drift_soak.healthy_since",
        _by_the_age_of_the_pods,
        test_two_releases_a_day_do_not_stall_the_soak,
    ),
    "one witness is enough": (
        "model.blame._are_enough",
        lambda _: True,
        test_one_pod_that_hangs_by_chance_is_only_a_warning,
    ),
    "no neighbour is tried": (
        "move_context.with_second_scout",
        lambda _, outcomes: outcomes,
        test_an_app_with_a_lock_causes_no_page_if_it_has_a_neighbour,
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("bug", BUGS)
def test_a_bug_is_noticed(bug: str, monkeypatch: pytest.MonkeyPatch) -> None:
    name, faulty, test = BUGS[bug]
    monkeypatch.setattr(f"hooks.rotation.{name}", faulty)
    with pytest.raises(AssertionError):
        test()
