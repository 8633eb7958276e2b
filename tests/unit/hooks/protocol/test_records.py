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
    FailedRotations,
    Revision,
    VerificationRecord,
    Workload,
)
from hooks.rotation.state.records import to_annotation

AT = datetime(2026, 11, 29, 20, 0, tzinfo=UTC)
MINUTE = timedelta(minutes=1)
SMALLEST = '{"claim":"api-1","started":"2026-11-29T20:00:00Z"}'
FAILED_ONCE = f'{{"count":1,"at":"2026-11-29T20:00:00Z","move":{SMALLEST}}}'

# A later release must still read these texts. Add a text for a new format, and do not change one.
STORED: dict[str, VerificationRecord | FailedRotations | DriftProbe] = {
    SMALLEST: VerificationRecord("api-1", AT),
    '{"claim":"api-1","started":"2026-11-29T20:00:00Z","workloads":['
    '["shop","Deployment","web",3],["shop","StatefulSet","queue",2,1],'
    '["shop","Cluster","db",3,0,[["cnpg.io/cluster","db"]]],["shop","Rollout","bare",1,0,[]],'
    '["ci","Job","build",1,0,null,true]],'
    '"old":["ami-1","11","21"],"new":["ami-2"],"successor":"node-2","template":"11","surge":false,'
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
        template="11",
        surge=False,
        canary=True,
        completed=AT + MINUTE,
        recovered=AT + 2 * MINUTE,
    ),
    # A successor whose revision is empty differs from a successor that is unknown.
    '{"claim":"api-1","started":"2026-11-29T20:00:00Z","new":[]}': VerificationRecord(
        "api-1", AT, new=Revision()
    ),
    '{"claim":"api-1","started":"2026-11-29T20:00:00Z","relapsed":true,"drifted":true}': VerificationRecord(
        "api-1", AT, relapsed=True, drifted=True
    ),
    FAILED_ONCE: FailedRotations(1, AT, VerificationRecord("api-1", AT)),
    f'{{"count":2,"at":"2026-11-29T20:01:00Z","move":{SMALLEST},"node_failed":true,'
    '"instance_type":"m7i.large","deadline":"2026-11-29T20:02:00Z"}': FailedRotations(
        count=2,
        at=AT + MINUTE,
        move=VerificationRecord("api-1", AT),
        node_failed=True,
        instance_type="m7i.large",
        deadline=AT + 2 * MINUTE,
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


@pytest.mark.parametrize("kind", [VerificationRecord, FailedRotations, DriftProbe])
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
    failures = FAILED_ONCE.replace(SMALLEST, move)
    assert parse_record(FailedRotations, failures) == Malformed(failures)


def pool_with(annotations: dict[str, str]) -> Pool:
    return parse_nodepool({"metadata": {"name": "api", "annotations": annotations}})


def test_the_records_of_a_node_pool_are_read_in_every_lane() -> None:
    pool = pool_with(
        {
            "noderotation.io/verifying": SMALLEST,
            "lane-2.noderotation.io/verifying": move_with(claim="api-2"),
            "noderotation.io/last-verified": move_with(claim="api-3"),
            "noderotation.io/verification-failed": FAILED_ONCE,
            "noderotation.io/drift-probe": move_with(claim="api-4"),
        }
    )
    first, second = pool.lanes
    assert (first.verifying, second.verifying) == (
        VerificationRecord("api-1", AT),
        VerificationRecord("api-2", AT),
    )
    assert pool.last_verified == VerificationRecord("api-3", AT)
    assert pool.failures == pool.failures == FailedRotations(1, AT, VerificationRecord("api-1", AT))
    assert pool.drift_probe == DriftProbe("api-4", AT)
    assert pool.invalid_records == ()


@pytest.mark.parametrize(
    "key",
    [
        names.VERIFYING,
        lane_key(MAX_LANES, names.VERIFYING),
        names.LAST_VERIFIED,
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
        return Revision(self.text(), self.text(), self.text())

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
            template=self.text(),
            surge=self.flag(),
            canary=self.flag(),
            completed=self.optional_time(),
            recovered=self.optional_time(),
            relapsed=self.flag(),
            drifted=self.flag(),
        )

    def failures(self) -> FailedRotations:
        return FailedRotations(
            count=self.number() + 1,
            at=self.time(),
            move=self.move(),
            node_failed=self.flag(),
            instance_type=self.text(),
            deadline=self.optional_time(),
        )

    def probe(self) -> DriftProbe:
        return DriftProbe(self.text(), self.time(), self.text(), self.optional_time(), self.text())


@pytest.mark.parametrize("seed", range(5))
def test_every_record_that_is_written_is_read_back_unchanged(seed: int) -> None:
    records = RandomRecords(seed)
    for _ in range(100):
        move, failures, probe = records.move(), records.failures(), records.probe()
        assert parse_record(VerificationRecord, to_annotation(move)) == move
        assert parse_record(FailedRotations, to_annotation(failures)) == failures
        assert parse_record(DriftProbe, to_annotation(probe)) == probe
