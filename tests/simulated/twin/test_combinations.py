"""Situations in which one fault could hide another, with the calendar and policy of ``test_situations``."""

from dataclasses import replace
from functools import partial

import pytest

from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import is_terminating
from tests.support.scenarios.stage import Object
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import SMALL, App, image_of
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster, Setup
from tests.support.twin.measures import EXPIRED, FORCED, OUTAGE
from tests.support.twin.playing import play
from tests.support.twin.situations import NEVER, app, counts, singles, surged, surging
from tests.support.twin.timeline import is_service, node_of
from tests.support.twin.verdict import nodes_lost_to_bad_nodes

pytestmark = pytest.mark.slow
PDB = "PodDisruptionBudget"


def no_worse(cluster: Cluster, name: str) -> None:
    (ours,), (alone,) = (
        counts(play(surging(cluster), each), name) for each in (Setup.NODEROTATION, Setup.ALONE)
    )
    assert ours <= alone


def lost_tag(it: App) -> None:
    """New nodes cannot pull the image until Sunday, a day before the expiry."""
    it.deploy(2)
    it.budget(maxUnavailable=0)

    def delete() -> None:
        end = it.watch(
            "Node", "ADDED", lambda node: it.annotate(node, MISSING_IMAGES, image_of(it.name))
        )
        it.after(12 * DAY, end)

    def push() -> None:
        for node in it.api.find("Node"):
            it.annotate(node, MISSING_IMAGES, None)

    it.after(DAY, delete)
    it.after(13 * DAY, push)


@pytest.mark.parametrize("pdb", [False, True])
def test_a_quorum_whose_operator_is_down_loses_only_one_member(pdb: bool) -> None:
    def database(it: App) -> None:
        members: list[str] = []

        def reconcile(*new: str) -> None:
            members.extend(new)
            for name in () if 8 * DAY < it.now() - MONDAY < 13 * DAY else members:
                if not it.api.find_one("Pod", name, it.name):
                    pod = it.template()
                    it.create("v1", "Pod", pod["spec"], name=name, **pod["metadata"], **it.owner)

        it.declare(needs=2)
        if pdb:
            it.budget(minAvailable=2)
        for n in range(3):
            it.after(n * 3 * HOUR, partial(reconcile, f"member-{n}"))
        it.watch("Pod", "DELETED", lambda _: reconcile())
        it.daily(12 * HOUR, reconcile)

    no_worse(Cluster([app(database)]), OUTAGE)


@pytest.mark.parametrize(
    "settings",
    [
        ({"grace": DAY}),
        ({"hours": (1, 2)}),
        ({"grace": DAY, "graceful_drain": True, "features": {"minRotationChances": 1}}),
    ],
    ids=["grace-24h", "short-window", "graceful"],
)
def test_a_bad_image_costs_one_node_although_the_drains_wait(settings: Object) -> None:
    pinned = [Arrival(f"pinned-{n}", catalogue.pinned) for n in range(4)]
    cluster = Cluster([*pinned, app(incidents.bad_image, 3 * DAY, repair=NEVER)], 14 * DAY)
    assert len(nodes_lost_to_bad_nodes(play(surging(replace(cluster, **settings))))) == 1


def test_lasting_blockers_on_every_node_are_rotated_onto_a_good_new_image() -> None:
    pinned = [Arrival(f"pinned-{n}", catalogue.pinned) for n in range(4)]
    run = surged(Cluster([*pinned, app(incidents.new_image, 3 * DAY)]))
    assert counts(run, EXPIRED, FORCED) == (0, 4)


def test_a_pdb_that_never_opens_does_not_hide_a_broken_workload() -> None:
    no_worse(Cluster([app(lost_tag)]), OUTAGE)


def test_a_pdb_that_never_opens_does_not_hide_a_degraded_quorum() -> None:
    def quorum(it: App) -> None:
        def set_readiness(value: str | None) -> None:
            it.annotate(it.api.get("Pod", "quorum-0", it.name), READY_AFTER, value)

        def fail() -> None:
            it.after(2 * DAY, it.watch("Pod", "ADDED", lambda _: set_readiness("never")))
            it.after(2 * DAY, lambda: set_readiness(None))
            it.api.delete("Pod", "quorum-0", it.name)

        it.deploy(1, kind="StatefulSet")
        it.declare(needs=2)
        it.budget(maxUnavailable=0)
        for n in (1, 2):
            it.after(n * 3 * HOUR, partial(it.change, "StatefulSet", replicas=n + 1))
        it.after(11 * DAY, fail)

    no_worse(Cluster([app(quorum)]), OUTAGE)


def test_a_deleted_tag_is_no_evidence_against_a_good_new_image() -> None:
    tag, image = app(catalogue.deleted_tag, repair=NEVER), app(incidents.new_image, 3 * DAY)
    assert counts(surged(Cluster([tag, *singles(3), image])), EXPIRED) == (0,)


def weekdays(it: App) -> None:
    """A CronJob scales the workload up on working days."""
    it.deploy(3, it.template(SMALL))
    it.budget(minAvailable=1)
    it.daily(7 * HOUR, lambda: it.change("Deployment", replicas=3 if it.now().weekday() < 5 else 1))
    it.daily(20 * HOUR, lambda: it.change("Deployment", replicas=1))


def backup(it: App) -> None:
    """A PDB exists only during the nightly backup."""

    def begin() -> None:
        it.budget(maxUnavailable=0)
        it.after(5 * HOUR, lambda: it.api.delete(PDB, it.name, it.name))

    it.deploy(2, kind="StatefulSet")
    it.daily(30 * MINUTE, begin)


@pytest.mark.parametrize("work", [app(weekdays), app(backup)], ids=lambda w: w.name)
def test_a_pdb_that_is_closed_for_a_night_or_a_weekend_is_not_forced(work: Arrival) -> None:
    no_worse(Cluster([work], days=("Wed", "Sun")), FORCED)


def test_a_pdb_for_one_member_is_not_forced_before_the_last_window() -> None:
    def primary(it: App) -> None:
        it.deploy(2, kind="StatefulSet")
        selector = {"matchLabels": {"statefulset.kubernetes.io/pod-name": "primary-0"}}
        it.create("policy/v1", PDB, {"selector": selector, "minAvailable": 1})

    no_worse(Cluster([app(primary)], 12 * DAY), FORCED)


def test_a_stuck_pod_that_a_user_moves_to_an_old_node_leaves_the_verdict_to_the_next_canary() -> (
    None
):
    def rescued(it: App) -> None:
        """Just before the verdict, a user cordons the new node and makes the Pod fit on an old one."""
        catalogue.single(it)

        def rescue() -> None:
            (pod,) = it.pods()
            it.api.patch("Node", node_of(pod), {"spec": {"unschedulable": True}})
            it.change("Deployment", template=it.template(SMALL))

        it.when(lambda pod: is_service(pod) and is_terminating(pod), 14 * MINUTE, rescue)

    bad_image = app(incidents.bad_image, DAY, repair=NEVER)
    run = play(surging(Cluster([app(rescued), *singles(3), bad_image], duration=10 * DAY)))
    assert len(nodes_lost_to_bad_nodes(run)) == 2
    assert "failed on new nodes" in run.messages("RotationHalted")[0]
