"""The JSON records in NodePool annotations keep their stored format, and invalid ones are recognized."""

import json
from datetime import UTC, datetime, timedelta
from random import Random
from typing import Any

import pytest

from hooks import names
from hooks.protocol.karpenter import parse_nodepool
from hooks.protocol.records import parse_record
from hooks.rotation.model.lane import MAX_LANES, lane_key
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.records import (
    DriftProbe,
    Revision,
    VerificationRecord,
    Workload,
)
from hooks.rotation.model.trial import Failure, Halt, Trial
from hooks.rotation.state.records import to_annotation

AT = datetime(2026, 11, 29, 20, 0, tzinfo=UTC)
MINUTE = timedelta(minutes=1)
SMALLEST = '{"claim":"api-1","started":"2026-11-29T20:00:00Z"}'
SMALLEST_TRIAL = '{"since":"2026-11-29T20:00:00Z"}'
FAILED_ONCE = f'{{"count":1,"at":"2026-11-29T20:00:00Z","trial":{SMALLEST_TRIAL}}}'

# A later release must still read these texts. A text that is no longer written moves to test_former_records.
STORED: dict[str, VerificationRecord | Trial | Halt | DriftProbe] = {
    SMALLEST: VerificationRecord("api-1", AT),
    '{"claim":"api-1","started":"2026-11-29T20:00:00Z","workloads":['
    '["shop","Deployment","web",3],["shop","StatefulSet","queue",2,1],'
    '["shop","Cluster","db",3,0,[["cnpg.io/cluster","db"]]],["shop","Rollout","bare",1,0,[]],'
    '["ci","Job","build",1,0,null,true]],'
    '"old":["ami-1","11","21"],"new":["ami-2"],"successor":"node-2","surge":false,'
    '"canary":true,'
    '"completed":"2026-11-29T20:01:00Z","recovered":"2026-11-29T20:02:00Z"}': VerificationRecord(
        claim="api-1",
        started=AT,
        workloads=(
            Workload("shop", "Deployment", "web", ready=3),
            Workload("shop", "StatefulSet", "queue", ready=2, unready=1),
            Workload("shop", "Cluster", "db", ready=3, labels=(("cnpg.io/cluster", "db"),)),
            Workload("shop", "Rollout", "bare", ready=1, labels=()),
            Workload("ci", "Job", "build", ready=1, finite=True),
        ),
        old=Revision(image="ami-1", nodepool_hash="11", nodeclass_hash="21"),
        new=Revision(image="ami-2"),
        successor="node-2",
        surge=False,
        canary=True,
        completed=AT + MINUTE,
        recovered=AT + 2 * MINUTE,
    ),
    # A successor whose revision is empty differs from a successor that is unknown.
    '{"claim":"api-1","started":"2026-11-29T20:00:00Z","new":[]}': VerificationRecord(
        "api-1", AT, new=Revision()
    ),
    SMALLEST_TRIAL: Trial(AT),
    '{"since":"2026-11-29T20:00:00Z","old":["ami-1","11","21","v3"],"new":["ami-2"],"nodes":["node-2"],'
    '"versions":"0a1b2c","loaded":"2026-11-29T20:01:00Z","outdated":true,"pool":"spot"}': Trial(
        since=AT,
        old=Revision("ami-1", "11", "21", hash_version="v3"),
        new=Revision("ami-2"),
        nodes=("node-2",),
        versions="0a1b2c",
        loaded=AT + MINUTE,
        outdated=True,
        pool="spot",
    ),
    FAILED_ONCE: Halt(1, AT, Trial(AT)),
    f'{{"count":2,"at":"2026-11-29T20:01:00Z","trial":{SMALLEST_TRIAL},"failure":"NodeNotReady",'
    '"workloads":[["shop","Deployment","web",3]],"claim":"api-1","cause":"It crashed","worked_for":480,'
    '"deadline":"2026-11-29T20:02:00Z","closed":["node-2"]}': Halt(
        count=2,
        at=AT + MINUTE,
        trial=Trial(AT),
        failure=Failure.NOT_READY,
        workloads=(Workload("shop", "Deployment", "web", ready=3),),
        claim="api-1",
        cause="It crashed",
        worked_for=480,
        deadline=AT + 2 * MINUTE,
        closed=("node-2",),
    ),
    '{"claim":"api-2","started":"2026-11-29T20:00:00Z"}': DriftProbe("api-2", AT),
    '{"claim":"api-2","started":"2026-11-29T20:00:00Z","template":"11",'
    '"ended":"2026-11-29T20:01:00Z","looping":"api-3"}': DriftProbe(
        claim="api-2", started=AT, template="11", ended=AT + MINUTE, looping="api-3"
    ),
}


@pytest.mark.parametrize(("text", "record"), STORED.items(), ids=range(len(STORED)))
def test_each_stored_format_is_read_and_written(text: str, record: Any) -> None:
    assert parse_record(type(record), text) == record
    assert to_annotation(record) == text


def test_a_missing_annotation_is_not_invalid() -> None:
    assert parse_record(VerificationRecord, None) is None


def move_with(**members: object) -> str:
    return json.dumps(json.loads(SMALLEST) | members)


def test_members_of_a_later_release_are_ignored() -> None:
    assert parse_record(VerificationRecord, move_with(future={"a": 1})) == VerificationRecord(
        "api-1", AT
    )


@pytest.mark.parametrize("kind", [VerificationRecord, Trial, Halt, DriftProbe])
@pytest.mark.parametrize(
    "text", ["", " ", "null", "true", "1", "[]", "{}", '"api-1"', SMALLEST[:-1], "[" * 500]
)
def test_text_that_is_no_record_is_invalid(kind: Any, text: str) -> None:
    assert parse_record(kind, text) == Malformed(text)


@pytest.mark.parametrize(
    "members",
    [
        {"claim": 7},
        {"claim": None},
        {"started": "yesterday"},
        {"started": 1_795_982_400},
        {"started": "2026-11-29T20:00:00"},
        {"started": "1969-12-31T23:59:59Z"},
        {"completed": "9999-12-31T23:59:59Z"},
        {"recovered": "2026-11-29"},
        {"canary": "true"},
        {"surge": 0},
        {"workloads": "web"},
        {"workloads": [["shop", "Deployment"]]},
        {"workloads": [["shop", "Deployment", "web", "3"]]},
        {"workloads": [["shop", "Deployment", "web", 1.5]]},
        {"workloads": [["shop", "Cluster", "db", 1, 0, [["key"]]]]},
        {"old": None},
        {"new": [1]},
    ],
    ids=json.dumps,
)
def test_an_invalid_member_makes_the_whole_record_invalid(members: dict[str, object]) -> None:
    move = move_with(**members)
    assert parse_record(VerificationRecord, move) == Malformed(move)


@pytest.mark.parametrize(
    "members",
    [
        {"since": None},
        {"since": "2026-11-29T20:00:00"},
        {"loaded": "9999-12-31T23:59:59Z"},
        {"nodes": "node-2"},
        {"nodes": [2]},
        {"versions": ["0a1b2c"]},
        {"old": None},
        {"outdated": "true"},
    ],
    ids=json.dumps,
)
def test_an_invalid_member_of_a_trial_makes_it_and_its_halt_invalid(
    members: dict[str, object],
) -> None:
    trial = json.dumps(json.loads(SMALLEST_TRIAL) | members)
    assert parse_record(Trial, trial) == Malformed(trial)
    halt = FAILED_ONCE.replace(SMALLEST_TRIAL, trial)
    assert parse_record(Halt, halt) == Malformed(halt)


def pool_with(annotations: dict[str, str]) -> Pool:
    return parse_nodepool({"metadata": {"name": "api", "annotations": annotations}})


def test_the_records_of_a_node_pool_are_read_in_every_lane() -> None:
    pool = pool_with(
        {
            "noderotation.io/verifying": SMALLEST,
            "lane-2.noderotation.io/verifying": move_with(claim="api-2"),
            "noderotation.io/trial": SMALLEST_TRIAL,
            "noderotation.io/verification-failed": FAILED_ONCE,
            "noderotation.io/drift-probe": move_with(claim="api-4"),
        }
    )
    first, second = pool.lanes
    assert (first.verifying, second.verifying) == (
        VerificationRecord("api-1", AT),
        VerificationRecord("api-2", AT),
    )
    assert pool.trial == Trial(AT)
    assert pool.halt == Halt(1, AT, Trial(AT))
    assert pool.drift_probe == DriftProbe("api-4", AT)
    assert pool.invalid_records == ()


@pytest.mark.parametrize(
    "key",
    [
        names.VERIFYING,
        lane_key(MAX_LANES, names.VERIFYING),
        names.TRIAL,
        names.VERIFICATION_FAILED,
        names.DRIFT_PROBE,
    ],
)
def test_an_invalid_record_is_reported_and_does_not_count_as_missing(key: str) -> None:
    assert pool_with({key: "{"}).invalid_records == ((key, "{"),)


@pytest.mark.parametrize("text", ["{", move_with(claim="another")])
def test_a_moving_record_that_is_invalid_or_of_another_claim_is_only_cleared(text: str) -> None:
    pool = pool_with({names.ACTIVE_ROTATION: "api-1", names.MOVING: text})
    assert (pool.lanes[0].to_verify, pool.invalid_records) == (None, ())
    assert names.MOVING in pool.lanes[0].leftovers


class RandomRecords:
    """Builds records in which each field has its default value about half of the time."""

    def __init__(self, seed: int) -> None:
        self._random = Random(seed)

    def flag(self) -> bool:
        return self._random.random() < 0.5

    def number(self) -> int:
        return self._random.choice((0, 0, 1, 5000))

    def text(self) -> str:
        return "" if self.flag() else "".join(self._random.choices('a-0./"\\ é\n😀', k=4))

    def time(self) -> datetime:
        return AT + timedelta(seconds=self._random.randrange(-(10**9), 10**11))

    def optional_time(self) -> datetime | None:
        return None if self.flag() else self.time()

    def revision(self) -> Revision:
        return Revision(self.text(), self.text(), self.text(), self.text())

    def workload(self) -> Workload:
        labels = tuple((self.text(), self.text()) for _ in range(self._random.randrange(3)))
        return Workload(
            namespace=self.text(),
            kind=self.text(),
            name=self.text(),
            ready=self.number(),
            unready=self.number(),
            labels=None if self.flag() else labels,
            finite=self.flag(),
        )

    def move(self) -> VerificationRecord:
        return VerificationRecord(
            claim=self.text(),
            started=self.time(),
            workloads=tuple(self.workload() for _ in range(self._random.randrange(4))),
            old=self.revision(),
            new=None if self.flag() else self.revision(),
            successor=self.text(),
            surge=self.flag(),
            canary=self.flag(),
            completed=self.optional_time(),
            recovered=self.optional_time(),
        )

    def trial(self) -> Trial:
        return Trial(
            since=self.time(),
            old=self.revision(),
            new=None if self.flag() else self.revision(),
            nodes=tuple(self.text() for _ in range(self._random.randrange(3))),
            versions=self.text(),
            loaded=self.optional_time(),
            outdated=self.flag(),
            pool=self.text(),
        )

    def halt(self) -> Halt:
        return Halt(
            count=self.number() + 1,
            at=self.time(),
            trial=self.trial(),
            failure=self._random.choice(list(Failure)),
            workloads=tuple(self.workload() for _ in range(self._random.randrange(4))),
            worked_for=self.number(),
            deadline=self.optional_time(),
        )

    def probe(self) -> DriftProbe:
        return DriftProbe(self.text(), self.time(), self.text(), self.optional_time(), self.text())


@pytest.mark.parametrize("seed", range(5))
def test_every_record_that_is_written_is_read_back_unchanged(seed: int) -> None:
    records = RandomRecords(seed)
    for _ in range(100):
        move, halt, probe = records.move(), records.halt(), records.probe()
        assert parse_record(VerificationRecord, to_annotation(move)) == move
        assert parse_record(Trial, to_annotation(halt.trial)) == halt.trial
        assert parse_record(Halt, to_annotation(halt)) == halt
        assert parse_record(DriftProbe, to_annotation(probe)) == probe
