"""The bytes of an answer: strict, in one order, and with nothing in it that JSON doesn't know."""

from datetime import timedelta
from types import MappingProxyType
from typing import cast

import pytest

from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.reasons import Reason
from hooks.sync.nodepool import render, to_seconds


@pytest.mark.parametrize(
    ("span", "number"),
    [
        (timedelta(seconds=60), "60"),
        (timedelta(seconds=1), "1"),
        (timedelta(seconds=29, milliseconds=500), "29.5"),
        (timedelta(microseconds=1_000_001), "1.000001"),
    ],
)
def test_whole_seconds_are_integers(span: timedelta, number: str) -> None:
    assert repr(to_seconds(span)) == number
    body = render(Decision(Step.AWAIT_SUCCESSOR, Reason.FROZEN, resync_after=span))
    assert body == f'{{"attachments":[],"resyncAfterSeconds":{number}}}'.encode()


def test_annotations_are_sorted_and_null_removes() -> None:
    decision = Decision(Step.START, Reason.FROZEN, annotations={"b": None, "a": "x"})
    assert render(decision) == (
        b'{"annotations":{"a":"x","b":null},"attachments":[],"resyncAfterSeconds":60}'
    )


def _listing(pod: MappingProxyType[str, object]) -> Decision:
    return Decision(Step.AWAIT_SUCCESSOR, Reason.FROZEN, placeholder=pod)


def test_any_mapping_will_do_and_nothing_else() -> None:
    pod = MappingProxyType({"kind": "Pod", "spec": MappingProxyType({})})
    assert b'[{"kind":"Pod","spec":{}}]' in render(_listing(pod))
    alien = cast("MappingProxyType[str, object]", MappingProxyType({"x": object()}))
    with pytest.raises(TypeError, match="A value of type object cannot be written to the JSON"):
        render(_listing(alien))
