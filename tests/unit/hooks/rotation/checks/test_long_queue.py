"""Tests a Recreate whose workloads cannot be read in a cluster with many unscheduled Pods."""

from dataclasses import replace

import pytest

from hooks.rotation.checks.may_start.candidate import Candidate, Reservations, Situation
from hooks.rotation.checks.may_start.long_queue import no_unscheduled_pods_in_long_queue
from hooks.rotation.checks.may_start.replacements import UNSCHEDULED_SAMPLE
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.policy import OnLastChance, Safety
from hooks.rotation.model.reader import ReadFailure
from hooks.rotation.model.reasons import Reason
from tests.support.rotation.drift_soak import POLICY, POOL
from tests.support.rotation.health_objects import NOW, claim, pod, reader_of
from tests.support.rotation.observations import observed


@pytest.mark.parametrize(("last_chance", "reason"), [(False, Reason.HEALTH_UNKNOWN), (True, None)])
def test_a_failed_read_blocks_the_node_until_its_last_chance(
    last_chance: bool, reason: Reason | None
) -> None:
    policy = replace(POLICY, recreate=True, safety=Safety(on_last_chance=OnLastChance.ROTATE))
    old = claim("old")
    queue = (pod(f"batch-{n}", "", phase="Pending") for n in range(UNSCHEDULED_SAMPLE))
    reader = reader_of(pod("db-0"), *queue, error=ReadFailure("timed out"))
    situation = Situation(observed(NOW, POOL, (policy,), (old,)), policy)
    reservations = Reservations(situation, reader)
    candidate = Candidate(
        situation, reader, reservations, old, Mode.RECREATE, pressed_by_queue=last_chance
    )
    blocker = no_unscheduled_pods_in_long_queue(candidate)
    assert (blocker and blocker.reason) == reason
