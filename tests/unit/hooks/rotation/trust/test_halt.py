"""Tests how long a new node must stay Ready to end a halt that a NotReady node has caused."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks import names
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.policy import DEFAULT_POLICY
from hooks.rotation.model.records import FailedRotations, Revision, VerificationRecord, Workload
from hooks.rotation.trust.halt import review_halt
from tests.support.rotation.health_objects import MINUTE, NOW, claim, reader_of
from tests.support.rotation.moved import moved
from tests.support.rotation.views import view_of

STARTED = NOW - 60 * MINUTE
NEW = Revision("ami-new")
MOVE = VerificationRecord(
    "old", STARTED, old=Revision("ami-good"), new=NEW, successor="failed", canary=True
)


def halt_ends(node: str, ready_for: int, failed_after: int) -> bool:
    """Return whether the halt ends when only ``node`` is Ready. The times are in minutes."""
    failures = FailedRotations(1, STARTED + failed_after * MINUTE, MOVE, node_failed=True)
    reader = reader_of(nodes=[Node(node, ready=True, ready_since=NOW - ready_for * MINUTE)])
    claims = (claim(name, STARTED, revision=NEW) for name in ("failed", "another"))
    upkeep = review_halt(view_of(reader, *claims), DEFAULT_POLICY, failures)
    return upkeep.annotations == {names.VERIFICATION_FAILED: None}


@pytest.mark.parametrize(("ready_for", "ends"), [(5, False), (11, False), (12, True)])
def test_another_node_must_last_as_long_as_the_failed_node_did(ready_for: int, ends: bool) -> None:
    assert halt_ends("another", ready_for, failed_after=12) is ends


@pytest.mark.parametrize(("ready_for", "ends"), [(2, False), (4, False), (5, True)])
def test_another_node_must_last_for_the_soak_even_if_the_failure_came_sooner(
    ready_for: int, ends: bool
) -> None:
    assert halt_ends("another", ready_for, failed_after=2) is ends


@pytest.mark.parametrize(("ready_for", "ends"), [(4, False), (5, True)])
def test_the_failed_node_itself_only_needs_to_last_for_the_soak(ready_for: int, ends: bool) -> None:
    assert halt_ends("failed", ready_for, failed_after=12) is ends


@pytest.mark.parametrize(
    ("soak", "drifted", "ends"), [(1200, False, False), (30, False, True), (1200, True, True)]
)
def test_pods_that_failed_in_the_drift_soak_must_soak_again_unless_the_revision_is_outdated(
    soak: int, drifted: bool, ends: bool
) -> None:
    """The Pod has been Ready for 40 minutes. ``soak`` is in minutes."""
    record = replace(MOVE, workloads=(Workload("shop", "StatefulSet", "db", 1),))
    failures = FailedRotations(1, NOW - 50 * MINUTE, record, during_soak=True)
    reader = reader_of(moved("db-0", "failed"), wanted={"db": 1})
    view = view_of(reader, claim("failed", STARTED, revision=NEW, drifted=drifted))
    policy = replace(DEFAULT_POLICY, drift_soak=timedelta(minutes=soak))
    upkeep = review_halt(view, policy, failures)
    assert (upkeep.annotations == {names.VERIFICATION_FAILED: None}) is ends
