"""Which messages the team gets when a hold or a rotation meets the end of a window."""

from dataclasses import replace
from pathlib import Path

import pytest

from tests.support.notify.alerts import OPENS, cluster_of, night_with_alert
from tests.support.notify.nights import SUMMARY, Night, TwoServers, request_all
from tests.support.twin import catalogue, incidents
from tests.support.twin.clusters import DAY, EVERY_DAY, HOUR, MINUTE, MONDAY, POOL, Period
from tests.support.twin.measures import EXPIRED, measure
from tests.support.twin.situations import NEVER, app, singles

pytestmark = pytest.mark.slow
CLOSES = OPENS + 4 * HOUR


def end_suspension(stage: TwoServers) -> None:
    stage.api.patch("RotationPolicy", POOL, {"spec": {"suspend": False}})


def window(start: str, end: str) -> dict[str, object]:
    return {"timezone": "UTC", "days": list(EVERY_DAY), "start": start, "end": end}


def last_window_ends_in_a_held_surge(folder: Path, nodes: int, **spec: object) -> Night:
    start = CLOSES + DAY - 10 * MINUTE
    cluster = cluster_of(*singles(nodes), until=CLOSES + DAY + HOUR, suspend=True, **spec)
    return night_with_alert(cluster, folder, start + MINUTE / 2, actions={start: end_suspension})


def test_a_window_that_ends_in_a_held_surge_has_a_summary(tmp_path: Path) -> None:
    assert SUMMARY in last_window_ends_in_a_held_surge(tmp_path, 1).titles


def test_a_last_window_that_ends_in_a_held_surge_is_missed_once(tmp_path: Path) -> None:
    _, titles, _ = last_window_ends_in_a_held_surge(tmp_path, 2)
    assert sum("last window" in title for title in titles) == 1


def test_a_last_window_is_missed_even_if_the_held_surge_ends_much_later(tmp_path: Path) -> None:
    _, titles, _ = last_window_ends_in_a_held_surge(tmp_path, 1, surge={"readyTimeout": "45m"})
    assert sum("last window" in title for title in titles) == 1


def test_the_team_hears_of_a_node_that_a_hold_lets_expire_in_an_open_window(tmp_path: Path) -> None:
    start = 3 * DAY + 13 * HOUR
    cluster = cluster_of(*singles(1), until=start + 4 * HOUR, suspend=True)
    cluster = replace(cluster, hours=(1, 16))
    run, titles, _ = night_with_alert(cluster, tmp_path, start, actions={start: end_suspension})
    assert measure(run)[EXPIRED] == 1
    assert f"NodePool {POOL} has lost nodes in their last window" in titles


def test_a_summary_that_waits_for_a_return_still_names_the_hold(tmp_path: Path) -> None:
    start = CLOSES - 10 * MINUTE
    database = app(catalogue.single, kind="StatefulSet")
    image = app(incidents.bad_image, DAY + 20 * HOUR, repair=NEVER)
    cluster = cluster_of(database, image, until=CLOSES + HOUR, suspend=True)
    actions = {start: end_suspension}
    _, titles, bodies = night_with_alert(cluster, tmp_path, start + 3 * MINUTE, actions=actions)
    assert "on hold" in bodies[titles.index(SUMMARY)]


def test_an_idle_window_is_not_credited_with_the_rotations_of_the_next(tmp_path: Path) -> None:
    windows = [window("00:20", "00:50"), window("01:00", "05:00")]
    cluster = cluster_of(*singles(1), until=CLOSES + HOUR, maintenanceWindows=windows)
    actions = {OPENS - 5 * MINUTE: request_all}
    _, titles, _ = night_with_alert(
        replace(cluster, lifetime=9 * DAY), tmp_path, NEVER, actions=actions
    )
    assert titles.count(SUMMARY) == 1


def test_a_summary_does_not_invent_the_opening_of_a_window_that_is_always_open(
    tmp_path: Path,
) -> None:
    cluster = cluster_of(*singles(1), until=CLOSES, maintenanceWindows=[window("00:00", "24:00")])
    excluded = Period(MONDAY + OPENS + 2 * HOUR, MONDAY + OPENS + 3 * HOUR)
    cluster = replace(cluster, lifetime=9 * DAY, exclusion=excluded)
    _, _, bodies = night_with_alert(cluster, tmp_path, NEVER, actions={OPENS: request_all})
    assert not any("lasted from" in body for body in bodies)
