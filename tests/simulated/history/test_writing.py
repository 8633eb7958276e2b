"""What the hook server records on the embedded cluster, with two replicas that get random requests."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta

import pytest
from structlog.typing import EventDict

from hooks import names
from hooks.history import model
from tests.support.history.stage import FORBIDDEN, NO_CRD, HistoryStage, outcomes
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.manifests import NAMESPACE, Shape
from tests.support.scenarios.policies import closed_window

pytestmark = pytest.mark.long

ONE_NODE = Shape(stateful=0, stateless=1)

HEARTBEAT = (
    "PATCH",
    "/apis/noderotation.io/v1alpha1/rotationpolicies/api/status?fieldManager=noderotation",
)


@contextmanager
def governed(
    shape: Shape = ONE_NODE, settings: dict[str, str] | None = None, **spec: object
) -> Iterator[tuple[HistoryStage, RotationDriver]]:
    with HistoryStage("api", settings=settings) as stage:
        driver = begin(stage, shape)
        driver.govern(None, **spec)
        stage.pause(1)
        yield stage, driver


def rotate_one(driver: RotationDriver) -> str:
    claim = driver.world.claims()[0]
    driver.ask_for(claim)
    driver.finish([claim])
    return claim


def test_a_rotation_is_recorded_and_the_idle_replicas_then_write_only_the_heartbeat() -> None:
    with governed() as (stage, driver):
        old = rotate_one(driver)
        new = driver.world.claim(driver.world.claims()[0])
        assert outcomes(stage) == ["Rotated"]
        (record,) = stage.records()
        assert record["node"]["nodeClaim"] == old
        assert record["successor"] == {
            "nodeClaim": new["metadata"]["name"],
            "name": new["status"]["nodeName"],
        } | ({"imageID": new["status"]["imageID"]} if "imageID" in new["status"] else {})
        summary = [record[key] for key in ("policy", "reason", "mode", "attempt", "inWindow")]
        assert summary == ["api", "Requested", "Surge", 1, True]
        assert [title.split()[0] for title in record["workloads"]] == ["Deployment"]
        phases = ("startedAt", "successorReadyAt", "drainStartedAt", "endedAt")
        times = [record["times"][phase] for phase in phases]
        assert times == sorted(times)
        stage.pause(300)
        stage.calls.clear()
        stage.pause(1800)
        assert stage.calls == [HEARTBEAT] * 30
        stage.restart(gracefully=True)
        stage.pause(120)
        stage.restart(gracefully=True)
        assert {gap.cause for gap in stage.gaps("api")} <= {model.NOT_RECORDING}


def test_a_replica_that_gets_all_syncs_does_not_read_its_inventory_again() -> None:
    with governed(Shape(stateful=0, stateless=3)) as (stage, driver):
        rotated, deleted, unchanged = driver.originals
        stage.restart(gracefully=True)
        stage.replicas[1] = stage.replicas[0]
        stage.pause(600)
        assert any(unchanged.encode() in body for body in stage.inventory_responses)
        stage.inventory_responses.clear()
        driver.ask_for(rotated)
        driver.finish([rotated])
        stage.api.delete("NodeClaim", deleted)
        stage.pause(300)
        assert outcomes(stage) == ["Rotated", "Deleted"]
        assert not any(unchanged.encode() in body for body in stage.inventory_responses)


def test_a_timeout_a_freeze_and_the_success_each_have_a_record() -> None:
    with governed() as (stage, driver):
        (claim,) = driver.originals
        driver.amend(surge={"readyTimeout": "60s", "retryBackoff": "1s"})
        driver.world.register_after("10m")
        driver.ask_for(claim)
        failed = driver.failed(claim)
        driver.placeholder(after=failed.revision)
        driver.freeze()
        stage.pause(100)
        driver.world.register_after("0s")
        driver.thaw()
        driver.gone(claim)
        stage.pause(5)
        outcomes(stage)
        own = [each for each in stage.records() if each["node"]["nodeClaim"] == claim]
        told = [(each["outcome"], each["attempt"]) for each in own]
        assert told[:2] + told[-1:] == [("Failed", 1), ("Cancelled", 2), ("Rotated", told[-1][1])]
        assert "surge.readyTimeout" in own[0]["message"]
        assert names.FREEZE in own[1]["message"]


def test_recreate_is_recorded_with_its_mode() -> None:
    with governed(strategy="Recreate") as (stage, driver):
        rotate_one(driver)
        assert outcomes(stage) == ["Rotated"]
        assert stage.records()[0]["mode"] == "Recreate"


def test_an_attempt_that_loses_its_policy_is_cancelled_and_the_gap_is_declared() -> None:
    with governed() as (stage, driver):
        driver.world.register_after("10m")
        driver.ask()
        driver.placeholder()
        stage.api.delete("RotationPolicy", "api")
        lost = stage.now()
        stage.pause(200)
        driver.govern(suspend=True)
        stage.pause(200)
        assert outcomes(stage) == ["Cancelled"]
        (gap,) = stage.gaps("api", model.NOT_GOVERNED)
        assert gap.since <= lost + timedelta(seconds=1)
        assert gap.until is not None
        assert timedelta(seconds=199) <= gap.until - lost < timedelta(seconds=400)


def test_an_expired_node_says_why_it_was_not_rotated() -> None:
    with governed(Shape(stateful=0, stateless=1, lifetime="5m"), suspend=True) as (stage, driver):
        stage.pause(420)
        assert outcomes(stage) == ["Expired"]
        assert stage.records()[0]["blockedBy"]["reason"] == "FatalFinding"
        driver.world.live_for("720h")


def test_a_requested_node_that_is_deleted_was_waiting_for_its_window() -> None:
    with governed() as (stage, driver):
        driver.amend(maintenanceWindows=[closed_window(stage.now())])
        driver.ask()
        stage.pause(5)
        stage.api.delete("NodeClaim", driver.originals[0])
        stage.pause(90)
        assert outcomes(stage) == ["Deleted"]
        assert stage.records()[0]["blockedBy"]["reason"] == "OutsideWindow"


def test_consolidation_is_recorded_with_its_reason() -> None:
    with governed() as (stage, _):
        disruption = {"consolidateAfter": "0s", "budgets": [{"nodes": "100%"}]}
        stage.api.patch("NodePool", "api", {"spec": {"disruption": disruption}})
        for deployment in stage.api.find("Deployment"):
            stage.api.delete("Deployment", deployment["metadata"]["name"], NAMESPACE)
        stage.pause(180)
        assert outcomes(stage) == ["Consolidated"]
        assert stage.records()[0]["reason"] == "Empty"


@pytest.mark.parametrize(
    ("reasons", "cause"),
    [
        (["SpotInterrupted", "TerminatingOnInterruption"], ("Interrupted", "SpotInterrupted")),
        (["InstanceTerminating"], ("Deleted", None)),
    ],
)
def test_an_interruption_is_recognized_by_its_event(
    reasons: list[str], cause: tuple[str, str | None]
) -> None:
    with governed() as (stage, driver):
        meta = driver.world.claim(driver.originals[0])["metadata"]
        event = {
            "apiVersion": "v1",
            "kind": "Event",
            "involvedObject": {"kind": "NodeClaim", "name": meta["name"], "uid": meta["uid"]},
        }
        for reason in reasons:
            metadata = {"name": reason.lower(), "namespace": "default"}
            stage.api.apply_objects({**event, "metadata": metadata, "reason": reason})
        stage.api.delete("NodeClaim", meta["name"])
        stage.pause(90)
        told = [(record["outcome"], record.get("reason")) for record in stage.records()]
        assert told == [cause]


@pytest.mark.parametrize("killed", [True, False], ids=["hook server", "Metacontroller"])
def test_a_node_that_lives_only_during_an_outage_is_in_a_declared_gap(*, killed: bool) -> None:
    with governed() as (stage, driver):
        stage.go_down()
        for _ in range(2):
            stage.api.delete("NodeClaim", driver.world.claims()[0])
            stage.pause(150)
        stage.come_back(killed=killed)
        stage.pause(130)
        assert len(stage.truth("api")) == 2
        assert [record["outcome"] for record in stage.records()] == ["Unknown"]
        assert stage.differences("api") == []
        assert len(stage.gaps("api", model.NOT_OBSERVED)) == 1


@pytest.mark.parametrize("refusal", [NO_CRD, FORBIDDEN], ids=["no CRD", "no permission"])
def test_without_the_crds_nodes_are_rotated_and_one_warning_says_what_to_apply(
    refusal: tuple[int, str], log: list[EventDict]
) -> None:
    with HistoryStage("api") as stage:
        stage.refused = dict.fromkeys(("rotationrecords", "nodeinventories"), refusal)
        driver = begin(stage, ONE_NODE)
        driver.govern()
        rotate_one(driver)
        stage.pause(600)
        (event,) = stage.api.find("Event", fieldSelector="reason=HistoryUnavailable")
        assert event["type"] == "Warning"
        assert "kubectl apply -f crds/rotationrecords.yaml" in event["message"]
        assert sum(line["event"] == "history unavailable" for line in log) == len(stage.replicas)
        stage.refused = {}
        stage.pause(600)
        assert outcomes(stage) == ["Rotated"]


def test_a_refused_record_survives_a_crash() -> None:
    with governed() as (stage, driver):
        stage.refused["rotationrecords"] = FORBIDDEN
        rotate_one(driver)
        stage.pause(300)
        assert stage.gaps("api", model.NOT_WRITTEN)
        stage.refused.clear()
        stage.restart(gracefully=False)
        stage.pause(70)
        assert outcomes(stage) == ["Rotated"]
        assert stage.gaps("api", model.NOT_WRITTEN) == []


def test_a_rotation_that_an_older_release_drained_gets_a_record() -> None:
    with governed(settings={"NODEROTATION_HISTORY": "false"}) as (stage, driver):
        driver.ask()
        driver.deleted()
        stage.go_down()
        stage.pause(120)
        assert not [
            call
            for call in stage.calls
            if "noderotation.io/v1alpha1/" in call[1] and call != HEARTBEAT
        ]
        stage.environment["NODEROTATION_HISTORY"] = "true"
        stage.come_back(killed=True)
        driver.finish()
        (record,) = stage.records()
        assert (record["outcome"], record["mode"]) == ("Rotated", "Surge")
        assert record["node"]["nodeClaim"] == driver.originals[0]
        assert record["workloads"]


def test_the_oldest_records_are_deleted_after_the_inventory_has_declared_it() -> None:
    with governed(settings={"NODEROTATION_HISTORY_MAX_RECORDS": "2"}) as (stage, driver):
        rotated = [rotate_one(driver) for _ in range(3)]
        assert [record["node"]["nodeClaim"] for record in stage.records()] == rotated[1:]
        order = [
            change.kind
            for change in stage.changes
            if (change.kind, change.type) == (names.RECORD_KIND, "DELETED")
            or "prunedBefore" in change.object.get("spec", {})
        ]
        assert order[0] == names.INVENTORY_KIND
        assert stage.gaps("api", model.PRUNED)


def test_a_deleted_nodepool_gets_its_last_records_and_its_history_expires() -> None:
    with governed(settings={"NODEROTATION_HISTORY_MAX_AGE": "1h"}) as (stage, driver):
        driver.world.remove()
        # The syncs of any other object let the hook server notice that the NodePool is gone.
        driver.govern()
        stage.pause(1800)
        (record,) = stage.records()
        assert record["outcome"] == "Deleted"
        assert stage.differences("api") == []
        stage.pause(5400)
        assert (stage.records(), stage.inventories()) == ([], {})


@pytest.mark.parametrize(
    ("pod_grace", "is_blocked", "is_forced"),
    [(1, False, False), (1, True, True), (60, True, True), (600, False, True)],
)
def test_the_record_names_the_pods_that_karpenter_deleted_without_an_eviction(
    pod_grace: int, is_blocked: bool, is_forced: bool
) -> None:
    shape = replace(ONE_NODE, grace="3m", wishes={"terminationGracePeriodSeconds": pod_grace})
    with governed(shape) as (stage, driver):
        (pod,) = (f"{NAMESPACE}/{each['metadata']['name']}" for each in driver.world.pods())
        if is_blocked:
            driver.world.block_drains()
        rotate_one(driver)
        (record,) = stage.records()
        assert record.get("forcedPods", []) == [pod] * is_forced
        assert (pod in record["message"]) is is_forced
