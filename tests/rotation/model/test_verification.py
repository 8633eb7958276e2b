"""Tests that the phases of a verification are read from, and stored as, the released JSON."""

from __future__ import annotations

import json
from dataclasses import fields

import pytest

from hooks.protocol.records import valid_record
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.model.verification import Recovering, Soaking, Verified, phase_of
from hooks.rotation.state.records import to_annotation

START = '{"claim":"old","started":"2026-11-29T19:58:00Z",'
WORKLOADS = '"workloads":[["shop","Deployment","web",3]],'
NODES = '"old":["ami-good"],"new":["ami-new"],"successor":"new","template":"1","surge":false,'
COMPLETED = '"completed":"2026-11-29T19:59:30Z",'
RECOVERING = (
    f'{START}{WORKLOADS}{NODES}"canary":true,{COMPLETED}"relapsed":true,"drifted":true,"proven":true,'
    '"outdated":true,"startups":[["Deployment shop/web",600]],"waiting":true,'
    '"stalled":"Deployment shop/web","versions":"0a1b2c"}'
)
SOAKING = (
    f'{START}{WORKLOADS}{NODES}"canary":true,{COMPLETED}"recovered":"2026-11-29T20:01:00Z",'
    '"relapsed":true,"drifted":true,"proven":false,"outdated":true,'
    '"startups":[["Deployment shop/web",600]],"stalled":"Deployment shop/web","versions":"0a1b2c"}'
)
VERIFIED = f'{START}{NODES}{COMPLETED}"drifted":true,"outdated":true}}'
EXCUSED = f'{START}"unsteady":["0a1b2c"],"slow_anywhere":["3d4e5f"],"pool":"spot"}}'
VERIFIED_CANARY = f'{START}{NODES}{COMPLETED}"drifted":true,"proven":false,"outdated":true}}'


def parsed(text: str) -> VerificationRecord:
    move = valid_record(VerificationRecord, text)
    assert move is not None
    return move


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        pytest.param(RECOVERING, Recovering, id="recovering"),
        pytest.param(SOAKING, Soaking, id="soaking"),
        pytest.param(VERIFIED, Verified, id="verified"),
        pytest.param(EXCUSED, Verified, id="with the past of its workloads"),
        pytest.param(VERIFIED_CANARY, Verified, id="verified canary"),
    ],
)
def test_a_phase_is_stored_as_it_was_read(text: str, kind: type) -> None:
    phase = phase_of(parsed(text))
    assert type(phase) is kind
    assert to_annotation(phase.to_record()) == text


def test_each_field_of_the_record_belongs_to_a_phase() -> None:
    """A new field must be added to the records above, and so to the phases that keep it."""
    of_phases = {*json.loads(RECOVERING), *json.loads(SOAKING), *json.loads(EXCUSED)}
    # Only the watch stores `hosts`.
    assert of_phases == {each.name for each in fields(VerificationRecord)} - {"hosts"}


def test_a_verified_rotation_remembers_only_whether_its_revision_was_unproven() -> None:
    assert to_annotation(Verified.of(parsed(SOAKING)).to_record()) == VERIFIED_CANARY
    assert to_annotation(Verified.of(parsed(RECOVERING)).to_record()) == VERIFIED
