"""Situations in which a rule of noderotation could make a bad day worse.

There is a window every night from 01:00 to 05:00, and the policy has no other setting.
"""

from datetime import timedelta
from functools import partial

import pytest

from noderotation.simulator.cluster.objects import name_of
from tests.support.twin import catalogue, incidents, ordinary
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival
from tests.support.twin.measures import outages
from tests.support.twin.playing import play
from tests.support.twin.situations import NEVER, app, minimal, singles
from tests.support.twin.timeline import Timeline

pytestmark = pytest.mark.slow

REQUESTED = DAY + 10 * HOUR + 5 * MINUTE


def rotate_now(it: App) -> None:
    ran = it.command("rotate", it.pool, "--drifted", "--now", "--yes")
    assert ran.status in {0, 1, 3}, ran.output


def launches_after(run: Timeline, span: timedelta) -> int:
    return sum(life[0].at >= MONDAY + span for life in run.lives("NodeClaim"))


@pytest.mark.parametrize("strategy", ["MoveFirst", "Surge"])
@pytest.mark.parametrize("others", [0, 2], ids=["one app", "three apps"])
def test_a_request_that_meets_a_bad_image_launches_few_nodes(strategy: str, others: int) -> None:
    cluster = minimal(
        *singles(others),
        app(catalogue.web),
        app(incidents.bad_image, DAY + 10 * HOUR, repair=NEVER),
        app(rotate_now, REQUESTED),
        until=REQUESTED + 70 * MINUTE,
        strategy=strategy,
    )
    run = play(cluster)
    # One attempt, the retry that makes the evidence certain, and one look for a newer image.
    assert 1 <= launches_after(run, REQUESTED) <= 3


def ordered_members(it: App, *, pdb: bool) -> None:
    """Three members that start in order and need two. The first breaks during the soak, on any node."""
    template = it.template()
    spec = {"serviceName": it.name, "replicas": 3, "template": template}
    it.create("apps/v1", "StatefulSet", spec | {"selector": {"matchLabels": {"app": it.name}}})
    it.declare(needs=2)
    if pdb:
        it.budget(maxUnavailable=1)

    def break_first(pod: dict[str, object]) -> None:
        if name_of(pod) == f"{it.name}-0":
            it.hang(pod)

    def fail() -> None:
        it.watch("Pod", "ADDED", break_first)
        for pod in it.pods():
            break_first(pod)

    it.after(20 * HOUR, fail)


@pytest.mark.parametrize(
    ("pdb", "on_last_chance"), [(True, "Auto"), (False, "Auto"), (True, "Rotate")]
)
def test_the_drift_deadline_forces_no_member_that_would_not_be_recreated(
    pdb: bool, on_last_chance: str
) -> None:
    cluster = minimal(
        app(catalogue.web, 13 * HOUR),
        app(ordered_members, pdb=pdb),
        app(incidents.new_image, 20 * HOUR),
        until=10 * DAY + 6 * HOUR,
        safety={"onLastChance": on_last_chance},
    )
    run = play(cluster)
    assert [name for name, _ in outages(run)] == []
    warnings = [*run.messages("WorkloadDegraded"), *run.messages("DisruptionNotAllowed")]
    assert "ordered-members-0 is" in warnings[-1]
    assert "will not force the drain" in warnings[-1]


@pytest.mark.parametrize("others", [1, 3], ids=["one node", "three nodes"])
@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_a_request_is_the_last_chance_of_a_deployment_with_a_lock(others: int, kind: str) -> None:
    situation = partial(catalogue.single, kind=kind)
    cluster = minimal(
        *(Arrival(f"single-{n}", situation, 14 * HOUR + 10 * n * MINUTE) for n in range(others)),
        app(ordinary.locking, 14 * HOUR + 5 * MINUTE),
        app(incidents.new_image, DAY + 10 * HOUR),
        app(rotate_now, REQUESTED),
        until=REQUESTED + 3 * HOUR,
    )
    run = play(cluster)
    images = {claim["status"]["imageID"] for claim in run.before("NodeClaim", cluster.end)}
    # Only an outage of the StatefulSet could show that the image works, and that the lock is to blame.
    has_evidence = others > 1 or kind == "Deployment"
    assert images == {"new-image" if has_evidence else "first"}
    assert len(run.messages("PodStopsFirst")) == has_evidence
