"""What releases up to 0.8.0 have stored continues as a trial or a halt. Do not change these texts."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from hooks import names
from hooks.protocol.karpenter import parse_nodepool
from hooks.protocol.records import parse_record
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.records import Revision, VerificationRecord, Workload
from hooks.rotation.model.trial import Failure, Halt, Trial
from hooks.rotation.state.records import to_annotation

AT = datetime(2026, 11, 29, 20, 0, tzinfo=UTC)
MINUTE = timedelta(minutes=1)
GOOD, BAD = Revision("ami-good", "11", "21"), Revision("ami-bad", "11", "21")
WEB = Workload("shop", "Deployment", "web", 3)
TRIAL = Trial(AT, GOOD, BAD, ("node-2",))
HALT = Halt(1, AT + 16 * MINUTE, TRIAL, workloads=(WEB,), claim="api-1")

SMALLEST = '{"claim":"api-1","started":"2026-11-29T20:00:00Z"}'
LAST_VERIFIED = (
    '{"claim":"api-1","started":"2026-11-29T20:00:00Z","old":["ami-good","11","21"],'
    '"new":["ami-bad","11","21"],"successor":"node-2","template":"11","completed":"2026-11-29T20:01:00Z",'
    '"proven":false}'
)
WATCHED = (
    '{"rotations":[{"claim":"api-1","started":"2026-11-29T20:00:00Z","old":["ami-good","11","21"],'
    '"new":["ami-bad","11","21"],"successor":"node-2","template":"11","completed":"2026-11-29T20:01:00Z",'
    '"startups":[["Deployment shop/web",600]],"versions":"0a1b2c,3d4e5f","hosts":["node-2","node-3"]},'
    '{"claim":"api-4","started":"2026-11-29T20:30:00Z","old":["ami-good","11","21"],'
    '"new":["ami-bad","11","21"],"successor":"node-5","template":"11","completed":"2026-11-29T20:31:00Z",'
    '"versions":"0a1b2c,6a7b8c","hosts":["node-5","node-3"]}],"failing":["api-4"]}'
)
FAILED_CANARY = (
    '{"count":1,"at":"2026-11-29T20:16:00Z","move":{"claim":"api-1","started":"2026-11-29T20:00:00Z",'
    '"workloads":[["shop","Deployment","web",3]],"old":["ami-good","11","21"],"new":["ami-bad","11","21"],'
    '"successor":"node-2","template":"11","canary":true,"completed":"2026-11-29T20:01:00Z",'
    '"versions":"0a1b2c"},"instance_type":"m7i.large","deadline":"2026-11-30T06:00:00Z",'
    '"cause":"It crashed","faulty":["node-2","node-3"]}'
)
FAILED_SOAK = (
    '{"count":2,"at":"2026-11-29T20:16:00Z","move":{"claim":"api-1","started":"2026-11-29T20:00:00Z",'
    '"workloads":[["shop","Deployment","web",3]],"old":["ami-good","11","21"],"new":["ami-bad","11","21"],'
    '"successor":"node-2","template":"11","completed":"2026-11-29T20:01:00Z","pool":"spot"},'
    '"time_to_fail":480,"during_soak":true}'
)
NOT_READY = f'{{"count":1,"at":"2026-11-29T20:16:00Z","move":{LAST_VERIFIED},"node_failed":true}}'
NOT_JOINED = (
    '{"count":1,"at":"2026-11-29T20:16:00Z","move":{"claim":"","started":"2026-11-29T20:00:00Z",'
    '"old":["ami-good","11","21"],"new":["ami-bad","11","21"],"outdated":true},"node_failed":true,'
    '"cause":"No node"}'
)
RELAPSED = '{"claim":"api-1","started":"2026-11-29T20:00:00Z","relapsed":true,"drifted":true}'


def pool_with(annotations: dict[str, str]) -> Pool:
    return parse_nodepool({"metadata": {"name": "api", "annotations": annotations}})


@pytest.mark.parametrize(
    ("text", "halt"),
    [
        pytest.param(
            FAILED_CANARY,
            replace(
                HALT,
                trial=replace(TRIAL, nodes=("node-2", "node-3")),
                cause="It crashed",
                deadline=AT + 600 * MINUTE,
                closed=("node-2", "node-3"),
            ),
            id="a canary",
        ),
        pytest.param(
            FAILED_SOAK,
            replace(HALT, count=2, trial=replace(TRIAL, pool="spot"), worked_for=480),
            id="a soak in another NodePool",
        ),
        pytest.param(
            NOT_READY, replace(HALT, failure=Failure.NOT_READY, workloads=()), id="NotReady"
        ),
        pytest.param(
            NOT_JOINED,
            Halt(
                1, HALT.at, Trial(AT, GOOD, BAD, outdated=True), Failure.NOT_JOINED, cause="No node"
            ),
            id="not joined",
        ),
        pytest.param(
            f'{{"count":1,"at":"2026-11-29T20:00:00Z","move":{SMALLEST}}}',
            Halt(1, AT, Trial(AT), claim="api-1"),
            id="the smallest",
        ),
        pytest.param(
            f'{{"count":1,"at":"2026-11-29T20:00:00Z","move":{RELAPSED}}}',
            Halt(1, AT, Trial(AT), claim="api-1", worked_for=1),
            id="a relapse",
        ),
        pytest.param(
            f'{{"count":1,"at":"2026-11-29T20:00:00Z","move":{SMALLEST},"trial":"api-2"}}',
            Halt(1, AT, Trial(AT), claim="api-1"),
            id="with a NodeClaim's name in the member trial",
        ),
    ],
)
def test_a_halt_continues(text: str, halt: Halt) -> None:
    pool = pool_with({names.VERIFICATION_FAILED: text})
    assert (pool.halt, pool.invalid_records) == (halt, ())


def test_a_watch_continues_as_a_trial_whose_soak_has_begun() -> None:
    pool = pool_with({names.LAST_VERIFIED: LAST_VERIFIED, names.WATCHED: WATCHED})
    nodes = ("node-2", "node-3", "node-5")
    assert pool.trial == Trial(AT, GOOD, BAD, nodes, "0a1b2c,3d4e5f,6a7b8c", loaded=AT + MINUTE)
    assert set(pool.former_keys) == {names.WATCHED, names.LAST_VERIFIED}


def test_the_last_verified_successor_continues_on_trial() -> None:
    pool = pool_with({names.LAST_VERIFIED: LAST_VERIFIED})
    assert (pool.trial, pool.former_keys) == (TRIAL, (names.LAST_VERIFIED,))


def test_an_empty_watch_is_no_trial() -> None:
    pool = pool_with({names.WATCHED: "{}"})
    assert (pool.trial, pool.former_keys, pool.invalid_records) == (None, (names.WATCHED,), ())


def test_a_stored_trial_comes_before_the_former_annotations() -> None:
    pool = pool_with({names.TRIAL: to_annotation(TRIAL), names.WATCHED: WATCHED})
    assert (pool.trial, pool.former_keys) == (TRIAL, (names.WATCHED,))


def test_a_damaged_trial_is_reported_even_beside_a_valid_watch() -> None:
    damaged = to_annotation(TRIAL)[:-1]
    pool = pool_with({names.TRIAL: damaged, names.WATCHED: WATCHED})
    assert pool.invalid_records == ((names.TRIAL, damaged),)


@pytest.mark.parametrize(
    ("key", "text"),
    [
        (names.WATCHED, WATCHED),
        (names.LAST_VERIFIED, LAST_VERIFIED),
        (names.VERIFICATION_FAILED, NOT_READY),
    ],
    ids=["watch", "last verified", "halt"],
)
@pytest.mark.parametrize(
    ("part", "damage"),
    [("}", ""), ('"api-1"', "7"), ("20:00:00Z", "20:00:00"), ("2026", "9999"), ('"ami-bad"', "1")],
)
def test_a_damaged_former_record_is_reported_and_is_not_removed(
    key: str, text: str, part: str, damage: str
) -> None:
    damaged = text.replace(part, damage)
    pool = pool_with({key: damaged})
    assert pool.invalid_records == ((key, damaged),)
    assert (pool.trial, pool.halt, pool.former_keys) == (None, None, ())


def test_a_verification_continues_without_the_members_that_are_gone() -> None:
    assert parse_record(VerificationRecord, RELAPSED) == VerificationRecord("api-1", AT)
    assert parse_record(VerificationRecord, LAST_VERIFIED) == VerificationRecord(
        "api-1", AT, old=GOOD, new=BAD, successor="node-2", completed=AT + MINUTE, proven=False
    )
