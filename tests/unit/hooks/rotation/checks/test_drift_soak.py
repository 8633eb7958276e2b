"""Tests how many nodes a rollout may rotate before its revision has soaked."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_start.drift_soak import last_overtaken_soak, read_soak_starts
from hooks.rotation.checks.may_start.node_checks import new_revision_has_soaked
from hooks.rotation.health.versions import version_hashes
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Exclusion, Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.urgent import UrgentRequest
from tests.support.objects.lanes import with_lane
from tests.support.rotation.drift_soak import HOUR, POLICY, POOL, SOAK, drifted, node
from tests.support.rotation.health_objects import NOW, pod, reader_of
from tests.support.rotation.moved import trial
from tests.support.rotation.observations import observed
from tests.support.rotation.repair_objects import stopped


def blocker_of(
    *claims: Claim, pool: Pool = POOL, policy: Policy = POLICY, nodes: tuple[Node, ...] = ()
) -> StartBlocker | None:
    """Return the blocker of the first NodeClaim."""
    obs = replace(observed(NOW, pool, (policy,), claims), nodes=nodes)
    return new_revision_has_soaked(Situation(obs, policy), claims[0])


FIRST = node("first", 2 * HOUR)


@pytest.mark.parametrize(
    ("old", "new", "waits"),
    [(3, 0, False), (3, 1, True), (18, 1, True), (19, 1, False), (18, 2, True)],
)
def test_a_tenth_of_the_nodes_and_at_least_one_get_the_revision(
    old: int, new: int, waits: bool
) -> None:
    blocker = blocker_of(*drifted(old), *(node(f"new-{n}", 2 * HOUR) for n in range(new)))
    assert (blocker is not None) is waits


def test_the_wait_ends_when_the_oldest_new_node_has_soaked() -> None:
    blocker = blocker_of(*drifted(3), FIRST, node("second", HOUR))
    assert blocker is not None
    assert (blocker.reason, blocker.until) == (Reason.DRIFT_SOAK, FIRST.created + SOAK)
    assert blocker_of(*drifted(3), node("first", SOAK), node("second", HOUR)) is None


def test_a_soaked_image_does_not_vouch_for_that_of_another_architecture() -> None:
    assert blocker_of(*drifted(3), node("amd", SOAK), node("arm", HOUR, "new-arm"))


def test_a_closed_node_does_not_soak() -> None:
    closed = Node("faulty", closed_for="old-0")
    assert blocker_of(*drifted(3), node("faulty", 2 * SOAK), nodes=(closed,))


@pytest.mark.parametrize("mode", [Mode.SURGE, Mode.RECREATE])
def test_a_running_rotation_counts_before_it_has_a_new_node(mode: Mode) -> None:
    pool = with_lane(POOL, 2, anchor="old-1", mode=mode, delete_decided=mode is Mode.RECREATE)
    assert blocker_of(*drifted(3), pool=pool)
    assert blocker_of(*drifted(3), node("rolled-back", 2 * SOAK), pool=pool) is None


@pytest.mark.parametrize(("old", "waits"), [(19, True), (20, False)])
def test_an_old_node_and_its_successor_count_once(old: int, waits: bool) -> None:
    first, second, *others = drifted(old)
    pool = with_lane(POOL, 2, anchor=second.name)
    blocker = blocker_of(first, replace(second, surge_claim="first"), *others, FIRST, pool=pool)
    assert (blocker is not None) is waits


def test_a_rotation_whose_old_node_is_draining_counts_once() -> None:
    pool = with_lane(POOL, 2, anchor="gone", delete_decided=True)
    assert blocker_of(*drifted(19), FIRST, pool=pool) is None


def test_short_lived_new_nodes_do_not_stall_the_rollout() -> None:
    rested = with_lane(POOL, last_rotation_at=NOW - SOAK)
    assert blocker_of(*drifted(3), FIRST, pool=rested) is None


def test_the_age_ends_the_wait() -> None:
    assert not blocker_of(*drifted(3), FIRST, policy=replace(POLICY, age_threshold=90 * HOUR))


def overdue(*others: Claim, policy: Policy = POLICY, pods: Sequence[Pod] = ()) -> bool:
    """Return whether a node that has passed its drift deadline still waits for the soak."""
    old = node("old", 200 * HOUR, "old", drifted=True, drifted_at=NOW - 130 * HOUR)
    policy = replace(policy, drift_deadline=120 * HOUR)
    record = trial(since=old.drifted_at, versions=version_hashes(pods), loaded=NOW - 42 * HOUR)
    obs = observed(NOW, replace(POOL, trial=record), (policy,), (old, FIRST, *others))
    starts = read_soak_starts(reader_of(*pods), obs, policy)
    situation = Situation(obs, policy).with_soak_starts(starts)
    return new_revision_has_soaked(situation, old) is not None


def test_the_drift_deadline_ends_only_a_soak_that_newer_images_have_overtaken() -> None:
    last_night = node("earlier", 42 * HOUR, "earlier", drifted=True, drifted_at=NOW - 5 * HOUR)
    assert overdue()
    assert not overdue(last_night)
    assert overdue(replace(last_night, created=NOW - 30 * HOUR)), "Karpenter has added it by day"
    assert overdue(
        last_night, policy=replace(POLICY, exclusions=(Exclusion(NOW - 99 * HOUR, NOW),))
    )
    assert overdue(last_night, pods=[stopped("db-0", node="earlier")])


def test_an_early_rotation_and_only_an_urgent_request_need_no_soak() -> None:
    early = with_lane(POOL, anchor="old-0")
    assert not blocker_of(*drifted(3), FIRST, pool=early, policy=replace(POLICY, rotate_ahead=True))
    assert blocker_of(*drifted(3), FIRST, pool=replace(POOL, due_before=NOW))
    request = UrgentRequest(NOW, NOW + HOUR, frozenset({"old-0"}))
    assert not blocker_of(*drifted(3), FIRST, pool=replace(POOL, rotate_now=request))


def test_a_closed_node_has_overtaken_no_soak() -> None:
    old = node("old", 200 * HOUR, "old", drifted=True, drifted_at=NOW - 130 * HOUR)
    last_night = node("earlier", 42 * HOUR, "earlier", drifted=True, drifted_at=NOW - 5 * HOUR)
    policy = replace(POLICY, drift_deadline=120 * HOUR)
    obs = observed(NOW, POOL, (policy,), (old, last_night))
    assert last_overtaken_soak(obs, policy, {}) == last_night.created
    closed = replace(obs, nodes=(Node("earlier", closed_for="old"),))
    assert last_overtaken_soak(closed, policy, {}) == ALWAYS


def test_a_revision_from_before_the_drift_soaks_without_a_load() -> None:
    old = node("old", 99 * HOUR, "old", drifted=True, drifted_at=NOW - 40 * HOUR)
    reader = reader_of(pod("db-0", "old"), wanted={"db": 1})
    before = node("before", 50 * HOUR)
    after = node("after", 30 * HOUR, "newer")
    obs = observed(NOW, POOL, (POLICY,), (old, before, after))
    assert read_soak_starts(reader, obs, POLICY) == {"before": before.created, "after": NEVER}
