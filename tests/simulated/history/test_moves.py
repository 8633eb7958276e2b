"""What the history records about the MoveFirst strategy, with two replicas that get random requests."""

import json
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from hooks import names
from hooks.history.ledger import Ledger
from hooks.history.model import Outcome
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.moves import Return, Returns
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.reasons import Reason
from noderotation.commands.main import group
from noderotation.simulator.cluster.controllers.kubelets import REJECTED_IMAGES
from tests.support.history.sightings import CLAIM, POOL, at, seen
from tests.support.history.stage import FORBIDDEN, HistoryStage, outcomes
from tests.support.objects.lanes import with_lane
from tests.support.scenarios.apps import begin_apps
from tests.support.scenarios.driver import RotationDriver
from tests.support.scenarios.faults import PROBED_POD, annotate_new_nodes, set_image
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.policies import SAFETY
from tests.support.scenarios.stage import Object


@contextmanager
def moving(ready_after: str) -> Iterator[tuple[HistoryStage, RotationDriver, str]]:
    """Begin to move a Pod that takes this long to become Ready on a new node."""
    with HistoryStage("api") as stage, stage.probing():
        driver = begin_apps(stage, (1,), Shape(grace="2m", pod_annotations=PROBED_POD))
        set_image(driver.world, ready_after)
        driver.govern(strategy="MoveFirst", safety=SAFETY | {"recoveryTimeout": "60s"})
        (claim,) = driver.originals
        driver.ask()
        driver.reported("MoveStarted", claim)
        yield stage, driver, claim


def records_of(stage: HistoryStage, claim: str) -> list[Object]:
    outcomes(stage)
    return [each for each in stage.records() if each["node"]["nodeClaim"] == claim]


def test_a_rotation_that_moves_the_pods_has_that_mode() -> None:
    with moving("5s") as (stage, driver, claim):
        driver.gone(claim)
        stage.pause(30)
        (record,) = records_of(stage, claim)
    assert (record["outcome"], record["mode"]) == ("Rotated", "MoveFirst")
    assert "returnedAt" not in record["times"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("command", "outcome", "cause"),
    [
        ("abort", "Failed", "A user aborted the rotation"),
        ("pause", "Cancelled", "stopped moving the Pods and keeps the old node, because .*paused"),
    ],
    ids=["abort", "pause"],
)
def test_a_move_that_is_stopped_is_recorded_with_its_cause(
    command: str, outcome: str, cause: str
) -> None:
    with moving("50s") as (stage, driver, claim):
        if command == "abort":
            driver.world.annotate_pool(abort=claim)
        else:
            driver.freeze()
        stage.pause(120)
        record = records_of(stage, claim)[0]
    assert (record["outcome"], record["mode"]) == (outcome, "MoveFirst")
    assert re.search(cause, record["message"])
    # The workload's only Pod is still starting, so only an abort sends it back.
    assert ("returnedAt" in record["times"]) is (command == "abort")


@pytest.mark.long
def test_a_return_outlasts_a_crash_and_the_commands_show_its_cause(tmp_path: Path) -> None:
    with moving("never") as (stage, driver, claim):
        driver.reported("MoveReturned", claim)
        stage.restart(gracefully=False)
        stage.pause(300)
        (record,) = records_of(stage, claim)
        kinds = (names.RECORD_KIND, names.INVENTORY_KIND, "RotationPolicy", "NodePool", "NodeClaim")
        items = [each for kind in kinds for each in stage.api.find(kind)]
    times = record["times"]
    assert (record["outcome"], record["mode"]) == ("Failed", "MoveFirst")
    assert times["successorReadyAt"] < times["returnedAt"] <= times["endedAt"]
    outage, failure = record["message"].split(". ")[:2]
    assert " down when the move went back" in outage
    assert failure.startswith("The new Pod of Deployment ")

    dump = tmp_path / "history.json"
    dump.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))

    def printed(*words: str) -> str:
        arguments = [*words, str(dump), f"--at={stage.now().isoformat()}"]
        return " ".join(CliRunner().invoke(group, arguments, catch_exceptions=False).stdout.split())

    assert f"1 return: {outage}." in printed("history")
    assert ", went back " in printed("history", "--node", claim)
    assert f"Failed attempt: {outage}. The new Pod of" in printed("report", "--max-age=2m")


@pytest.mark.long
def test_a_return_that_only_its_event_still_shows_is_recorded() -> None:
    with moving("never") as (stage, driver, claim):
        stage.refused = {"nodeinventories": FORBIDDEN, "rotationrecords": FORBIDDEN}
        driver.reported("MoveReturned", claim)
        stage.pause(300)
        driver.freeze()
        notes = stage.api.find("NodePool")[0]["metadata"]["annotations"]
        (returned,) = json.loads(notes[names.RETURNS])["moves"]
        stage.api.patch("NodePool", "api", {"metadata": {"annotations": {names.RETURNS: None}}})
        stage.pause(30)
        stage.restart(gracefully=False)
        stage.refused.clear()
        stage.pause(120)
        (record,) = (each for each in stage.records() if each["node"]["nodeClaim"] == claim)
    assert (record["outcome"], record["mode"]) == ("Failed", "MoveFirst")
    assert (record["times"]["returnedAt"], record["message"]) == (returned["at"], returned["cause"])


ROTATING = with_lane(POOL, anchor=CLAIM.name, anchor_uid=CLAIM.uid)
PENDING = replace(CLAIM, state=ClaimState.PENDING, started_at=at(1))
RETURNS = Returns((Return(CLAIM.name, "a", at(500), cause="The Pod crashed."),))


def test_a_replica_that_missed_the_whole_move_finds_the_return_on_the_nodepool() -> None:
    ledger = Ledger("api", at(0))
    ledger.observe(seen(2, PENDING, pool=ROTATING), ())
    retried = replace(PENDING, started_at=at(900))
    ledger.observe(seen(901, retried, pool=ROTATING), ())
    ledger.confirm(CLAIM.uid, CLAIM, replace(POOL, returns=RETURNS), at(1000))
    first, second = (record for _, record in ledger.records())
    assert (first.outcome, first.mode, first.message) == (
        Outcome.FAILED,
        "MoveFirst",
        "The Pod crashed.",
    )
    assert (second.outcome, second.times.returned_at) == (Outcome.CANCELLED, None)


def test_the_event_of_a_return_counts_for_its_own_attempt_after_the_node_is_gone() -> None:
    ledger = Ledger("api", at(0))
    for start in (1, 400, 900):
        ledger.observe(seen(start + 1, replace(PENDING, started_at=at(start)), pool=ROTATING), ())
    ledger.observe(seen(1000), ())
    assert ledger.may_lack_a_return(CLAIM.uid)
    ledger.confirm(CLAIM.uid, None, None, at(1000), RETURNS.moves)
    ledger.conclude(CLAIM.uid, ())
    assert [record.times.returned_at for _, record in ledger.records()] == [None, at(500), None]


def test_a_node_that_is_deleted_during_a_return_keeps_the_cause() -> None:
    ledger = Ledger("api", at(0))
    deleted = replace(PENDING, deleting_since=at(510))
    ledger.observe(seen(510, deleted, pool=replace(ROTATING, returns=RETURNS)), ())
    ledger.confirm(CLAIM.uid, None, None, at(520))
    ledger.conclude(CLAIM.uid, ())
    ((_, record),) = ledger.records()
    assert (record.outcome, record.times.returned_at) == (Outcome.DELETED, at(500))
    assert record.message.endswith("an attempt to rotate the node. The Pod crashed.")


def test_a_last_chance_is_not_said_to_precede_an_expiry(tmp_path: Path) -> None:
    # The drift deadline also gives a node its last chance, weeks before the node expires.
    with moving("5s") as (stage, driver, claim):
        driver.gone(claim)
        stage.pause(30)
        assert records_of(stage, claim)
        (record,) = stage.api.find(names.RECORD_KIND)
        forced = record | {"spec": record["spec"] | {"lastChance": True}}
        items = [forced, *stage.api.find(names.INVENTORY_KIND)]
    dump = tmp_path / "history.json"
    dump.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    arguments = ["history", str(dump), f"--at={stage.now().isoformat()}"]
    text = CliRunner().invoke(group, arguments).stdout
    assert "1 drained despite a risk to Pods (last chance)" in text


def test_a_round_that_is_followed_by_another_says_so() -> None:
    ledger = Ledger("api", at(0))
    decision = Decision(Step.NEXT_ROUND, Reason.SURGE_PENDING, claim=CLAIM.name)
    ledger.observe(seen(300, PENDING, pool=ROTATING), (decision,))
    ((_, record),) = ledger.records()
    assert (record.outcome, record.times.ended_at) == (Outcome.CANCELLED, at(300))
    assert record.message.endswith("The rotation continued with another round.")


@pytest.mark.long
def test_a_return_that_an_abort_has_caused_says_so(tmp_path: Path) -> None:
    with HistoryStage("api") as stage, stage.probing():
        driver = begin_apps(stage, (1,), Shape(grace="2m", pod_annotations=PROBED_POD))
        image = driver.world.pods()[0]["spec"]["containers"][0]["image"]
        annotate_new_nodes(driver.world, {REJECTED_IMAGES: image})
        driver.govern(strategy="MoveFirst", safety=SAFETY | {"recoveryTimeout": "15m"})
        (claim,) = driver.originals
        driver.ask()
        driver.reported("MoveStarted", claim)
        stage.pause(30)
        driver.world.annotate_pool(abort=claim)
        stage.pause(90)
        (record,) = records_of(stage, claim)
        kinds = (names.RECORD_KIND, names.INVENTORY_KIND)
        items = [each for kind in kinds for each in stage.api.find(kind)]
    assert "returnedAt" in record["times"]
    assert record["message"].startswith("A user aborted the rotation. Deployment ")

    dump = tmp_path / "history.json"
    dump.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    arguments = ["history", str(dump), f"--at={stage.now().isoformat()}"]
    text = " ".join(CliRunner().invoke(group, arguments).stdout.split())
    assert "1 aborted attempt: " in text
    assert ("unused successor" in text, "UnusedSuccessor" in text) == (True, False)
