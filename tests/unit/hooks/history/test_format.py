"""Tests that the classes of the history, their JSON and the CRDs agree."""

from dataclasses import fields, is_dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
import yaml

from hooks.history import model
from hooks.history.gaps import declared_gaps
from hooks.history.manifests import inventory_manifest, json_name, record_manifest, record_name
from hooks.history.model import Gap, Interval, NodeInventory, Outcome, RotationRecord
from hooks.protocol.errors import ShapeError
from hooks.protocol.history import parse_node_inventory, parse_rotation_record
from tests.support.checkout import ROOT

CRDS = ROOT / "crds" / "rotationrecords.yaml"


def at(hour: int) -> datetime:
    return datetime(2026, 1, 1, tzinfo=UTC) + timedelta(hours=hour)


BLOCKED, SUCCESSOR = model.BlockedBy("Frozen", "x"), model.Successor("api-b", "node-b", "ami-2")
RECORD = RotationRecord(
    "api",
    Outcome.ROTATED,
    model.NodeFacts("api-a", "u1", "node-a", "ami-1", "m5", "z", "spot", at(0), at(99), 90_000),
    model.Times(at(25), at(22), at(23), at(24), at(24)),
    blocked_by=BLOCKED,
    in_window=False,
    successor=SUCCESSOR,
    workloads=("Deployment shop/web",),
)
ATTEMPT = model.Attempt(at(3), "Surge", 1, successor=SUCCESSOR)
INVENTORY = NodeInventory(
    "api",
    at(1),
    nodes={"u1": model.TrackedNode("api-a", blocked_by=BLOCKED, attempts=(ATTEMPT,))},
    observed=(Interval(at(1), at(4)), Interval(at(6), at(9))),
    gaps=(Gap(at(7), at(8), model.NOT_WRITTEN),),
    pruned_before=at(2),
)


def assert_same_fields(value: object, schema: dict[str, Any]) -> None:
    if is_dataclass(value):
        assert {json_name(field.name) for field in fields(value)} == set(schema["properties"])
        for field in fields(value):
            part = schema["properties"][json_name(field.name)]
            assert_same_fields(getattr(value, field.name), part)
    elif isinstance(value, dict):
        assert_same_fields(next(iter(value.values())), schema["additionalProperties"])
    elif isinstance(value, tuple) and value:
        assert_same_fields(value[0], schema["items"])
    elif isinstance(value, Outcome):
        assert schema["enum"] == list(Outcome)


def test_the_crds_have_the_fields_of_the_classes() -> None:
    for value, crd in zip((RECORD, INVENTORY), yaml.safe_load_all(CRDS.read_text()), strict=True):
        schema = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
        assert_same_fields(value, schema["properties"]["spec"])


def test_the_parser_reads_what_is_written() -> None:
    assert parse_rotation_record(record_manifest(RECORD)) == RECORD
    assert parse_node_inventory(inventory_manifest(INVENTORY)) == INVENTORY


def test_a_time_without_a_zone_is_refused_with_its_path() -> None:
    manifest = inventory_manifest(INVENTORY)
    manifest["spec"]["observed"][1]["from"] = "2026-01-01T06:00:00"
    with pytest.raises(ShapeError, match=r"spec.observed\[1\].from.*2026-01-01T06:00:00"):
        parse_node_inventory(manifest)


def test_a_node_has_one_name_for_its_end_and_one_for_each_other_attempt() -> None:
    later = replace(RECORD.times, started_at=at(23))
    failed = replace(RECORD, outcome=Outcome.FAILED)
    assert record_name(replace(RECORD, outcome=Outcome.EXPIRED, times=later)) == record_name(RECORD)
    assert record_name(replace(failed, outcome=Outcome.CANCELLED)) == record_name(failed)
    assert len({*map(record_name, (RECORD, failed, replace(failed, times=later)))}) == 3


@pytest.mark.parametrize(("seconds", "text"), [(90_000, "1d1h"), (3_720, "1h2m"), (61, "1m1s")])
def test_kubectl_gets_a_readable_age(seconds: int, text: str) -> None:
    manifest = record_manifest(replace(RECORD, node=replace(RECORD.node, age_seconds=seconds)))
    assert manifest["metadata"]["annotations"] == {"noderotation.io/node-age": text}


def test_all_time_that_is_not_covered_is_declared() -> None:
    assert declared_gaps(INVENTORY, at(0), at(12)) == [
        Gap(at(0), at(1), model.NOT_RECORDING),
        Gap(at(1), at(2), model.PRUNED),
        Gap(at(4), at(6), model.NOT_OBSERVED),
        Gap(at(7), at(8), model.NOT_WRITTEN),
        Gap(at(9), at(12), model.UNCONFIRMED),
    ]
    assert declared_gaps(INVENTORY, at(5), at(7)) == [Gap(at(5), at(6), model.NOT_OBSERVED)]


def test_an_open_gap_lasts_until_now() -> None:
    inventory = replace(INVENTORY, gaps=(Gap(at(9), None, model.NOT_GOVERNED),), pruned_before=None)
    assert declared_gaps(inventory, at(8), at(12)) == [Gap(at(9), at(12), model.NOT_GOVERNED)]
