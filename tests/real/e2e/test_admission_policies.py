"""Rotations under ValidatingAdmissionPolicies and a LimitRange, on the real API server."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from hooks import names
from noderotation.simulator.verdict.queries import annotation
from tests.support.real.e2e.installation import SERVICE_ACCOUNT
from tests.support.real.e2e.one_node import LIMIT_RANGE, POOL, one_node, stage
from tests.support.real.e2e.stage import RealStage, is_long_run
from tests.support.scenarios.driver import RotationDriver
from tests.support.scenarios.stage import Object

__all__ = ["stage"]
WAIT = 60.0
NO_RETRY = {"retryBackoff": "1h"}
ONLY_NODEROTATION = f"request.dryRun || request.userInfo.username.endsWith(':{SERVICE_ACCOUNT}')"
"""Like a cloud provider's policy, this exempts Karpenter. Dry runs show when a policy is in force."""
long = pytest.mark.skipif(not is_long_run(), reason="runs in make e2e-long")


@contextmanager
def enforced(
    stage: RealStage, rule: Object, condition: str, expression: str, message: str, *probe: str
) -> Iterator[None]:
    """Enforce a ValidatingAdmissionPolicy, from the time at which it denies the kubectl command ``probe``."""
    name = f"{stage.name}-{rule['resources'][0]}"
    common = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": name}}
    spec = {
        "matchConstraints": {"resourceRules": [{"apiVersions": ["v1"], **rule}]},
        "matchConditions": [{"name": "scope", "expression": condition}],
        "validations": [{"expression": expression, "message": message}],
    }
    binding = {"policyName": name, "validationActions": ["Deny"]}
    items = [
        {**common, "kind": "ValidatingAdmissionPolicy", "spec": spec},
        {**common, "kind": "ValidatingAdmissionPolicyBinding", "spec": binding},
    ]
    manifests = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})

    def denies() -> bool:
        try:
            stage.api.kubectl(*probe, "--dry-run=server")
        except subprocess.CalledProcessError as error:
            return message in error.stderr
        return False

    stage.api.kubectl("create", "-f", "-", given=manifests)
    try:
        stage.wait_until(f"the policy {name} is in force", denies, WAIT)
        yield
    finally:
        stage.api.kubectl("delete", "--wait=false", "-f", "-", given=manifests)


@contextmanager
def node_labels_fixed(stage: RealStage, node: str) -> Iterator[None]:
    rule = {"apiGroups": [""], "resources": ["nodes"], "operations": ["UPDATE"]}
    condition = f"object.metadata.name.contains('{stage.name}') && ({ONLY_NODEROTATION})"
    same = "object.metadata.labels == oldObject.metadata.labels"
    with enforced(stage, rule, condition, same, "no label changes", "label", "node", node, "a=b"):
        yield


@contextmanager
def pods_need_a_team_and_limits(stage: RealStage) -> Iterator[None]:
    rule = {"apiGroups": [""], "resources": ["pods"], "operations": ["CREATE"]}
    prefix = names.PLACEHOLDER_PREFIX + stage.name
    expression = (
        "['team', 'app.kubernetes.io/name'].all(key, key in object.metadata.labels) && "
        "object.spec.containers.all(c, has(c.readinessProbe) && has(c.resources.limits) && "
        "'cpu' in c.resources.limits && 'memory' in c.resources.limits)"
    )
    condition = f"object.metadata.name.startsWith('{prefix}')"
    probe = ("run", prefix, "--image=pause", "--namespace=default")
    with enforced(stage, rule, condition, expression, "Pods need a team and limits", *probe):
        yield


def warning(driver: RotationDriver, reason: str, text: str = "") -> str:
    """Wait for a Warning Event of this reason that contains ``text``, and return its message."""
    event = driver.stage.wait_for(
        f"the Warning {reason}",
        lambda c: (
            c.kind == "Event" and c.object["reason"] == reason and text in c.object["message"]
        ),
        WAIT,
    ).object
    assert event["type"] == "Warning"
    return str(event["message"])


def assert_failed_without_harm(driver: RotationDriver, claim: str) -> None:
    failed = driver.failed(claim).object
    assert annotation(failed, names.RETRY_COUNT) == annotation(failed, names.OTHER_FAILURES) == "1"
    assert "WriteRefused" in warning(driver, "RotationFailed")
    node = driver.world.node_of(claim)
    assert not node["spec"].get("unschedulable")
    assert annotation(node, names.DO_NOT_DISRUPT) is None
    assert driver.kept(claim)()
    events = [change.object for change in driver.changes if change.kind == "Event"]
    errors = [event["message"] for event in events if event["reason"] == "SyncError"]
    assert [error for error in errors if "503" in error] == []


def test_a_denied_node_patch_is_quoted_and_the_retry_passes_pod_policies(stage: RealStage) -> None:
    stage.hooks.kill()
    stage.hooks.start(NODEROTATION_PLACEHOLDER_LABELS="team=platform")
    driver, claim, node = one_node(stage)
    with node_labels_fixed(stage, node):
        driver.govern(NO_RETRY)
        driver.ask()
        quoted = warning(driver, "WriteRefused")
        assert f"patch Node {node} (HTTP 422)" in quoted
        assert "no label changes" in quoted
        assert_failed_without_harm(driver, claim)
    stage.api.apply_objects(LIMIT_RANGE)
    try:
        with pods_need_a_team_and_limits(stage):
            driver.amend(surge={"retryBackoff": "1s"})
            pod = driver.placeholder().object
    finally:
        stage.api.kubectl("delete", "limitrange", POOL, f"--namespace={names.NAMESPACE}")

    resources = pod["spec"]["containers"][0]["resources"]
    assert (resources["requests"]["cpu"], resources["limits"]["cpu"]) == ("2500m", "2501m")
    assert resources["requests"]["memory"] == resources["limits"]["memory"]
    assert pod["status"]["qosClass"] == "Burstable"


@long
def test_a_rejected_placeholder_is_quoted_and_a_late_policy_leaves_no_cordon(
    stage: RealStage,
) -> None:
    driver, claim, node = one_node(stage)
    with pods_need_a_team_and_limits(stage):
        driver.govern(NO_RETRY)
        driver.ask()
        assert "Pods need a team and limits" in warning(driver, "SurgeNotCreated")
        with node_labels_fixed(stage, node):
            assert stage.command("abort", driver.pool).status == 0
            driver.failed(claim)
            assert "no label changes" in warning(driver, "WriteRefused")
            released = driver.world.node_of(claim)
            assert not released["spec"].get("unschedulable")
            assert annotation(released, names.DO_NOT_DISRUPT) is None
            assert names.SURGE_FOR in released["metadata"]["labels"]
    stage.wait_until("the label is removed", lambda: not driver.world.has_marked_node())


@long
def test_a_denied_delete_is_rolled_back_and_succeeds_once_it_is_allowed(stage: RealStage) -> None:
    driver, claim, _ = one_node(stage)
    rule = {"apiGroups": ["karpenter.sh"], "resources": ["nodeclaims"], "operations": ["DELETE"]}
    condition = f"request.name == '{claim}'"
    with enforced(stage, rule, condition, "false", "no deletes", "delete", "nodeclaim", claim):
        driver.govern(NO_RETRY)
        driver.ask()
        assert f"delete NodeClaim {claim}" in warning(driver, "WriteRefused", "no deletes")
        assert_failed_without_harm(driver, claim)
        assert not driver.world.has_marked_node()
    driver.amend(surge={"retryBackoff": "1s"})
    driver.gone(claim)


@long
def test_the_recreate_strategy_needs_no_label_on_a_node(stage: RealStage) -> None:
    driver, claim, node = one_node(stage)
    with node_labels_fixed(stage, node):
        driver.govern(strategy="Recreate")
        driver.ask()
        driver.finish()

    assert driver.reports() == [("RotationCompleted", claim)]
