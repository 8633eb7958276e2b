"""The sync hook of RotationPolicies: what holds for all of its fixtures."""

import copy
import json
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

import pytest
from jsonschema import Draft202012Validator

from hooks import names
from hooks.protocol.errors import ShapeError
from hooks.sync.rotationpolicy import sync
from tests.support.checkout import FIXTURES
from tests.support.hook_calls.fixtures import ROTATIONPOLICY, load, paths
from tests.support.objects.world import Json
from tests.support.protocol.policies import FORMATS, schema
from tests.support.seed_settings import surge_only
from tests.support.servers.policy_hook import answer, unknown

RECORDING = FIXTURES / "metacontroller" / "policy-status.jsonl"
ACCEPTED = "The policy is valid and does not conflict with another policy."
STATUS = schema()["properties"]["status"]
VALID = Draft202012Validator(STATUS, format_checker=FORMATS)

every_fixture = pytest.mark.parametrize("name", paths(ROTATIONPOLICY))


class Call(NamedTuple):
    """A fixture, as far as this hook goes."""

    request: Json
    now: datetime
    answer: Json


def call(name: str) -> Call:
    """Read a fixture."""
    one = load(ROTATIONPOLICY, name)
    return Call(one.request, datetime.fromisoformat(one.now), one.expected["answer"])


@every_fixture
def test_a_status_is_of_the_generation_that_was_sent_and_ready_only_if_accepted(name: str) -> None:
    request, _, told = call(name)
    condition, *others = told["status"]["conditions"]
    halted = any(pool.get("halted") for pool in told["status"]["pools"])
    returned = any(pool.get("returnedNodes") for pool in told["status"]["pools"])
    assert [other["type"] for other in others] == ["Halted"] * halted + ["Returned"] * returned
    assert condition["status"] == ("True" if condition["reason"] == "Accepted" else "False")
    assert told["status"]["observedGeneration"] == request["parent"]["metadata"]["generation"]
    assert told.keys() == {"status", "children", "resyncAfterSeconds"}


@every_fixture
def test_the_api_server_stores_a_status_as_it_is_answered(name: str) -> None:
    status = call(name).answer["status"]
    assert list(VALID.iter_errors(status)) == []
    assert unknown(status, STATUS) == []


def with_status(request: Json, status: Json) -> Json:
    """What Metacontroller sends once the status is written."""
    later = copy.deepcopy(request)
    later["parent"]["status"] = status
    later["parent"]["metadata"]["resourceVersion"] = "later"
    own = later["parent"]["metadata"]["name"]
    later["related"][names.ROTATIONPOLICY_GROUP][own] = later["parent"]
    return later


@every_fixture
def test_the_own_status_write_brings_one_call_whose_answer_is_the_same(name: str) -> None:
    stored = call(name)
    later = with_status(stored.request, stored.answer["status"])
    assert answer(later, stored.now) == stored.answer


@every_fixture
def test_until_the_time_that_the_answer_names_only_that_time_gets_nearer(name: str) -> None:
    stored = call(name)
    later = with_status(stored.request, stored.answer["status"])
    wait = timedelta(seconds=stored.answer["resyncAfterSeconds"])
    for part in (wait / 3, wait - timedelta(microseconds=1)):
        assert answer(later, stored.now + part)["status"] == stored.answer["status"]


def days_of_edges(stored: Call) -> list[datetime]:
    """When the status of the base policy changes within three days, going by its answers alone."""
    now, changes, status = stored.now, [], stored.answer["status"]
    while now < stored.now + timedelta(days=3):
        told = answer(with_status(stored.request, status), now)
        if told["status"] != status:
            changes.append(now)
            status = told["status"]
        now += timedelta(seconds=told["resyncAfterSeconds"])
    return changes


def test_a_status_changes_when_its_window_opens_and_closes_and_not_in_between() -> None:
    edges = [edge.strftime("%d %H:%M:%S") for edge in days_of_edges(call("idle"))]
    assert edges == [
        "29 22:00:00",
        "30 18:00:00",
        "30 22:00:00",
        "01 18:00:00",
        "01 22:00:00",
        "02 18:00:00",
    ]


def body(name: str = "tie") -> Json:
    return copy.deepcopy(call(name).request)


def test_the_same_world_gives_the_same_bytes_in_whatever_order_it_comes() -> None:
    now = call("tie-on-one-of-two").now
    request = body("tie-on-one-of-two")
    turned = body("tie-on-one-of-two")
    turned["related"] = {
        group: dict(reversed(things.items()))
        for group, things in reversed(turned["related"].items())
    }
    assert sync(json.dumps(request).encode(), now) == sync(json.dumps(turned).encode(), now)


def test_the_parent_counts_where_the_related_copy_of_it_is_older_or_missing() -> None:
    stored = call("idle")
    older: tuple[Json, ...] = (
        {},
        {"api": call("invalid-time-zone").request["parent"]},
    )
    for related in older:
        request = copy.deepcopy(stored.request)
        request["related"][names.ROTATIONPOLICY_GROUP] = related
        assert answer(request, stored.now) == stored.answer


def test_the_recorded_request_is_understood_once_it_has_the_policies_too() -> None:
    for line in RECORDING.read_text(encoding="utf-8").splitlines():
        request = json.loads(line)["request"]
        with pytest.raises(ShapeError, match=r"^related\.RotationPolicy\..*: is missing$"):
            answer(request, call("idle").now)
        request["parent"]["spec"] = surge_only(request["parent"]["spec"])
        policies = {"all": request["parent"]}
        request["related"][names.ROTATIONPOLICY_GROUP] = policies
        status = answer(request, datetime(2026, 11, 29, 20, 18, 30, tzinfo=UTC))["status"]
        recorded = request["parent"]["status"]
        assert status.keys() >= recorded.keys()
        assert status["conditions"] == [recorded["conditions"][0] | {"message": ACCEPTED}]
        assert [(pool["name"], pool["phase"], pool["nodeClaim"]) for pool in status["pools"]] == [
            ("api", "Draining", "api-dz5l4")
        ]


def without(path: str) -> Json:
    request = body()
    *steps, last = path.split("/")
    holder = request
    for step in steps:
        holder = holder[step]
    del holder[last]
    return request


@pytest.mark.parametrize(
    ("request_body", "field"),
    [
        ({}, "parent"),
        ([], "body"),
        (without("parent"), "parent"),
        (without("parent/metadata"), "parent.metadata"),
        (without("parent/metadata/name"), "parent.metadata.name"),
        (without("related"), "related"),
        (
            {**body(), "related": {names.ROTATIONPOLICY_GROUP: {}}},
            f"related.{names.NODEPOOL_GROUP}",
        ),
        (
            {**body(), "related": {names.NODEPOOL_GROUP: {}}},
            f"related.{names.ROTATIONPOLICY_GROUP}",
        ),
        (
            {
                **body(),
                "related": {names.ROTATIONPOLICY_GROUP: {}, names.NODEPOOL_GROUP: {"a": {}}},
            },
            f"related.{names.NODEPOOL_GROUP}.a.metadata",
        ),
    ],
)
def test_a_malformed_request_names_its_field(request_body: object, field: str) -> None:
    with pytest.raises(ShapeError) as caught:
        sync(json.dumps(request_body).encode(), call("tie").now)
    assert caught.value.field == field


def test_empty_and_null_groups_are_none() -> None:
    stored = call("selects-nothing")
    nothing: tuple[Json | None, ...] = ({}, None)
    for empty in nothing:
        request = copy.deepcopy(stored.request)
        request["related"][names.NODEPOOL_GROUP] = empty
        assert answer(request, stored.now) == stored.answer
