"""Any bytes get an answer, and so does whatever stands in a review or in an object that it is about."""

import json
from typing import Any

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st
from structlog.testing import capture_logs

from hooks.admission.eviction import EvictionReview
from tests.support.api.live import Live
from tests.support.drain.webhook import NOW, SETTINGS, Asked, application
from tests.support.objects.singleton import cluster, deployment, evicted, put, replica_set, review
from tests.support.sizes import sized

JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=8),
    lambda inner: (
        st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=8), inner, max_size=3)
    ),
    max_leaves=8,
)


@pytest.fixture(scope="module")
def alone(tmp_path_factory: pytest.TempPathFactory, nobody: str) -> Asked:
    """The application where no API server answers."""
    return Asked(application(tmp_path_factory.mktemp("alone"), nobody))


ANYTHING = settings(
    max_examples=sized(25, soak=100), suppress_health_check=[HealthCheck.function_scoped_fixture]
)


def is_answered(asked: Asked, raw: bytes) -> bool:
    status, answer = asked.post(raw)
    if status == 400:
        assert answer["error"]["code"] == "WrongShape"
        return False
    assert (status, answer["kind"]) == (200, "AdmissionReview")
    assert answer["response"]["uid"]
    return True


@ANYTHING
@given(raw=st.binary(max_size=200))
def test_any_bytes_get_an_answer(alone: Asked, raw: bytes) -> None:
    assert not is_answered(alone, raw)


@ANYTHING
@given(value=JSON)
def test_any_json_gets_an_answer(alone: Asked, value: Any) -> None:
    is_answered(alone, json.dumps(value).encode())
    is_answered(alone, json.dumps({"request": value}).encode())


PLACES = ("", ".object", ".object.metadata", ".object.metadata.name", ".object.deleteOptions",
          ".object.deleteOptions.preconditions", ".object.deleteOptions.dryRun", ".name",
          ".namespace", ".resource", ".resource.resource", ".subResource", ".operation", ".dryRun",
          ".options", ".userInfo", ".oldObject")  # fmt: skip


@ANYTHING
@given(place=st.sampled_from(PLACES[1:]), value=JSON)
def test_whatever_stands_in_a_review_its_uid_is_answered(
    alone: Asked, place: str, value: Any
) -> None:
    assert is_answered(alone, json.dumps(put(review(), f"request{place}", value)).encode())


@ANYTHING
@given(data=st.data())
def test_a_review_that_was_damaged_gets_an_answer(alone: Asked, data: st.DataObject) -> None:
    raw = bytearray(json.dumps(review()).encode())
    for _ in range(data.draw(st.integers(1, 4))):
        raw[data.draw(st.integers(0, len(raw) - 1))] = data.draw(st.integers(0, 255))
    cut = data.draw(st.integers(0, len(raw)))
    is_answered(alone, bytes(raw))
    is_answered(alone, bytes(raw[:cut]))


FIELDS = ("metadata", "metadata.uid", "metadata.annotations", "metadata.ownerReferences",
          "metadata.deletionTimestamp", "metadata.generation", "metadata.resourceVersion", "spec",
          "spec.replicas", "spec.paused", "spec.strategy", "spec.strategy.type",
          "spec.strategy.rollingUpdate", "spec.strategy.rollingUpdate.maxSurge", "spec.template",
          "spec.template.metadata", "status", "status.conditions", "status.phase",
          "status.readyReplicas", "status.observedGeneration")  # fmt: skip


@ANYTHING
@given(which=st.integers(0, 2), field=st.sampled_from(FIELDS), value=JSON)
@example(which=2, field="metadata.generation", value=None)
def test_whatever_stands_in_an_object_the_review_is_answered(
    which: int, field: str, value: Any
) -> None:
    things = [evicted(), replica_set(), deployment()]
    named = cluster(*things)
    kind = ("pods", "replicasets", "deployments")[which]
    (key,) = named[kind]
    named[kind][key] = put(things[which], field, value)
    live = Live(named)
    hook = EvictionReview(SETTINGS, live.within, lambda: NOW)
    with capture_logs() as lines:
        answer = json.loads(hook(json.dumps(review()).encode(), deadline=0.0))
    assert answer["response"]["uid"] == review()["request"]["uid"]
    assert [line["event"] for line in lines if line["log_level"] == "error"] == []
