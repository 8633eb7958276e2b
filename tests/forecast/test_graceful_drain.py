"""The plan counts on the graceful drain only where the webhook's own rules protect a Deployment."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from hooks import names
from tests.forecast.dumps import Object, budget, deployment, node, planned, pod, policy, pool, run
from tests.forecast.served import run_on, serving
from tests.forecast.test_alone import EVICTION_SERVER, WEBHOOK

BASE = (policy(), pool(), node("a", "34h"))
ONE, WEB = pod("web", "a"), deployment("web")
TWO = (ONE, pod("web", "b", nodeName="a"), deployment("web", replicas=2))
MOUNTING = {"spec": {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]}}
STORING = deployment("web", template=MOUNTING)
BY_LABEL = WEBHOOK | {"webhooks": [{"namespaceSelector": {"matchLabels": {"drain": "on"}}}]}
SINGLE, TOGETHER = (True, ["SingleReplica"]), (True, ["ReplicasOnOneNode"])
AVAILABLE = (False, list[str]())


def settings(**data: object) -> Object:
    meta = {"name": "noderotation-drain", "namespace": names.NAMESPACE}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": data}


def claim(mode: str) -> Object:
    meta, spec = {"name": "data", "namespace": "shop"}, {"accessModes": [mode]}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": meta, "spec": spec}


def namespace(**labels: str) -> Object:
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "labels": labels}}


def outcome(*objects: Object, flags: str = "") -> tuple[bool, list[str]]:
    """Return whether the plan has an outage, and its findings about replicas."""
    plan = planned(*BASE, *objects, flags=flags)
    return bool(plan["outages"]), [f["code"] for f in plan["findings"] if "Replica" in f["code"]]


@pytest.mark.parametrize(
    ("objects", "why"),
    [
        ([deployment("web", strategy={"type": "Recreate"})], "spec.strategy.type"),
        ([deployment("web", strategy={"rollingUpdate": {"maxUnavailable": 1}})], "maxUnavailable"),
        ([deployment("web", paused=True)], "spec.paused"),
        ([deployment("web", template={"spec": {"nodeName": "a"}})], "nodeName"),
        ([WEB, pod("web", "a", tolerations=[{"operator": "Exists"}])], "without an eviction"),
        ([STORING, claim("ReadWriteOnce")], "only one node can mount"),
        ([WEB, pod("web", "a", None, **MOUNTING["spec"]), claim("ReadWriteOncePod")], "can mount"),
        ([STORING], "lacks a PersistentVolumeClaim"),
        ([], "lacks the Deployment"),
        ([WEB, settings(enabledAnnotation="drain")], "has not opted in"),
        ([WEB, BY_LABEL, namespace()], "not called for the namespace"),
        ([WEB, BY_LABEL], "lacks the Namespace"),
    ],
)
def test_an_unprotected_single_replica_is_down(objects: list[Object], why: str) -> None:
    assert outcome(WEBHOOK, ONE, *objects)[0]
    answer = run("plan --for 3d --workload shop/web-5d8", *BASE, WEBHOOK, ONE, *objects).stdout
    assert why in " ".join(answer.split())
    assert "stays available" not in answer


@pytest.mark.parametrize(
    "objects",
    [
        [WEB],
        [STORING, claim("ReadWriteMany")],
        [deployment("web", {"drain": "true"}), settings(enabledAnnotation="drain")],
        [deployment("web", {names.DRAIN_RESTARTED_AT: "2020-01-01T00:00:00Z"})],
        [WEB, BY_LABEL, namespace(drain="on")],
    ],
)
def test_a_protected_single_replica_stays_available(objects: list[Object]) -> None:
    assert outcome(WEBHOOK, ONE, *objects) == AVAILABLE


@pytest.mark.parametrize("name", ["kube-system", names.NAMESPACE])
def test_the_shipped_webhook_is_not_called_for_system_namespaces(name: str) -> None:
    moved = (each | {"metadata": each["metadata"] | {"namespace": name}} for each in (ONE, WEB))
    assert outcome(WEBHOOK, *moved) == SINGLE


@pytest.mark.parametrize("app", [(ONE, WEB), TWO])
def test_a_timeout_that_is_too_short_leaves_an_outage(app: tuple[Object, ...]) -> None:
    assert outcome(WEBHOOK, *app, settings(rolloutTimeout="20s", protectLastReplica="true"))[0]


def test_replicas_on_one_node_have_a_finding_unless_something_keeps_one() -> None:
    on = WEBHOOK, settings(protectLastReplica="true")
    assert outcome(*TWO) == outcome(*TWO, WEBHOOK) == TOGETHER
    assert outcome(*TWO, budget("web", 1)) == outcome(*TWO, *on) == AVAILABLE
    storing = deployment("web", replicas=2, template=MOUNTING), claim("ReadWriteOnce")
    assert outcome(*TWO, *on, *storing) == TOGETHER


def test_a_variable_of_the_webhook_overrides_its_config_map() -> None:
    env = [{"name": "NODEROTATION_PROTECT_LAST_REPLICA", "value": "true"}]
    server = deployment(names.EVICTION_SERVER, template={"spec": {"containers": [{"env": env}]}})
    assert outcome(*TWO, server, settings(protectLastReplica="false")) == AVAILABLE


def test_the_flags_preview_the_webhook() -> None:
    assert (outcome(ONE, WEB), outcome(ONE, WEB, flags="--graceful-drain")) == (SINGLE, AVAILABLE)
    assert outcome(*TWO, flags="--graceful-drain") == TOGETHER
    assert outcome(*TWO, flags="--protect-last-replica") == AVAILABLE
    without_policy = run("plan --graceful-drain --workload shop/web-5d8", *BASE[1:], ONE, WEB)
    assert "stays available" in without_policy.stdout


def test_a_note_names_what_the_dump_lacks() -> None:
    notes = str(planned(*BASE, WEBHOOK, ONE, STORING, pod("till", "a"))["notes"])
    assert "Add deploy,pvc to" in notes
    assert "lacks the ConfigMap" in notes


@pytest.mark.parametrize(
    ("value", "error"), [("yes", "false, not 'yes'"), (True, "quotes, not True")]
)
def test_an_invalid_setting_is_refused_with_its_value(value: object, error: str) -> None:
    done = run("plan", *BASE, settings(protectLastReplica=value))
    assert (done.exit_code, error in " ".join(done.stderr.split())) == (2, True)


@pytest.mark.parametrize(("label", "is_down"), [("on", False), ("off", True)])
def test_the_settings_are_read_from_the_cluster(
    tmp_path: Path, label: str, *, is_down: bool
) -> None:
    installed = EVICTION_SERVER, BY_LABEL, settings(protectLastReplica="true")
    with serving([*BASE, *TWO, *installed, namespace(drain=label)]) as server:
        plan = json.loads(run_on(server, tmp_path, "plan --for 3d -o json"))
    assert bool(plan["outages"]) is is_down


@pytest.mark.parametrize(
    ("mode", "is_blocked"), [("ReadWriteMany", False), ("ReadWriteOnce", True)]
)
def test_the_status_of_a_pool_knows_whether_a_rollout_gets_past_a_pdb(
    tmp_path: Path, mode: str, *, is_blocked: bool
) -> None:
    counts = {"expectedPods": 1, "currentHealthy": 1, "desiredHealthy": 1, "disruptionsAllowed": 0}
    app = ONE, STORING, claim(mode), budget("web") | {"status": counts}
    # The command first reads only one object of each kind.
    first = claim(mode) | {"metadata": {"name": "another", "namespace": "shop"}}
    with serving([*BASE[:2], node("a", "20h"), *app, first, EVICTION_SERVER]) as server:
        status = run_on(server, tmp_path, f"status {pool()['metadata']['name']}")
    assert ("PodDisruptionBudget" in status) is is_blocked, status
