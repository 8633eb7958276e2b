"""Tests which NodePools may provide a successor, and what a policy without a usable one reports."""

import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from fractions import Fraction

import pytest

from hooks import names
from hooks.customize.rotationpolicy import customize
from hooks.rotation.checks.may_start.other_pools import pools_to_read
from hooks.rotation.checks.may_start.successor_pools import choose_pools, successor_pool_findings
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import Observation, RotationSettings, observe
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.selectors import Requirement, Selector
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.reports.status import status_of
from hooks.rotation.successor.merged_pools import merge_pools
from noderotation.forecast.model.engine.fleet import Fleet
from tests.support.objects import world

NOW = datetime(2026, 12, 7, tzinfo=UTC)
POLICY = Policy("all", Selector(), (), move_first=True, successor_pools=Selector((("to", "yes"),)))
OWN = Pool("own")
SPOT = Pool("spot", labels={"to": "yes"}, weight=10)
HALT = Halt(1, NOW, Trial(NOW))
RETIRED = {"cpu": Fraction(0)}


def seen_by(own: Pool, *policies: Policy) -> Observation:
    settings = RotationSettings()
    return observe(NOW, own, policies=policies, claims=(), nodes=(), pods=(), settings=settings)


def chosen(own: Pool, *others: Pool, failures: int = 0, pods: tuple[Pod, ...] = ()) -> list[str]:
    fleet = Fleet(
        policies=(), claims={}, nodes={}, node_pools={pool.name: pool for pool in (own, *others)}
    )
    claim = Claim("old", "uid", NOW, retry_count=failures)
    pools = choose_pools(seen_by(own, POLICY), fleet, POLICY, claim, Node("old"), pods)
    return [pool.name for pool in pools]


@pytest.mark.parametrize(
    ("other", "why"),
    [
        (replace(SPOT, labels={}), "no NodePool has such labels"),
        (replace(SPOT, halt=HALT), "spot is halted"),
        (replace(SPOT, freeze=NOW + timedelta(hours=1)), "spot is frozen"),
        (replace(SPOT, static=True), "spot has a fixed number of nodes"),
        (replace(SPOT, limits=RETIRED), "spot has a limit of 0"),
        (replace(SPOT, not_ready="no node class"), "spot is not Ready"),
        (replace(SPOT, deleting=True), "spot is being deleted"),
        (replace(SPOT, invalid_records=(("key", "{"),)), "spot has an invalid annotation"),
    ],
)
def test_an_unusable_nodepool_is_reported_and_not_chosen(other: Pool, why: str) -> None:
    assert chosen(OWN, other) == chosen(replace(OWN, limits=RETIRED), other) == ["own"]
    (finding,) = successor_pool_findings(POLICY, (POLICY,), (OWN, other), NOW)
    assert f"(to=yes) selects no usable NodePool: {why}" in finding.message
    status = status_of(POLICY, (POLICY,), (OWN, other), None, NOW)
    assert "NoSuccessorNodePool" in status.pools[0].findings


def test_one_usable_nodepool_is_enough() -> None:
    pools = (OWN, SPOT, replace(SPOT, name="static", static=True))
    assert not list(successor_pool_findings(POLICY, (POLICY,), pools, NOW))


def test_failed_attempts_alternate_with_the_own_nodepool() -> None:
    choices = [chosen(OWN, SPOT, failures=count) for count in range(4)]
    assert choices == [["spot"], ["own"], ["spot", "own"], ["own"]]


def test_the_own_nodepool_is_added_if_the_others_are_full() -> None:
    full = replace(SPOT, limits={"nodes": Fraction(1)}, used={"nodes": Fraction(1)})
    assert chosen(OWN, full) == ["spot", "own"]


def test_a_nodepool_whose_nodes_do_not_join_is_the_last_resort() -> None:
    broken = replace(SPOT, not_registering="no node has joined")
    assert chosen(OWN, broken) == ["own"]
    assert chosen(replace(OWN, limits=RETIRED), broken) == ["spot"]


def test_a_drain_stays_in_its_nodepool() -> None:
    assert chosen(replace(OWN, move_check="evictions are forbidden"), SPOT) == ["own"]


def test_the_heaviest_nodepool_is_chosen_if_a_pod_accepts_each_by_another_label() -> None:
    cheap = (Requirement("cheap", "In", ("yes",)),)
    steady = (Requirement("steady", "In", ("yes",)),)
    own = replace(OWN, labels=SPOT.labels, requirements=steady)
    pod = Pod("app", required_node_terms=(cheap, steady))
    assert chosen(own, replace(SPOT, requirements=cheap), pods=(pod,)) == ["spot"]


def test_merged_nodepools_allow_what_either_allows() -> None:
    same = Requirement("generation", "Gt", ("4",))
    first = (same, Requirement("type", "In", ("spot",)), Requirement("cpu", "Gt", ("2",)))
    second = (same, Requirement("type", "In", ("on-demand",)), Requirement("cpu", "In", ("2",)))
    spot = replace(SPOT, requirements=(*first, Requirement("zone", "In", ("a",))))
    assert merge_pools(OWN, (spot, replace(OWN, requirements=second))).requirements == (
        same,
        Requirement("type", "In", ("spot", "on-demand")),
        Requirement("cpu", "Exists"),
        Requirement(names.NODEPOOL_LABEL, "In", ("spot", "own")),
    )


def test_a_trial_without_a_policy_reads_no_other_nodepool() -> None:
    on_trial = replace(OWN, trial=Trial(NOW, pool="spot"))
    assert pools_to_read(seen_by(on_trial), lambda: (OWN, SPOT)) is None


def test_the_policys_sync_gets_the_nodepools_of_both_selectors() -> None:
    selector = {"matchLabels": {"to": "yes"}}
    policy = world.policy(strategy="MoveFirst", successorNodePools=selector)
    rules = json.loads(customize(json.dumps({"parent": policy}).encode()))["relatedResources"]
    selectors = [rule["labelSelector"] for rule in rules if rule["resource"] == "nodepools"]
    assert selectors == [policy["spec"]["nodePoolSelector"], selector]
