"""When nodes are rotated and tried again, and what the commands say about it."""

import json
from typing import Any

import pytest

from hooks.rotation.model.decision import Step
from hooks.rotation.model.reasons import Reason
from hooks.rotation.selection.candidates import queue_key
from tests.support.forecast.dumps import (
    DAYS,
    Object,
    at,
    node,
    ours,
    planned,
    policy,
    pool,
    run,
    starts,
)
from tests.support.rotation.early_rotations import observe, situation_of, sync

WEEKDAYS, TWICE = DAYS[:5], ["Wed", "Sat"]
CALENDAR: Object = {"ageThreshold": "calendar"}


def on(days: list[str], hours: str = "02:00-06:00", **spec: Any) -> Object:
    made = policy(hours, **spec)
    made["spec"]["maintenanceWindows"][0]["days"] = days
    return made


def days_off(first: int, end: int) -> list[Object]:
    return [{"start": at(f"{first * 24}h"), "end": at(f"{end * 24}h")}]


def times(plan: Any) -> list[str]:
    return [each["start"][5:16] for each in plan["rotations"]]


def checked(*objects: Object) -> Any:
    return json.loads(run("check --output json", *objects).stdout)


@pytest.mark.parametrize(
    ("age", "expected"),
    [
        ("auto", ["11-04T03:18", "11-07T03:18", "11-18T02:00"]),
        ("calendar", ["11-04T03:18", "11-18T02:00"]),
        ("200h", ["11-04T03:18", "11-07T03:18", "11-18T02:00"]),
    ],
)
def test_an_exclusion_does_not_make_each_successor_due(age: str, expected: list[str]) -> None:
    rules = on(TWICE, exclusions=days_off(7, 15), ageThreshold=age)
    plan = planned(rules, pool(), node("a", "204h"), flags="--for 20d")
    assert (times(plan), plan["missed"]) == (expected, [])


@pytest.mark.parametrize("age", ["auto", "calendar"])
def test_nor_does_it_if_the_windows_never_close(age: str) -> None:
    rules = on(DAYS, "00:00-24:00", exclusions=days_off(2, 30), ageThreshold=age)
    assert len(planned(rules, pool(), node("a", "204h"))["rotations"]) == 1


def test_a_node_waits_in_its_last_window_so_that_its_successor_reaches_the_next() -> None:
    plan = planned(
        on(TWICE, exclusions=days_off(6, 18)), pool(), node("a", "204h"), flags="--for 20d"
    )
    assert (times(plan), plan["missed"]) == (["11-07T02:16", "11-21T02:00"], [])


def test_a_request_and_a_fixed_age_apply_even_in_the_window_of_the_creation() -> None:
    eve, new = on(DAYS, exclusions=days_off(1, 30)), node("a", "338h")
    assert sync("4h", eve, pool(), new).step is Step.IDLE
    assert sync("4h", eve, pool(marks=ours(due_before=at("3h"))), new).step is Step.START
    assert sync("4h", on(DAYS, ageThreshold="1h"), pool(), new).step is Step.START


@pytest.mark.parametrize(
    ("days", "hours", "most"),
    [(WEEKDAYS, 168, 210), (WEEKDAYS, 336, 80), (["Sat", "Sun"], 720, 30), (TWICE, 168, 260)],
)
def test_the_replacements_of_ten_nodes_in_13_weeks(days: list[str], hours: int, most: int) -> None:
    life = f"{hours}h"
    nodes = [node(f"n{n}", f"{hours - n * (hours - 60) // 20}h", life=life) for n in range(10)]
    plan = planned(on(days, **CALENDAR), pool(life=life), *nodes, flags="--for 91d")
    assert plan["missed"] == []
    assert len(plan["rotations"]) <= most * 1.05


def test_too_few_windows_are_fatal_only_under_auto() -> None:
    (fatal,) = checked(on(TWICE), pool(life="168h"))["findings"]
    assert (fatal["code"], "ageThreshold to calendar" in fatal["message"]) == ("ANonPositive", True)
    (warning,) = checked(on(TWICE, **CALENDAR), pool(life="168h"))["findings"]
    assert (warning["severity"], warning["code"]) == ("warning", "TooFewWindows")
    assert "only 1 of the 2" in warning["message"]
    assert "above 169h17m" in warning["message"]
    assert checked(on(TWICE, **CALENDAR), pool(life="170h"))["findings"] == []


def test_a_misspelt_keyword_is_refused_with_a_hint() -> None:
    result = run("check --all", on(TWICE, ageThreshold="calender"), pool())
    assert result.exit_code == 1
    assert "'calender'" in result.stdout
    assert 'must be "auto", "calendar" or' in result.stdout


@pytest.mark.parametrize(
    ("rules", "life", "factor", "changes"),
    [
        (on(TWICE, **CALENDAR), "336h", 2, ["raise expireAfter to 342h"]),
        (on(TWICE, **CALENDAR), "342h", 1.36, []),
        (
            on(TWICE),
            "336h",
            2,
            ["set ageThreshold to calendar and raise expireAfter to 342h"],
        ),
        (on(WEEKDAYS, **CALENDAR), "168h", 1.67, ["raise expireAfter to 174h"]),
        (on(["Sat", "Sun"]), "720h", 1.43, ["set ageThreshold to calendar"]),
        (on(["Sat"], **CALENDAR), "480h", 2.86, ["add Mon to maintenanceWindows[0].days"]),
        (on(DAYS, minRotationChances=3, **CALENDAR), "108h", 2.25, ["set minRotationChances to 2"]),
        (on(DAYS, "00:00-24:00", **CALENDAR), "336h", 1.33, []),
        (on(["Sat"], **CALENDAR), "336h", 2, ["raise expireAfter to 510h"]),
        (on(DAYS), "Never", None, []),
    ],
)
def test_check_states_the_cost_and_what_lowers_it(
    rules: Object, life: str, factor: float | None, changes: list[str]
) -> None:
    (figures,) = checked(rules, pool(life=life))["pools"]
    assert (figures["replacementFactor"], [e["change"] for e in figures["savings"]]) == (
        factor,
        changes,
    )


@pytest.mark.long
@pytest.mark.parametrize(
    ("days", "life"), [(TWICE, "342h"), (WEEKDAYS, "168h"), (DAYS[:4], "336h")]
)
@pytest.mark.parametrize("age", ["auto", "calendar"])
def test_the_stated_life_is_the_planned_one(days: list[str], life: str, age: str) -> None:
    world = (on(days, ageThreshold=age), pool(life=life), node("a", life, life=life))
    count = len(planned(*world, flags="--for 364d")["rotations"])
    assert abs(364 * 86400 / checked(*world)["pools"][0]["nodeLifeSeconds"] - count) <= 2


def test_plan_recommends_the_calendar_where_it_saves_a_tenth() -> None:
    advice, nodes = "set ageThreshold to calendar", [node(f"n{n}", "300h") for n in range(45)]
    assert f"{advice}." in run("plan --all", on(WEEKDAYS), pool(), nodes[0]).stdout
    assert (
        f"{advice} and set rotateAhead to true."
        in run("plan --all", on(WEEKDAYS), pool(), *nodes).stdout
    )
    assert advice not in run("plan --all", on(DAYS), pool(), nodes[0]).stdout


@pytest.mark.parametrize(("size", "life"), [(1, "603h"), (16, "675h")])
def test_an_exclusion_that_is_longer_than_a_life_is_explained(size: int, life: str) -> None:
    rules = on(TWICE, exclusions=days_off(7, 28), rotateAhead=True, **CALENDAR)
    nodes = [node(f"n{n}", "204h") for n in range(size)]
    message = checked(rules, pool(), *nodes)["findings"][-1]["message"]
    assert message.startswith("NodeClaims n0, ")
    assert f"nodes need an expireAfter of {life}. Set that before 2026-11-0" in message
    assert planned(rules, pool(), *nodes, flags="--for 40d")["missed"]
    assert planned(rules, pool(life=life), *nodes, flags="--for 40d")["missed"] == []
    assert "Outlasts" not in run("check --all", rules, pool(life=life), *nodes).stdout


def test_no_life_is_advised_that_auto_mode_does_not_allow() -> None:
    auto_mode = pool(life="500h")
    auto_mode["spec"]["template"]["spec"]["nodeClassRef"]["group"] = "eks.amazonaws.com"
    text = run("check --all", on(["Sat"], exclusions=days_off(7, 28), **CALENDAR), auto_mode).stdout
    assert ("Auto Mode does not allow" in text, "raise expireAfter to" in text) == (True, False)


def test_both_windows_before_an_exclusion_are_used() -> None:
    nodes = [node(f"n{n}", "204h") for n in range(16)]
    rules = on(TWICE, exclusions=days_off(7, 15), **CALENDAR)
    assert planned(rules, pool(), *nodes, flags="--for 25d")["missed"] == []


def test_one_late_rotation_bridges_an_exclusion_that_is_nearly_as_long_as_a_life() -> None:
    rules = on(DAYS, "00:00-24:00", exclusions=[{"start": at("24h"), "end": at("359h30m")}])
    plan = planned(rules, pool(), node("a", "204h"), flags="--for 16d")
    assert (times(plan), plan["missed"]) == (["11-02T23:46", "11-16T23:30"], [])


def test_an_exclusion_that_has_begun_names_only_the_nodes_that_expire_in_it() -> None:
    rules = on(DAYS, exclusions=days_off(-1, 5))
    message = checked(rules, pool(), node("a", "50h"), node("b", "200h"))["findings"][-1]["message"]
    assert message.startswith("NodeClaims a will expire")
    assert message.endswith("Shorten or split the exclusion.")


@pytest.mark.parametrize(
    ("world", "remark"),
    [
        ((policy(exclusions=days_off(0, 1)), pool()), "the window is excluded"),
        (
            (policy(), pool(marks=ours(freeze=at("24h")))),
            "paused during the window",
        ),
    ],
)
def test_plan_does_not_call_a_blocked_window_too_short(
    world: tuple[Object, ...], remark: str
) -> None:
    text = run("plan --all --for 2d", *world, node("a", "40h")).stdout
    assert (remark in text, "too short" in text) == (True, False)


def test_the_page_calls_an_excluded_window_excluded() -> None:
    page = run("plan --for 2d -o html", policy(exclusions=days_off(0, 1)), pool(), node("a", "40h"))
    assert "excluded, 1 waiting" in page.stdout


def failed(name: str, left: str, when: str) -> Object:
    return node(name, left, marks=ours(state="failed", failed_at=at(when), retry_count="3"))


@pytest.mark.parametrize(("left", "attempt"), [("20h", "5h25m"), ("44h", "6h15m")])
def test_the_last_window_cuts_a_backoff_shorter_than_the_others(left: str, attempt: str) -> None:
    world = (policy("05:00-06:30"), pool(), failed("a", left, "5h15m"))
    waiting = sync("5h20m", *world)
    assert waiting.reason is Reason.BACKING_OFF
    assert waiting.detail.endswith(f"The next attempt can start at {at(attempt)}")
    assert sync(attempt, *world).step is Step.START


@pytest.mark.parametrize("hours", ["00:00-06:00", "01:00-06:00"])
def test_status_shows_the_backoff_once_whether_or_not_the_window_is_open(hours: str) -> None:
    text = run("status", policy(hours), pool(), failed("a", "44h", "-10m")).stdout
    assert " ".join(text.split()).count(f"The next attempt can start at {at('1h50m')}") == 1
    assert "NoCandidate" not in text


@pytest.mark.parametrize("left", ["10h", "1h"])
def test_a_node_that_keeps_failing_does_not_use_up_the_last_window_of_the_others(left: str) -> None:
    nodes = (failed("a", left, "-1m"), node("b", "20h"), node("c", "40h"))
    assert (
        starts(planned(policy("00:10-03:00"), pool(), *nodes)) == "b 2 00:10, a 2 00:35, c 2 01:00"
    )


def test_a_node_that_waits_out_its_whole_backoff_keeps_its_place() -> None:
    obs, fleet = observe("0s", policy(), pool(), failed("a", "40h", "-10m"), node("b", "41h"))
    first, second = (queue_key(situation_of(obs, fleet), claim) for claim in obs.claims)
    assert first < second
