"""The webhook of evictions: what holds for all of its fixtures."""

import json
import re
from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

import pytest

from hooks import names
from hooks.drain.reasons import Reason
from hooks.drain.verdict import TABLE
from tests.support.api.live import DEPLOYMENT, POD, REPLICASET, Json
from tests.support.hook_calls.fixtures import EVICTION, Fixture, every, load
from tests.support.hook_calls.mergepatch import merged
from tests.support.hook_calls.plausible import implausible
from tests.support.hook_calls.singletonplausible import CHECKS
from tests.support.objects.singleton import OLD, OLD_POD

SINGLE, SET, ITS_POD = "default/single", f"default/single-{OLD}", f"default/{OLD_POD}"
IMPOSSIBLE: dict[str, Json] = {
    "filed": {POD: {ITS_POD: {"metadata": {"namespace": "another"}}}},
    "uids": {POD: {ITS_POD: {"metadata": {"uid": None}}}},
    "owners": {REPLICASET: {SET: {"metadata": {"uid": "another"}}}},
    "counts": {DEPLOYMENT: {SINGLE: {"status": {"readyReplicas": 2}}}},
    "generation": {DEPLOYMENT: {SINGLE: {"status": {"observedGeneration": 2}}}},
    "revisions": {REPLICASET: {SET: {"metadata": {"annotations": {names.REVISION: "2"}}}}},
}
"""By check, what makes a good fixture fail it: a patch of what is live."""


@pytest.mark.parametrize("check", CHECKS)
def test_each_check_refuses_a_world_that_could_not_exist(check: str) -> None:
    fixture = load(EVICTION, "ready-singleton")
    assert implausible(fixture) == set()
    broken = replace(fixture, live=merged(fixture.live, IMPOSSIBLE[check]))
    assert check in implausible(broken)


class Answered(NamedTuple):
    """A fixture that is answered: what the answer is, and why."""

    fixture: Fixture
    decision: str
    reason: str
    review: Json


def answered() -> Iterator[Answered]:
    """All of them; the counter tells decision and reason."""
    for fixture in every(EVICTION):
        if "answer" in fixture.expected:
            (series,) = fixture.expected["metrics"]
            found = re.search(r"{decision=(\w+),reason=(\w+)}", series)
            assert found is not None
            yield Answered(fixture, found[1], found[2], fixture.expected["answer"])


def test_every_answer_is_one_that_the_api_server_takes() -> None:
    for fixture, decision, _, review in answered():
        response = review["response"]
        asked = json.loads(fixture.body)
        assert review["kind"] == "AdmissionReview"
        assert review["apiVersion"] == asked.get("apiVersion", "admission.k8s.io/v1")
        assert response["uid"] == asked["request"]["uid"]
        allowed = decision == "allow"
        assert response["allowed"] is allowed
        assert ("status" in response) is not allowed
        assert response.keys() <= {"uid", "allowed", "warnings", "status"}


def test_a_denial_says_who_what_since_when_and_until_when_at_most() -> None:
    seen = 0
    for fixture, _, reason, review in answered():
        status = review["response"].get("status")
        if status is None or reason == "PodNotRead":
            continue
        seen += 1
        assert (status["code"], status["reason"]) == (429, "TooManyRequests")
        for part in ("noderotation graceful-drain", "Deployment default/single", "began at 2026-",
                     "times out at 2026-"):  # fmt: skip
            assert part in status["message"], fixture.name
    assert seen > 10


def test_where_an_operator_must_change_something_there_is_a_warning() -> None:
    silent = {"AnotherReplicaStays", "KeptPodChanging", "LastReplica",
              "DryRun", "PodGone", "AnotherPod", "PodTerminating", "PodFinished",
              "PodNotReady", "NoDeployment", "OwnerGone", "DeploymentDeleting", "OptedOut",
              "NotASingleton", "SuccessorReady", "RolloutInProgress", "RolloutAdopted",
              "RolloutRequested", "IsSuccessor", "PodNotRead"}  # fmt: skip
    for fixture, _, reason, review in answered():
        is_told = fixture.name.startswith("own-timeout-that-is")
        warns = "warnings" in review["response"]
        assert warns is (reason not in silent or is_told), fixture.name


def test_every_row_and_every_reason_is_seen() -> None:
    seen = {(one.decision, one.reason) for one in answered()}
    # What takes more than one call is in test_memory.py.
    assert {(row.answer, row.reason) for row in TABLE} - seen == {("allow", "PodNotRead")}
    assert {reason for _, reason in seen} == set(Reason)


def test_a_dry_run_reads_and_writes_nothing() -> None:
    dry = [one.fixture.expected["writes"] for one in answered() if one.reason == "DryRun"]
    assert dry == [[]] * 5


def test_four_objects_and_the_claims_are_read_at_most_and_one_after_each_lost_patch() -> None:
    for fixture in every(EVICTION):
        writes = fixture.expected["writes"]
        lost = sum(write.get("raises") == "Conflict" for write in writes)
        # The timeout of a last replica is confirmed with one more read.
        lost += "LastReplicaTimedOut" in str(fixture.expected.get("metrics"))
        claims = {each["get"] for each in writes if "volumeclaims/" in each.get("get", "")}
        assert sum("get" in write for write in writes) <= 4 + lost + len(claims)


def test_what_is_written_is_tracking_and_nothing_else() -> None:
    written = set()
    for fixture in every(EVICTION):
        for write in fixture.expected["writes"]:
            for op in write.get("ops", [])[1:]:
                assert op["path"].startswith("/metadata/annotations")
                keys = op["value"] if isinstance(op.get("value"), dict) else [op["path"]]
                written |= {key.replace("~1", "/").rpartition("/")[2] for key in keys}
    assert written == {"restarted-at", "rolled-for", "last-pod-uid"}
