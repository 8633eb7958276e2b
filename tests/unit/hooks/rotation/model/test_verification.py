"""Tests that the phases of a verification are read from, and stored as, the released JSON."""

import json
from dataclasses import fields

import pytest

from hooks.protocol.records import valid_record
from hooks.rotation.model.records import VerificationPhase, VerificationRecord
from hooks.rotation.state.records import to_annotation

START = '{"claim":"old","started":"2026-11-29T19:58:00Z",'
WORKLOADS = '"workloads":[["shop","Deployment","web",3]],'
NODES = '"old":["ami-good"],"new":["ami-new"],"successor":"new","surge":false,'
COMPLETED = '"completed":"2026-11-29T19:59:30Z",'
RECOVERING = (
    f'{START}{WORKLOADS}{NODES}"canary":true,{COMPLETED}"proven":true,'
    '"outdated":true,"startups":[["Deployment shop/web",600]],"waiting":true,"versions":"0a1b2c"}'
)
SOAKING = (
    f'{START}{WORKLOADS}{NODES}"canary":true,{COMPLETED}"recovered":"2026-11-29T20:01:00Z",'
    '"proven":false,"outdated":true,"startups":[["Deployment shop/web",600]],"versions":"0a1b2c"}'
)
VERIFIED = f'{START}{NODES}{COMPLETED}"outdated":true}}'
EXCUSED = f'{START}"unsteady":["0a1b2c"],"pool":"spot"}}'
VERIFIED_CANARY = f'{START}{NODES}{COMPLETED}"proven":false,"outdated":true}}'


def parsed(text: str) -> VerificationRecord:
    move = valid_record(VerificationRecord, text)
    assert move is not None
    return move


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        pytest.param(RECOVERING, VerificationPhase.RECOVERING, id="recovering"),
        pytest.param(SOAKING, VerificationPhase.SOAKING, id="soaking"),
        pytest.param(VERIFIED, VerificationPhase.VERIFIED, id="verified"),
        pytest.param(EXCUSED, VerificationPhase.VERIFIED, id="with the past of its workloads"),
        pytest.param(VERIFIED_CANARY, VerificationPhase.VERIFIED, id="verified canary"),
    ],
)
def test_a_phase_is_stored_as_it_was_read(text: str, kind: VerificationPhase) -> None:
    assert parsed(text).phase is kind
    assert to_annotation(parsed(text)) == text


def test_the_records_above_have_every_field() -> None:
    """The next test then shows whether a verified rotation forgets a new field."""
    of_phases = {*json.loads(RECOVERING), *json.loads(SOAKING), *json.loads(EXCUSED)}
    assert of_phases == {each.name for each in fields(VerificationRecord)}


def test_a_verified_rotation_remembers_only_whether_its_revision_was_unproven() -> None:
    assert to_annotation(parsed(SOAKING).verified()) == VERIFIED_CANARY
    assert to_annotation(parsed(RECOVERING).verified()) == VERIFIED
