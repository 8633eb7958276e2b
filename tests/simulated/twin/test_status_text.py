"""What a user reads in ``status`` while rotations run, fail, and are stopped by hand."""

import json
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import partial
from typing import Any

import pytest

from hooks.names import FREEZE
from hooks.rotation.model.durations import parse_flag_duration
from tests.support.commands.screens import on_one_screen, row_of
from tests.support.scenarios.policies import stamp
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import SMALL, App, annotated
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, Arrival
from tests.support.twin.playing import play
from tests.support.twin.situations import NEVER, app, minimal
from tests.support.twin.weak_images import each_of

pytestmark = pytest.mark.long

SECOND = timedelta(seconds=1)
WINDOW = DAY + HOUR
WORKLOADS = (*each_of(2, catalogue.web), *each_of(2, catalogue.single, cpu=SMALL))
NEW_IMAGE = app(incidents.new_image, 20 * HOUR)


@pytest.fixture(autouse=True)
def small_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")


@dataclass
class Reading:
    at: datetime
    text: str
    fields: Any

    @property
    def next_time(self) -> datetime:
        return self.at + parse_flag_duration(row_of(self.text, POOL)["NEXT"].split()[-1])


@dataclass
class Reader:
    readings: list[Reading] = field(default_factory=list)
    answers: list[str] = field(default_factory=list)

    def reads(self, *times: timedelta) -> Iterator[Arrival]:
        """Yield a reading of the status at each of these times after the window has opened."""
        return (Arrival(f"read-{n}", self._read, WINDOW + at) for n, at in enumerate(times))

    def runs(self, after: timedelta, *arguments: str) -> Arrival:
        return Arrival(
            "run", lambda it: self.answers.append(it.command(*arguments).output), WINDOW + after
        )

    def _read(self, it: App) -> None:
        status = partial(it.command, "status", f"--at={stamp(it.now())}")
        fields, _ = json.JSONDecoder().raw_decode(status("--output=json").output)
        self.readings.append(Reading(it.now(), status().output, fields["pools"][0]))


def crash_on_the_new_image(it: App) -> None:
    incidents.leaking_image(it, NEVER, lasts="5s")


@pytest.mark.parametrize("parallelism", [1, 2])
@pytest.mark.parametrize(
    "fault",
    [app(crash_on_the_new_image, 20 * HOUR), app(incidents.bad_image, 20 * HOUR, repair=NEVER)],
    ids=["crashes", "hangs"],
)
def test_while_a_canarys_pod_fails_the_next_thing_is_the_return(
    fault: Arrival, parallelism: int
) -> None:
    reader = Reader()
    looks = reader.reads(4 * MINUTE, 10 * MINUTE, 25 * MINUTE)
    cluster = minimal(
        *WORKLOADS, fault, *looks, until=WINDOW + 26 * MINUTE, surge={"parallelism": parallelism}
    )
    play(replace(cluster, outage_repair=None))
    *during, after = reader.readings
    returned = datetime.fromisoformat(after.fields["returns"][0]["returnedAt"])
    for reading in during:
        on_one_screen(reading.text)
        assert row_of(reading.text, POOL)["NEXT"].startswith(
            ("return in", "Ready or return within")
        )
        assert abs(reading.next_time - returned) <= MINUTE
    on_one_screen(after.text)


def test_a_healthy_rotation_for_age_sounds_healthy() -> None:
    reader = Reader()
    looks = reader.reads(20 * SECOND, 80 * SECOND, 5 * MINUTE)
    # With one node, no other shows that new nodes work, so the rotation runs alone and reserves its node.
    cluster = minimal(*each_of(2, catalogue.single, cpu=SMALL), *looks, until=WINDOW + 6 * MINUTE)
    play(replace(cluster, features=cluster.features | {"maxAge": "30h"}))
    surging, moving, _ = reader.readings
    assert surging.fields["reason"] == "SurgeUnschedulable"
    assert row_of(surging.text, POOL)["STATE"] == "Adding a node"
    assert row_of(moving.text, POOL)["STATE"] == "Moving Pods"
    for reading in reader.readings:
        said = on_one_screen(reading.text)
        assert [word for word in ("fail", "image", "canary", "No node can") if word in said] == []


@pytest.mark.parametrize("after", [30 * SECOND, 2 * MINUTE], ids=["in the surge", "in the move"])
def test_an_abort_is_no_fault_and_says_when_the_next_node_starts(after: timedelta) -> None:
    reader = Reader()
    looks = reader.reads(after + 6 * MINUTE)
    abort = reader.runs(after, "abort", POOL)
    play(minimal(*WORKLOADS, NEW_IMAGE, abort, *looks, until=WINDOW + 10 * MINUTE))
    (answer,) = reader.answers
    assert {"10m", "`noderotation", "pause"} <= set(on_one_screen(answer).split())
    (reading,) = reader.readings
    assert "aborted" in on_one_screen(reading.text)
    assert reading.fields["present"]["nextStep"]["action"] == "None"
    assert row_of(reading.text, POOL)["NEXT"].startswith("rotation in")
    assert MINUTE < reading.next_time - reading.at <= 10 * MINUTE


def set_pause(it: App, until: timedelta | None) -> None:
    it.api.patch(
        "NodePool", POOL, annotated(FREEZE, None if until is None else stamp(MONDAY + until))
    )


def test_after_a_cancelled_pause_nothing_says_that_rotations_are_paused() -> None:
    reader = Reader()
    # The Pod hangs, so that the stopped move outlasts the pause.
    fault = app(incidents.bad_image, 20 * HOUR, repair=NEVER)
    pause = app(set_pause, WINDOW + 2 * MINUTE, until=WINDOW + 2 * HOUR)
    cancel = Arrival("cancel", partial(set_pause, until=None), WINDOW + 5 * MINUTE)
    looks = reader.reads(4 * MINUTE, 7 * MINUTE)
    play(minimal(*WORKLOADS, fault, pause, cancel, *looks, until=WINDOW + 8 * MINUTE))
    paused, cancelled = reader.readings
    assert "paused until" in on_one_screen(paused.text)
    said = on_one_screen(cancelled.text)
    assert cancelled.fields["rotations"][0]["move"]["stopReason"] == "Frozen"
    assert [word for word in ("pauses", "paused") if word in said] == []


def test_an_abort_promises_no_pause_if_a_pod_goes_back() -> None:
    reader = Reader()
    fault = app(crash_on_the_new_image, 20 * HOUR)
    abort = reader.runs(4 * MINUTE, "abort", POOL)
    looks = reader.reads(7 * MINUTE)
    play(minimal(*WORKLOADS, fault, abort, *looks, until=WINDOW + 8 * MINUTE))
    (answer,) = reader.answers
    (reading,) = reader.readings
    assert reading.fields["returns"]
    assert "at once if" in on_one_screen(answer)


def test_after_an_abort_the_next_step_does_not_assume_that_a_pod_has_failed() -> None:
    reader = Reader()
    slow = app(incidents.bad_image, 20 * HOUR, repair=NEVER)
    abort = reader.runs(3 * MINUTE, "abort", POOL)
    singles = each_of(2, catalogue.single, cpu=SMALL, kind="StatefulSet")
    play(minimal(*singles, slow, abort, *reader.reads(7 * MINUTE), until=WINDOW + 8 * MINUTE))
    (reading,) = reader.readings
    assert reading.fields["returns"]
    said = on_one_screen(reading.text)
    assert "A user aborted the move before the new Pod of" in said
    assert "why its new Pod failed" not in said


def test_a_pause_is_the_state_until_the_surge_is_rolled_back() -> None:
    reader = Reader()
    pause = app(set_pause, WINDOW + 10 * SECOND, until=WINDOW + 2 * HOUR)
    looks = reader.reads(30 * SECOND, 3 * MINUTE, 19 * MINUTE)
    play(minimal(*WORKLOADS, NEW_IMAGE, pause, *looks, until=WINDOW + 20 * MINUTE))
    for reading in reader.readings:
        on_one_screen(reading.text)
        assert row_of(reading.text, POOL)["STATE"] == "Paused"
