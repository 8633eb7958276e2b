"""Tests what ends a halt: a new node that stays Ready, a recovery, or a test in a later window."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks import names
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.policy import DEFAULT_POLICY, Policy
from hooks.rotation.model.records import Revision, Workload
from hooks.rotation.model.trial import Failure, Halt, Trial
from hooks.rotation.trust.halt import review_halt
from tests.support.rotation.health_objects import MINUTE, NOW, claim, reader_of
from tests.support.rotation.moved import moved
from tests.support.rotation.repair_objects import HOUR, NOW_OPEN, PLAIN
from tests.support.rotation.views import view_of

STARTED = NOW - 60 * MINUTE
NEW = Revision("ami-new")
FAILED = Trial(STARTED, Revision("ami-good"), NEW, ("failed",))
DB = Workload("shop", "StatefulSet", "db", 1)


def halt_ends(node: str, ready_for: int, failed_after: int) -> bool:
    """Return whether the halt ends when only ``node`` is Ready. The times are in minutes."""
    failures = Halt(1, STARTED + failed_after * MINUTE, FAILED, Failure.NOT_READY)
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
def test_pods_that_had_worked_must_soak_again_unless_the_revision_is_outdated(
    soak: int, drifted: bool, ends: bool
) -> None:
    """The Pod has been Ready for 40 minutes. ``soak`` is in minutes."""
    failures = Halt(1, NOW - 50 * MINUTE, FAILED, workloads=(DB,), worked_for=60)
    reader = reader_of(moved("db-0", "failed"), wanted={"db": 1})
    view = view_of(reader, claim("failed", STARTED, revision=NEW, drifted=drifted))
    policy = replace(DEFAULT_POLICY, drift_soak=timedelta(minutes=soak))
    upkeep = review_halt(view, policy, failures)
    assert (upkeep.annotations == {names.VERIFICATION_FAILED: None}) is ends


IN_A_WINDOW = replace(PLAIN, windows=(NOW_OPEN,))
SCALED_AWAY = Halt(1, NOW - 12 * HOUR, replace(FAILED, since=NOW - 13 * HOUR), workloads=(DB,))


@pytest.mark.parametrize(
    ("halt", "policy", "ends"),
    [
        pytest.param(SCALED_AWAY, IN_A_WINDOW, True, id="a move"),
        pytest.param(SCALED_AWAY, PLAIN, False, id="no window is open"),
        pytest.param(replace(SCALED_AWAY, at=NOW - HOUR), IN_A_WINDOW, False, id="the same window"),
        pytest.param(SCALED_AWAY, replace(IN_A_WINDOW, move_first=False), False, id="no way back"),
        pytest.param(replace(SCALED_AWAY, worked_for=60), IN_A_WINDOW, False, id="under load"),
        pytest.param(
            replace(SCALED_AWAY, failure=Failure.NOT_READY), IN_A_WINDOW, False, id="NotReady"
        ),
        pytest.param(
            replace(SCALED_AWAY, failure=Failure.NOT_JOINED), IN_A_WINDOW, True, id="not joined"
        ),
    ],
)
def test_a_later_window_ends_a_halt_only_if_it_can_repeat_the_failure_without_harm(
    halt: Halt, policy: Policy, ends: bool
) -> None:
    view = view_of(reader_of(), claim("old", revision=FAILED.old, drifted=True))
    upkeep = review_halt(view, policy, halt)
    assert (upkeep.annotations == {names.VERIFICATION_FAILED: None}) is ends
