"""Tests that the Events of workload safety stay within the size limit when they concern many Pods."""

import pytest

from hooks.rotation.checks.may_move.hazards import HAZARD_REASONS, Hazard, blocking_hazard
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import DEFAULT_POLICY
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import MAX_NOTE_BYTES
from hooks.rotation.reports.safety_events import forced_drain_events
from tests.support.rotation.health_objects import NOW, claim

POOL = Pool(name="api", uid="api")


def test_the_warnings_of_a_last_chance_name_each_of_250_pods() -> None:
    details = [f"Pod shop/db-{n} has karpenter.sh/do-not-disrupt" for n in range(250)]
    hazards = [Hazard(Reason.POD_PROTECTED, detail) for detail in details]
    events = list(forced_drain_events(DEFAULT_POLICY, POOL, claim("old"), hazards, NOW))
    advice = ". Check that the affected workloads recover after the drain."
    assert all(event.note.endswith(advice) for event in events)
    parts = [
        event.note.partition("let a node expire. ")[2].removesuffix(advice) for event in events
    ]
    assert ". ".join(parts).split(". ") == details
    assert len({event.name for event in events}) == len(events) < 20
    assert max(len(event.note) for event in events) <= MAX_NOTE_BYTES


@pytest.mark.parametrize("reason", HAZARD_REASONS)
def test_the_warning_of_a_skipped_node_keeps_its_advice_with_250_pods(reason: Reason) -> None:
    hazards = [Hazard(reason, f"Pod shop/{'x' * 100}-{n} is protected") for n in range(250)]
    summary = blocking_hazard(hazards, DEFAULT_POLICY, claim("old"), NOW, last_chance=False)
    assert summary is not None
    assert "; and 247 more. " in summary.detail
    assert summary.detail.endswith(f". {reason.traits.event_advice}")
    assert len(summary.detail) < MAX_NOTE_BYTES
