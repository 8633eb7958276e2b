"""The plan counts on the graceful drain only where the webhook's own rules protect a Deployment."""

import json
from pathlib import Path

import pytest

from hooks import names
from tests.support.forecast.dumps import (
    EXAMPLE,
    Object,
    budget,
    deployment,
    node,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.graceful_drain import EVICTION_SERVER, WEBHOOK
from tests.support.forecast.served import run_on, serving

BASE = (policy(), pool(), node("a", "34h"))
ONE, WEB = pod("web", "a"), deployment("web")
TWO = (ONE, pod("web", "b", nodeName="a"), deployment("web", replicas=2))
MOUNTING = {"spec": {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]}}
STORING = deployment("web", {names.DRAIN_ALLOW_OVERLAP: "true"}, template=MOUNTING)
WRITING = deployment("web", template=MOUNTING)
SHARING = (*(pod("web", n, None, nodeName="a", **MOUNTING["spec"]) for n in "ab"), TWO[2])
BY_LABEL = WEBHOOK | {"webhooks": [{"namespaceSelector": {"matchLabels": {"drain": "on"}}}]}
GRAFANA = {"apiVersion": "example.com/v1", "kind": "Grafana", "name": "main", "uid": "1"}
OWNED = {"ownerReferences": [GRAFANA]}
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
        ([deployment("web", strategy={"type": "Recreate"})], "strategy Recreate"),
        ([deployment("web", strategy={"rollingUpdate": {"maxUnavailable": 1}})], "maxUnavailable"),
        ([deployment("web", paused=True)], "spec.paused"),
        ([deployment("web", template={"spec": {"nodeName": "a"}})], "nodeName"),
        ([WEB, pod("web", "a", tolerations=[{"operator": "Exists"}])], "without an eviction"),
        ([STORING, claim("ReadWriteOnce")], "only one node can mount"),
        ([WEB, pod("web", "a", None, **MOUNTING["spec"]), claim("ReadWriteOncePod")], "can mount"),
        ([WRITING, claim("ReadWriteOnce")], "only one node can mount"),
        ([WRITING, claim("ReadWriteMany")], names.DRAIN_ALLOW_OVERLAP),
        ([WRITING], names.DRAIN_ALLOW_OVERLAP),
        ([WEB, pod("web", "a", volumes=[{"name": "v", "nfs": {}}])], names.DRAIN_ALLOW_OVERLAP),
        ([STORING], "lacks a PersistentVolumeClaim"),
        ([], "lacks the Deployment"),
        ([WEB | {"metadata": WEB["metadata"] | OWNED}], "Grafana main owns"),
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
        [deployment("web", template={"spec": {"volumes": [{"nfs": {"readOnly": True}}]}})],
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
    assert outcome(*TWO, flags="--graceful-drain") == AVAILABLE
    declined = *TWO, WEBHOOK, settings(protectLastReplica="false")
    assert outcome(*declined, flags="--graceful-drain") == TOGETHER
    assert outcome(*declined, flags="--protect-last-replica") == AVAILABLE
    without_policy = run("plan --graceful-drain --workload shop/web-5d8", *BASE[1:], ONE, WEB)
    assert "stays available" in without_policy.stdout


def test_a_note_names_what_the_dump_lacks() -> None:
    notes = str(planned(*BASE, WEBHOOK, ONE, STORING, pod("till", "a"))["notes"])
    assert "Add deploy,pvc to" in notes
    assert "ConfigMap node-rotation-system/" in notes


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


def said(flags: str, *objects: Object) -> str:
    return " ".join(run(f"plan --for 3d {flags}", *objects).stdout.split())


def test_a_note_names_missing_volumes() -> None:
    app = SHARING[0], claim("ReadWriteOnce") | {"spec": {"volumeName": "disk"}}
    disk = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"}}
    assert "Add pvc,pv to" in said("", *BASE, *app)
    assert "Add pvc,pv to" not in said("", *BASE, *app, disk | {"spec": {}})
    assert ",ds,jobs,pvc,pv," in said("--help")


@pytest.mark.parametrize("flags", ["", "--protect-last-replica"])
@pytest.mark.parametrize("pdbs", [[], [budget("web", 1)]])
def test_nothing_keeps_replicas_that_share_a_volume(flags: str, pdbs: list[Object]) -> None:
    tied = outcome(*SHARING, *pdbs, claim("ReadWriteOnce"), flags=flags)
    assert tied == (True, ["ReplicasTiedToNode"])
    free = outcome(*SHARING, *pdbs, claim("ReadWriteMany"), flags=flags)
    assert free == (AVAILABLE if flags or pdbs else TOGETHER)


def test_a_pdb_on_tied_replicas_blocks_a_drain_without_a_time_limit() -> None:
    objects = *BASE, *SHARING, budget("web", 1), claim("ReadWriteOnce")
    endless = json.loads(json.dumps(objects).replace('"terminationGracePeriod"', '"unused"'))
    assert "drops to 1 of 2 Ready Pods" in said("--workload shop/web-5d8", *endless)


def test_an_installed_webhook_counts_without_a_policy() -> None:
    objects = *BASE[1:], *TWO, WEBHOOK, settings(protectLastReplica="true")
    plan = planned(*objects)
    assert (plan["outages"], bool(plan["karpenterAlone"]["outages"])) == ([], True)
    assert "No workload will go down" in said("", *objects)


@pytest.mark.parametrize("app", [(ONE, WEB), TWO])
def test_the_answer_names_a_timeout_that_is_too_short(app: tuple[Object, ...]) -> None:
    short = WEBHOOK, settings(rolloutTimeout="20s", protectLastReplica="true")
    answer = said("--workload shop/web-5d8", *BASE, *app, *short)
    assert "timeout of 20s" in answer
    assert "What to do: Raise" in answer


@pytest.mark.parametrize("base", [BASE, BASE[1:]])
@pytest.mark.parametrize("flags", ["", "-o json", "-o html", "-o markdown --all", "--node a"])
def test_every_output_warns_about_replicas(base: tuple[Object, ...], flags: str) -> None:
    answer = said(flags, *base, *TWO, pod("till", "a"))
    assert "SingleReplica" in answer or "has only one replica" in answer
    assert "ReplicasOnOneNode" in answer


def test_the_webhook_is_advised_only_where_it_can_help() -> None:
    assert "--graceful-drain" in said("", *BASE, ONE, WEB)
    assert "--protect-last-replica" in said("", *BASE, *TWO)
    paused = said("", *BASE, ONE, deployment("web", paused=True))
    assert ("--graceful-drain" in paused, "spec.paused" in paused) == (False, True)


def test_the_note_about_a_preview_comes_first() -> None:
    assert "previews" in planned(*BASE, ONE, WEB, flags="--graceful-drain")["notes"][0]


def test_the_example_shows_the_preview() -> None:
    flags = "--for 8d --at 2026-11-02T16:00:00Z --graceful-drain --workload shop/till"
    assert "Deployment shop/till stays available" in said(f"{EXAMPLE} {flags}")
