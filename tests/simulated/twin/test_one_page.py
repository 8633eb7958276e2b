"""One bad image causes one page, which resolves with the pin unless a workload still needs a person."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks.names import FREEZE
from tests.support.scenarios.policies import stamp
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import App, annotated
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster
from tests.support.twin.measures import outages
from tests.support.twin.moving_situations import evicted_apps
from tests.support.twin.pager import HALTED, RETURNED, WORKLOAD_DOWN
from tests.support.twin.playing import play
from tests.support.twin.situations import NEVER, NO_DETACH, NO_SOAK, app, minimal
from tests.support.twin.timeline import OWN_ALARM, Page, Timeline
from tests.support.twin.weak_images import (
    MIXED,
    NO_REPAIRS,
    SINGLES,
    WEAK_IMAGE,
    WEBS,
    dead_pods,
    each_of,
    fail_under_load,
    set_image,
    starts,
)

pytestmark = pytest.mark.long

BAD_IMAGE = app(incidents.bad_image, 20 * HOUR, repair=NEVER)
SOON = 10 * MINUTE


def pages_of(run: Timeline) -> list[Page]:
    return [page for page in run.pages if page.alert != OWN_ALARM]


def resolved_at(page: Page) -> timedelta:
    assert page.resolved is not None
    return page.resolved - MONDAY


def unattended(cluster: Cluster) -> Timeline:
    """Return the run in which the administrator does nothing but what the test has planned."""
    return play(replace(cluster, outage_repair=None))


def test_returns_on_several_nodes_and_nights_page_once() -> None:
    pinned = 3 * DAY + 9 * HOUR
    cluster = minimal(*WEBS, BAD_IMAGE, app(set_image, pinned), until=pinned + HOUR)
    run = unattended(cluster)
    assert len(run.messages("MoveReturned")) > 1
    (page,) = pages_of(run)
    assert page.alert == RETURNED
    assert sum(page.names_any_of([each.name]) for each in WEBS) > 1
    assert pinned <= resolved_at(page) <= pinned + SOON


SHARING = MIXED[3:6]
"""Three small workloads on one node."""
MORNING = DAY + 9 * HOUR


UNDER_PDBS = each_of(3, catalogue.web)


def first_night(
    *workloads: Arrival,
    load: timedelta = DAY + 2 * HOUR + 5 * MINUTE,
    image: str = "first",
    lasts: timedelta = 3 * HOUR,
    **features: object,
) -> Cluster:
    """Return a cluster whose new image fails in its first night. The user sets ``image`` in the morning."""
    incident = (WEAK_IMAGE, app(fail_under_load, load), app(set_image, MORNING, image=image))
    return minimal(*workloads, *incident, until=MORNING + lasts, **features)


@pytest.mark.slow_except("in the soak", "Surge", "under PDBs, with detachPods")
@pytest.mark.parametrize(
    ("cluster", "evictions"),
    [
        pytest.param(first_night(*SHARING, load=MORNING - HOUR), 3, id="in the soak"),
        pytest.param(first_night(*SHARING, load=DAY, strategy="Surge"), 3, id="Surge"),
        pytest.param(
            first_night(*SHARING, load=DAY, image="newer", strategy="Surge"),
            3,
            id="a newer image",
        ),
        pytest.param(first_night(*SINGLES, drift=NO_SOAK), 3, id="many nodes"),
        pytest.param(first_night(*UNDER_PDBS, drift=NO_SOAK, safety=NO_DETACH), 1, id="under PDBs"),
        pytest.param(first_night(*UNDER_PDBS, drift=NO_SOAK), 1, id="under PDBs, with detachPods"),
    ],
)
def test_a_halt_pages_once_and_until_the_pin(cluster: Cluster, evictions: int) -> None:
    run = play(cluster)
    (page,) = pages_of(run)
    assert page.alert == HALTED
    victims = {name for name, (start, end) in outages(run) if start < MONDAY + MORNING <= end}
    assert sum(page.names_any_of([each]) for each in victims) >= min(len(victims), 3) > 0
    assert MORNING <= resolved_at(page) <= MORNING + SOON
    assert len(evicted_apps(run)) >= evictions
    assert starts(run, MORNING) == []
    assert dead_pods(run) == []


@pytest.mark.parametrize("soaks", [True, False], ids=["soak", "no soak"])
def test_one_page_has_the_command_while_workloads_wait_for_a_window(*, soaks: bool) -> None:
    victims = {each.name for each in SHARING[:2]}
    load = app(fail_under_load, MORNING - HOUR, apps=victims)
    arrivals = (*SHARING, WEAK_IMAGE, load, app(set_image, MORNING))
    drift = NO_REPAIRS if soaks else NO_REPAIRS | NO_SOAK
    run = play(minimal(*arrivals, until=2 * DAY + 2 * HOUR, drift=drift))
    (page,) = pages_of(run)
    assert page.alert == HALTED
    assert page.at - MONDAY <= MORNING + 2 * SOON
    assert all(page.names_any_of([each]) for each in victims)
    assert "`kubectl delete pod -n " in page.text
    assert 2 * DAY + HOUR <= resolved_at(page) <= 2 * DAY + HOUR + SOON
    assert dead_pods(run) == []


def pause(it: App) -> None:
    it.api.patch("NodePool", it.pool, annotated(FREEZE, stamp(it.now() + 2 * HOUR)))


def test_the_page_stays_while_a_pause_blocks_the_repair() -> None:
    paused = MORNING - SOON
    (page,) = pages_of(play(first_night(*SHARING, app(pause, paused), load=MORNING - HOUR)))
    assert "--cancel`" in page.text
    assert paused + 2 * HOUR <= resolved_at(page) <= paused + 2 * HOUR + 2 * SOON


def forbid_new_nodes(it: App) -> None:
    it.api.patch("NodePool", it.pool, {"spec": {"limits": {"cpu": "1"}}})


def test_the_page_stays_while_the_repair_gets_no_node() -> None:
    run = play(first_night(*SHARING, app(forbid_new_nodes, MORNING - SOON), load=MORNING - HOUR))
    assert dead_pods(run)
    (page,) = pages_of(run)
    assert page.resolved is None


def test_a_second_bad_image_pages_again() -> None:
    again = MORNING + 6 * HOUR
    second = app(incidents.bad_image, again, repair=NEVER)
    run = unattended(first_night(*SHARING, second, load=DAY, lasts=DAY, strategy="Surge"))
    first, later = pages_of(run)
    assert resolved_at(first) < again < later.at - MONDAY
    assert later.resolved is None


def test_a_tenants_open_page_does_not_hide_a_bad_image() -> None:
    tenant = app(catalogue.deleted_tag, repair=NEVER)
    images = (app(incidents.new_image, 20 * HOUR), app(set_image, 3 * DAY + 9 * HOUR, image="weak"))
    load = app(fail_under_load, 4 * DAY + HOUR)
    cluster = minimal(*SHARING, tenant, *images, load, until=5 * DAY, strategy="Surge")
    pages = pages_of(unattended(cluster))
    assert [(page.alert, page.resolved) for page in pages] == [
        (WORKLOAD_DOWN, None),
        (HALTED, None),
    ]
