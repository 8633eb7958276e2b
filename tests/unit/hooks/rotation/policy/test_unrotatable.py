"""NodePools in which nothing is ever rotated: each has a finding that says what to do."""

from dataclasses import replace
from fractions import Fraction

import pytest

from hooks.protocol.karpenter import parse_nodepool
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.selectors import Requirement, Selector
from hooks.rotation.policy.unrotatable import unrotatable_findings

POLICY = Policy("api", Selector(), ())
POOL = Pool("api")
RECREATE = replace(POLICY, recreate=True)
USED = {"cpu": Fraction(8), "nodes": Fraction(2)}
RESERVED = Requirement("karpenter.sh/capacity-type", "In", ("reserved",))


@pytest.mark.parametrize(
    ("policy", "pool", "codes"),
    [
        (POLICY, POOL, []),
        (POLICY, replace(POOL, auto_mode=True, built_in=True), ["BuiltInNodePool"]),
        (POLICY, replace(POOL, drift_is_blocked_by_user=True), ["DriftedNodesStay"]),
        (POLICY, replace(POOL, nodes_opt_out=True), ["NodesOptOut"]),
        (POLICY, replace(POOL, static=True), ["StaticNodePool"]),
        (replace(POLICY, fallback=True), replace(POOL, static=True), []),
        (RECREATE, POOL, ["RecreateUnneeded"]),
        (RECREATE, replace(POOL, limits={"cpu": Fraction(12)}, used=USED), ["RecreateUnneeded"]),
        (RECREATE, replace(POOL, limits={"cpu": Fraction(11)}, used=USED), []),
        (RECREATE, replace(POOL, static=True), []),
        (RECREATE, replace(POOL, requirements=(RESERVED,)), []),
    ],
)
def test_unrotatable(policy: Policy, pool: Pool, codes: list[str]) -> None:
    found = list(unrotatable_findings(policy, pool))
    assert [finding.code for finding in found] == codes
    assert {finding.severity for finding in found} <= {"warning"}


@pytest.mark.parametrize("key", [*POLICY.required, "node.kubernetes.io/instance-type"])
@pytest.mark.parametrize("least", [None, 1, 2, 50])
def test_a_required_key_leaves_no_choice_of_values(key: str, least: int | None) -> None:
    wanted = {"requirements": [{"key": key, "operator": "Exists", "minValues": least}]}
    pool = parse_nodepool({"metadata": {"name": "api"}, "spec": {"template": {"spec": wanted}}})
    found = [
        (one.code, f"{key} (minValues: {least})" in one.message)
        for one in unrotatable_findings(POLICY, pool)
    ]
    conflicts = key in POLICY.required and least in {2, 50}
    assert found == ([("MinValuesConflict", True)] if conflicts else [])
