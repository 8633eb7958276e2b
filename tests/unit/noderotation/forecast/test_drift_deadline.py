"""What the commands say about ``spec.drift``."""

import json

import pytest

from tests.support.forecast.dumps import (
    NO_DRIFT,
    Object,
    at,
    budget,
    ours,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.rotation.max_age import aged, findings, never_expiring

WITH_DEADLINE = policy(rotateDrifted=True, drift={"deadline": "36h"})
BLOCKER = (
    pool(marks=ours(drift_since=at("-99h")), disruption=NO_DRIFT),
    pod("db", "a"),
    budget("db"),
)


def drifted(both: Object, since: str) -> Object:
    condition = {"type": "Drifted", "status": "True", "lastTransitionTime": at(since)}
    both["items"][0]["status"]["conditions"] = [{"type": "Ready", "status": "True"}, condition]
    return both


@pytest.mark.parametrize("old", [aged("a", 10), never_expiring("a", 10)], ids=["336h", "Never"])
def test_a_new_image_forces_a_blocked_node_in_the_first_window_after_the_deadline(
    old: Object,
) -> None:
    (rotation,) = planned(WITH_DEADLINE, *BLOCKER, old, flags="--new-image")["rotations"]
    assert (rotation["start"], rotation["lastChance"]) == (at("50h"), True)
    without = planned(policy(rotateDrifted=True), *BLOCKER, old, flags="--new-image")
    assert without["rotations"] == []


def test_a_node_that_is_already_drifted_keeps_its_deadline() -> None:
    old = drifted(never_expiring("a", 100), "-30h")
    (rotation,) = planned(WITH_DEADLINE, *BLOCKER, old, flags="--new-image")["rotations"]
    assert rotation["start"] == at("26h")


def test_status_shows_the_last_chance_and_its_cause() -> None:
    objects = (WITH_DEADLINE, *BLOCKER, drifted(never_expiring("a", 100), "-30h"))
    (status,) = json.loads(run("status -o json", *objects).stdout)["pools"]
    assert [each["lastChanceAt"] for each in status["skipped"]] == [at("26h")]
    text = " ".join(run("status", *objects).stdout.split())
    assert "anyway, because its drift.deadline is Mon 2026-11-02 06:00 UTC." in text


def test_the_section_has_no_effect_without_rotate_drifted() -> None:
    assert list(findings(policy(drift={"soak": "20h"}), pool())) == ["SettingIgnored"]
    assert findings(WITH_DEADLINE, pool(disruption=NO_DRIFT)) == {}


def test_check_explains_a_soak_with_rare_windows_and_a_deadline_that_cannot_force() -> None:
    drift = {"soak": "20h", "deadline": "168h"}
    weekly = policy(rotateDrifted=True, drift=drift, safety={"onLastChance": "Expire"})
    weekly["spec"]["maintenanceWindows"][0]["days"] = ["Sat"]
    soak, deadline = json.loads(run("check -o json", weekly, pool(life="720h")).stdout)["notes"]
    assert "delays a new image by up to 7d" in soak
    assert "drift.deadline forces no drain" in deadline


@pytest.mark.parametrize("old", [aged("a", 10), never_expiring("a", 10)], ids=["336h", "Never"])
def test_the_warning_about_a_blocked_node_names_the_deadline(old: Object) -> None:
    command = "plan --for 3d --all --new-image"
    outlook = "until the problem is fixed or the node has been Drifted for drift.deadline"
    assert outlook in run(command, WITH_DEADLINE, *BLOCKER, old).stdout
    assert outlook not in run(command, policy(rotateDrifted=True), *BLOCKER, old).stdout
    assert outlook not in run("plan --for 3d --all", WITH_DEADLINE, *BLOCKER, old).stdout


def test_the_plan_names_the_soak_instead_of_blaming_the_windows() -> None:
    nodes = [drifted(aged(name, 10), "-3h") for name in "abcd"]
    objects = (policy(rotateDrifted=True, drift={"soak": "30h"}), pool(disruption=NO_DRIFT), *nodes)
    text = run("plan --for 4d --all", *objects).stdout
    assert text.count("Drifted nodes wait for the soak") == 2
    assert "too short for all waiting nodes" not in text
    answers = (run(f"plan --for 4d --node {name}", *objects).stdout for name in "ad")
    assert ["spec.drift.soak" in each for each in answers] == [False, True]
