"""Tests which drains would harm a Pod, and which of those the last chance permits."""

from dataclasses import replace

import pytest

from hooks.cluster.errors import Refused
from hooks.protocol.controllers import parse_controller
from hooks.rotation.checks.may_move.drain_blockers import why_drain_cannot_finish
from hooks.rotation.checks.may_move.hazards import (
    HAZARD_REASONS,
    Hazard,
    blocking_hazard,
    find_hazards,
    forcible_from,
)
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.pods import Budget, Pod
from hooks.rotation.model.policy import DEFAULT_POLICY, OnLastChance, Safety
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import (
    Broken,
    Unrecovered,
    Workload,
)
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.urgent import UrgentRequest
from tests.support.rotation.health_objects import MINUTE, NOW, app, claim, pod, reader_of

OLD = claim("old", termination_grace_period=60 * MINUTE)
CLOSED = Budget("db", "shop", app("db"), expected=3)
OPEN = replace(CLOSED, allowed=1)
UNREADY = pod("db-0", ready=False)


def reasons(reader: Reader) -> list[Reason]:
    return [hazard.reason for hazard in find_hazards(reader, Safety(), OLD, NOW)]


@pytest.mark.parametrize(
    ("wanted", "here", "elsewhere", "blocked"),
    [
        pytest.param(1, "+", "", False, id="a single replica"),
        pytest.param(3, "+++", "", False, id="a healthy workload on one node"),
        pytest.param(3, "+", "+-", True, id="one of three is not Ready"),
        pytest.param(3, "+", "+", True, id="one of three is missing"),
        pytest.param(3, "-", "+-", False, id="only an unready Pod would be evicted"),
        pytest.param(3, "+-", "+", False, id="the unready Pod is on the same node"),
        pytest.param(8, "+", "++++++-", False, id="exactly a quarter would be unavailable"),
        pytest.param(7, "+", "+++++-", True, id="more than a quarter would be unavailable"),
        pytest.param(8, "++", "+++++-", True, id="two Pods would be evicted"),
        pytest.param(3, "+", "++-", False, id="the extra Pod of a rollout is not Ready"),
    ],
)
def test_a_degraded_workload_may_lose_one_pod_or_a_quarter(
    wanted: int, here: str, elsewhere: str, blocked: bool
) -> None:
    """Each + is a Ready Pod, and each - is a Pod that is not Ready."""
    pods = (
        pod(f"db-{node}{n}", node, ready=sign == "+")
        for node, signs in (("old", here), ("other", elsewhere))
        for n, sign in enumerate(signs)
    )
    expected = {Reason.WORKLOAD_DEGRADED} if blocked else set()
    assert set(reasons(reader_of(*pods, wanted={"db": wanted}))) == expected


def test_a_pdb_for_each_member_does_not_protect_a_quorum() -> None:
    pods = [
        pod(
            f"{name}-0",
            node,
            ready=name != "c",
            labels={"app": name, "noderotation.io/workload": "zk"},
        )
        for name, node in (("a", "old"), ("b", "other"), ("c", "other"))
    ]
    wanted = dict.fromkeys("abc", 1)
    own, shared = replace(OPEN, selector=app("a")), replace(OPEN, selector=Selector())
    assert reasons(reader_of(*pods, wanted=wanted, pdbs=[own])) == [Reason.WORKLOAD_DEGRADED]
    assert reasons(reader_of(*pods, wanted=wanted, pdbs=[shared])) == []


@pytest.mark.parametrize(
    ("member", "pdb", "blocked"),
    [
        pytest.param(pod("db-0"), CLOSED, True, id="Ready"),
        pytest.param(UNREADY, CLOSED, True, id="too few Pods are Ready"),
        pytest.param(UNREADY, replace(CLOSED, enough_healthy=True), False, id="enough are Ready"),
        pytest.param(UNREADY, replace(CLOSED, always_evicts_unhealthy=True), False, id="always"),
        pytest.param(replace(UNREADY, phase="Pending"), CLOSED, False, id="Pending"),
    ],
)
def test_a_closed_pdb_blocks_if_the_eviction_api_would_refuse(
    member: Pod, pdb: Budget, blocked: bool
) -> None:
    reader = reader_of(member, pdbs=[pdb])
    assert reasons(reader) == [Reason.DISRUPTION_NOT_ALLOWED] * blocked
    is_endless = why_drain_cannot_finish(reader, Safety(), claim("old")) is not None
    assert is_endless is (blocked and not member.ready)


@pytest.mark.parametrize(("requested", "blocked"), [("old", False), ("other", True)])
def test_unready_pods_do_not_block_a_node_of_rotate_now(requested: str, blocked: bool) -> None:
    pool = Pool("api", rotate_now=UrgentRequest(NOW, NOW + MINUTE, frozenset({requested})))
    assert bool(reasons(reader_of(UNREADY, pdbs=[CLOSED], pools=[pool]))) is blocked


@pytest.mark.parametrize(
    ("minutes", "allowed", "blocked"), [(90, 1, True), (60, 1, True), (90, 2, False), (5, 1, False)]
)
def test_pods_that_karpenter_deletes_at_once_must_fit_into_their_pdb(
    minutes: int, allowed: int, blocked: bool
) -> None:
    pods = (pod(f"db-{n}", grace=minutes * MINUTE) for n in range(2))
    reader = reader_of(*pods, wanted={"db": 2}, pdbs=[replace(OPEN, allowed=allowed)])
    hazards = find_hazards(reader, Safety(), OLD, NOW)
    assert ["without an eviction" in each.detail for each in hazards] == [True, True] * blocked
    assert forcible_from(hazards, Safety()) <= NOW


def test_no_operator_can_open_its_pdb_for_a_pod_that_is_deleted_at_once() -> None:
    reader = reader_of(pod("db-0", grace=90 * MINUTE), pdbs=[CLOSED])
    (hazard,) = find_hazards(reader, Safety(managed_budgets=Selector()), OLD, NOW)
    assert "its grace period (1h30m0s) is not shorter" in hazard.detail


@pytest.mark.parametrize(
    ("spec", "broken", "here", "blocked"),
    [
        pytest.param({}, 0, [5], True, id="an earlier Pod is broken"),
        pytest.param({}, 0, [0, 5], True, id="on the same node"),
        pytest.param({}, 6, [5], False, id="a later Pod is broken"),
        pytest.param({}, 0, [0], False, id="only the broken Pod moves"),
        pytest.param({}, None, [5], False, id="healthy"),
        pytest.param({"podManagementPolicy": "Parallel"}, 0, [5], False, id="Parallel"),
        pytest.param({"ordinals": {"start": 1}}, 0, [5], False, id="numbered from 1"),
    ],
)
def test_a_statefulset_recreates_no_pod_behind_a_broken_one(
    spec: dict[str, object], broken: int | None, here: list[int], blocked: bool
) -> None:
    selector = {"matchLabels": {"app": "db"}}
    manifest = {"metadata": {}, "spec": {"replicas": 8, "selector": selector, **spec}}
    pods = (pod(f"db-{n}", "old" if n in here else "other", ready=n != broken) for n in range(8))
    reader = reader_of(*pods, wanted={"db": parse_controller("StatefulSet", manifest)})
    details = [each.detail for each in find_hazards(reader, Safety(), OLD, NOW)]
    assert ["until Pod db-0 is Ready" in each for each in details] == [True] * blocked


@pytest.mark.parametrize("owners", [[], [{"kind": "Grafana", "name": "main"}]])
def test_the_graceful_drain_is_not_relied_on_for_a_deployment_with_an_owner(
    owners: list[dict[str, str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    labels = {"app": "db", "pod-template-hash": "5d"}
    spec = {"selector": {"matchLabels": {"app": "db"}}}
    deployment = parse_controller(
        "Deployment", {"metadata": {"ownerReferences": owners}, "spec": spec}
    )
    reader = reader_of(
        pod("db-5d-x", controller_kind="ReplicaSet", labels=labels),
        wanted={"db": deployment},
        pdbs=[replace(CLOSED, never_allows=True, expected=1)],
    )
    monkeypatch.setattr(reader, "is_rolled", lambda *_: True)
    details = [each.detail for each in find_hazards(reader, Safety(), OLD, NOW)]
    details += filter(None, [why_drain_cannot_finish(reader, Safety(), claim("old"))])
    assert ["Grafana main owns" in each for each in details] == [True, True] * len(owners)


def test_a_closed_pdb_protects_a_job_like_do_not_disrupt() -> None:
    reader = reader_of(pod("db-x", controller_kind="Job"), pdbs=[CLOSED])
    assert reasons(reader) == [Reason.JOB_PROTECTED]


def test_a_pod_with_two_pdbs_would_be_force_deleted_although_both_are_open() -> None:
    reader = reader_of(pod("db-0"), pdbs=[OPEN, replace(OPEN, name="all")])
    detail = "Pod shop/db-0 matches 2 PodDisruptionBudgets (all, db) and cannot be evicted"
    assert find_hazards(reader, Safety(), OLD, NOW) == [
        Hazard(Reason.DISRUPTION_NOT_ALLOWED, detail, "shop/db-0")
    ]


def test_the_pdb_of_a_database_primary_delays_nothing() -> None:
    primary = Budget(
        "primary", "shop", Selector((("role", "main"),)), never_allows=True, expected=1
    )
    pods = pod("db-0", labels={"app": "db", "role": "main"}), pod("db-1", "other")
    assert reasons(reader_of(*pods, wanted={"db": 2}, pdbs=[primary])) == []


@pytest.mark.parametrize(
    ("protection", "grace", "blocked"),
    [("59m", 0, False), ("61m", 0, True), ("55m", 10, True), ("true", 0, True)],
)
def test_a_protection_blocks_if_it_outlasts_the_wait_of_the_drain(
    protection: str, grace: int, blocked: bool
) -> None:
    protected = pod("db-0", do_not_disrupt=protection, started=NOW, grace=grace * MINUTE)
    expected = [Reason.POD_PROTECTED] if blocked else []
    assert reasons(reader_of(protected, wanted={"db": 1})) == expected


def test_a_missing_permission_is_quoted() -> None:
    reader = reader_of(pod("db-0"), error=Refused(403, "statefulsets.apps is forbidden"))
    detail = (
        "noderotation cannot check the health of the workload of Pod shop/db-0 (error:"
        " the API server refused the request (403): statefulsets.apps is forbidden)"
    )
    assert find_hazards(reader, Safety(), OLD, NOW) == [
        Hazard(Reason.HEALTH_UNKNOWN, detail, "shop/db-0")
    ]


def test_the_most_serious_hazard_comes_first() -> None:
    job = pod("report-x", controller_kind="Job", do_not_disrupt="true")
    reader = reader_of(pod("db-0"), job, pdbs=[CLOSED])
    assert reasons(reader) == [Reason.JOB_PROTECTED, Reason.DISRUPTION_NOT_ALLOWED]


@pytest.mark.parametrize("reason", HAZARD_REASONS)
def test_the_policy_decides_what_blocks_on_the_last_chance(reason: Reason) -> None:
    def blocks(safety: Safety, *, last_chance: bool) -> bool:
        policy = replace(DEFAULT_POLICY, safety=safety)
        return bool(
            blocking_hazard([Hazard(reason, "")], policy, OLD, NOW, last_chance=last_chance)
        )

    rotate = Safety(on_last_chance=OnLastChance.ROTATE)
    assert blocks(rotate, last_chance=False)
    assert blocks(rotate, last_chance=True) is (reason is Reason.JOB_PROTECTED)
    assert blocks(Safety(on_last_chance=OnLastChance.EXPIRE), last_chance=True)
    assert blocks(Safety(), last_chance=True)


@pytest.mark.parametrize(("recovered", "blocked"), [(False, True), (True, False)])
def test_a_workload_that_a_rotation_has_broken_loses_no_further_pod_in_any_node_pool(
    recovered: bool, blocked: bool
) -> None:
    """One Pod of twelve is missing, which the PDB and the limit of a quarter would both tolerate."""
    broken = Broken(Workload("shop", "StatefulSet", "db", 12), "gone", NOW - 60 * MINUTE)
    others = (pod(f"db-{n}", "other", ready=recovered or n > 1) for n in range(1, 12))
    pools = [Pool("another", unrecovered=Unrecovered((broken,)))]
    reader = reader_of(pod("db-0"), *others, wanted={"db": 12}, pdbs=[OPEN], pools=pools)
    assert reasons(reader) == [Reason.WORKLOAD_DEGRADED] * blocked
