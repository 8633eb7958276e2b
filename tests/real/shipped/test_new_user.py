"""From nothing to a rotation and back, by the commands of the docs, with the servers run from the image."""

import json
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from hooks.drain.consequences import PROBE_ANSWER
from hooks.names import PROBE_POD
from hooks.protocol.karpenter import parse_nodepool
from noderotation.simulator.verdict.queries import ANCHOR, annotation
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.programs import aws_provider_source, source
from tests.support.real.e2e.world import World
from tests.support.real.shipped.following import (
    AS_ENGINE,
    AS_HOOKS,
    LONGEST,
    OPTIONS,
    PRODUCTION,
    START,
    UPGRADE,
    await_kinds,
)
from tests.support.real.shipped.kubelet import ENGINE, Kubelet
from tests.support.real.shipped.shell import PAGES, Failed, Shell, blocks
from tests.support.repository.manifest_files import HOOKS, SYSTEM
from tests.support.waiting import wait_until

POLICY = "rotpol/nightly"
CRD = "crd/rotationpolicies.noderotation.io"


@dataclass(frozen=True)
class Trial:
    """The steps that both ways of installing share."""

    user: Shell
    world: World
    kubelet: Kubelet

    def anchor(self) -> str | None:
        return annotation(self.world.pool(), ANCHOR)

    def hold(self, *, held: bool) -> None:
        """Keep the placeholder from being made, or let it."""
        quota = f"kubectl -n {SYSTEM} {'apply' if held else 'delete'} -f -"
        scope = {
            "scopeName": "PriorityClass",
            "operator": "In",
            "values": ["noderotation-placeholder"],
        }
        spec = {"hard": {"pods": 0}, "scopeSelector": {"matchExpressions": [scope]}}
        self.user.run(
            quota,
            json.dumps(
                {
                    "apiVersion": "v1",
                    "kind": "ResourceQuota",
                    "metadata": {"name": "hold"},
                    "spec": spec,
                }
            ),
        )

    def is_held(self) -> bool:
        """Return whether the quota has a status, without which the API server ignores it."""
        quota = self.world.api.get("ResourceQuota", "hold", SYSTEM)
        return bool(quota.get("status", {}).get("hard"))

    def configure(self) -> None:
        """Apply the policy, and verify the disruption budgets."""
        self.world.await_settled()
        budgets = self.world.pool()["spec"]["disruption"]["budgets"]
        self.user.run(blocks(START, "sh", "Install")[2])
        wait_until(
            "drift is blocked", lambda: parse_nodepool(self.world.pool()).drift_is_held, LONGEST
        )
        assert list(parse_nodepool(self.world.pool()).disruption.of_user) == budgets

    def begin(self) -> str:
        """Start a rotation that waits for its successor; returns its NodeClaim."""
        (old,) = self.world.claims()
        self.hold(held=True)
        wait_until("the quota is in force", self.is_held, LONGEST)
        # The only node is new, so its move would wait for the canary's whole soak.
        quick = json.dumps({"spec": {"safety": {"canarySoak": "5s"}}})
        self.user.run(f"kubectl patch {POLICY} --type=merge --patch '{quick}'")
        (rotate,) = blocks(START, "sh", "See a rotation now")
        self.user.run(rotate.replace(" --now", " --now --yes"))
        wait_until("a cordon", lambda: "unschedulable" in self.world.node_of(old)["spec"], LONGEST)
        return old

    def leftovers(self) -> list[str]:
        marked = self.user.run("kubectl get nodepools,nodeclaims,nodes --output=yaml")
        marks = ("noderotation.io/", "do-not-disrupt", "unschedulable: true")
        return [line for line in marked.splitlines() if any(mark in line for mark in marks)]


@pytest.fixture(scope="module")
def trial(kubelet: Kubelet, user: Shell, world: World) -> Trial:
    user.follow(OPTIONS, "Install Metacontroller")
    await_kinds(user)
    return Trial(user, world, kubelet)


def test_by_helm_a_rotation_outlasts_gitops_an_upgrade_and_a_rollback(
    trial: Trial, plane: ControlPlane
) -> None:
    user, world = trial.user, trial.world
    install = blocks(START, "sh", "Install")[1].strip()
    policies = {"policies": yaml.safe_load(*blocks(OPTIONS, "yaml", "Values"))["policies"]}
    user.run("cat >values.yaml", yaml.safe_dump(policies))
    with pytest.raises(Failed, match="Install with --set policies=null"):
        user.run(f"{install} -f values.yaml")
    user.run(f"{install} -f values.yaml --set policies=null --dry-run=server")
    user.run(install)
    trial.configure()
    verify_graceful_drain(user)
    verify_by_doctor(user, plane)
    old = trial.begin()

    process = Path(f"/proc/{trial.kubelet.running[HOOKS][1].pid}")
    assert "Uid:\t65532\t65532" in (process / "status").read_text()
    mounts = [line.split() for line in (process / "mounts").read_text().splitlines()]
    assert [mount[3][:3] for mount in mounts if mount[1] == "/"] == ["ro,"]

    sync_from_git(trial)
    upgrade_and_roll_back(user)
    assert trial.anchor() == old
    trial.hold(held=False)
    # Any change of the NodePool ends Metacontroller's backoff after the refusals.
    user.run("kubectl annotate nodepool api team=b")
    wait_until("the end", lambda: old not in world.claims() and not trial.anchor(), LONGEST)
    assert annotation(world.pool(), "noderotation.io/last-rotation-at")

    user.follow(UPGRADE, "Remove with Helm")
    assert trial.leftovers() == []
    assert (
        user.run(
            "kubectl get deploy,clusterroles,priorityclasses -A -l app.kubernetes.io/component=hooks"
        )
        == ""
    )


def verify_graceful_drain(user: Shell) -> None:
    # KWOK reports the webhook's Pods as Ready before their process has started.
    path = f"/api/v1/namespaces/default/pods/{PROBE_POD}/eviction?dryRun=All"
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": PROBE_POD}}
    probe = f"kubectl create --raw '{path}' -f - 2>&1 || true", json.dumps(eviction)
    wait_until("the webhook answers", lambda: PROBE_ANSWER in user.run(*probe), LONGEST)
    (commands,) = blocks(OPTIONS, "sh", "Does the graceful drain work?")
    assert "is delayed while a rolling restart" in user.run(f"set +e; exec 2>&1; {commands}")


def verify_by_doctor(user: Shell, plane: ControlPlane) -> None:
    """Run doctor without the permission for ``pods/proxy``, because KWOK's Pod addresses are made up."""
    versions = user.run("kubectl api-versions").split()
    groups = sorted({one.partition("/")[0] for one in versions if "/" in one})
    core = user.run("kubectl api-resources --api-group= --output=name").split()
    role = {
        "apiVersion": "rbac.authorization.k8s.io/v1",
        "kind": "ClusterRole",
        "metadata": {"name": "doctor"},
        "rules": [
            {"apiGroups": groups, "resources": ["*"], "verbs": ["*"]},
            {"apiGroups": [""], "resources": [*core, "pods/eviction"], "verbs": ["*"]},
        ],
    }
    plane.api.apply_objects(role)
    user.run(
        "kubectl create serviceaccount doctor;"
        "kubectl create clusterrolebinding doctor --clusterrole=doctor --serviceaccount=default:doctor"
    )
    config = plane.credentials.kubeconfig_of("doctor", user.run("kubectl create token doctor"))
    (command,) = blocks(START, "sh", "Install")[3:]
    report = json.loads(user.run(f"KUBECONFIG={config} {command.strip()} --output json || true"))
    checks = {one["check"]: one["status"] for one in report["checks"]}
    assert checks.keys() >= {"eviction-webhook", "policy-status", "nodeclaim-delete"}
    # Without the proxy, doctor cannot see that calls succeed now, so it cannot dismiss the calls that
    # failed before the hook server had started. The StatefulSet in upstream.yaml has no real image.
    undecidable = {"hook-calls", "sync-errors", "metacontroller-image"}
    assert checks.pop("alerts") == "warning", "the cluster has no Prometheus operator"
    assert {checks[name] for name in checks.keys() - undecidable} == {"passed"}, report


def sync_from_git(trial: Trial) -> None:
    pool = trial.world.pool()
    ours = {
        key: value
        for key, value in pool["metadata"]["annotations"].items()
        if "noderotation" in key
    }
    in_git = {key: pool[key] for key in ("apiVersion", "kind", "spec")}
    budgets = in_git["spec"]["disruption"].pop("budgets")
    for way in ("--server-side --force-conflicts --field-manager=gitops", "--server-side=false"):
        # Git gains an annotation, and loses its last one.
        for more in ({"annotations": {"team": "a"}}, {}):
            in_git["metadata"] = {"name": "api", "labels": {"workload": "api"}, **more}
            applied = json.loads(
                trial.user.run(f"kubectl apply {way} -o json -f -", json.dumps(in_git))
            )
            assert ours.items() <= applied["metadata"]["annotations"].items(), (way, more)
            assert applied["spec"]["disruption"]["budgets"] == budgets, (way, more)
        assert trial.user.run(f"kubectl diff {way} -f -", json.dumps(in_git)) == ""
    assert ANCHOR not in trial.user.run(
        "kubectl replace --dry-run=server -o json -f -", json.dumps(in_git)
    )


def upgrade_and_roll_back(user: Shell) -> None:
    credentials = (
        f"kubectl -n {SYSTEM} get secret/noderotation-hook-token secret/noderotation-eviction-tls"
        " validatingwebhookconfiguration/graceful-drain -o 'jsonpath={..data}{..caBundle}{..path}'"
    )
    state = f"kubectl get {CRD} -o jsonpath={{.spec.names.shortNames}}; kubectl get rotpol -o name"
    first, before = user.run(credentials), user.run(state)
    assert all(key in first for key in ('"token"', '"tls.key"'))
    user.run("sed -i 's/shortNames: .rotpol/&, newer/' crds/rotationpolicies.yaml; make chart")
    (upgrade,) = blocks(UPGRADE, "sh", "Upgrade with Helm")
    user.run(
        f"{upgrade.strip()} -f values.yaml --set image.tag=newer; git checkout crds; make chart"
    )
    assert all(word in user.run(state) for word in ("newer", "/batch"))
    assert user.run(credentials) == first
    user.follow(UPGRADE, "Rolling back")
    assert (user.run(credentials), user.run(state)) == (first, before)


def test_metacontroller_is_no_administrator(trial: Trial) -> None:
    for asked in ("create pods -n default", "delete nodeclaims", "update nodes", "create roles"):
        assert trial.user.run(f"kubectl auth can-i {asked} {AS_ENGINE} || true") == "no"


def test_by_kustomize_a_rotation_is_begun_and_stopped(trial: Trial) -> None:
    user = trial.user
    # The cluster has no cert-manager.
    user.follow(OPTIONS, "With a shared Metacontroller")
    user.run(
        blocks(OPTIONS, "sh", "With kustomize")[1] + "sed -i /own-metacontroller/d ours/*.yaml"
    )
    user.follow(OPTIONS, "With certificates of your own")
    user.follow(PRODUCTION, "Does it work?")
    trial.configure()
    verify_graceful_drain(user)
    old = trial.begin()
    user.follow(UPGRADE, "Upgrade with kustomize")
    leave_the_separate_metacontroller(trial)
    user.run(
        f"kubectl patch {POLICY} --type=merge --patch '{json.dumps({'spec': {'suspend': True}})}'"
    )
    user.run("noderotation abort api")
    wait_until("the rollback", lambda: not trial.anchor(), LONGEST)
    assert trial.world.claims() == [old]
    assert "unschedulable" not in trial.world.node_of(old)["spec"]

    argo = source("argo-cd", "github.com/argoproj/argo-cd/v3")
    user.run(
        f"kubectl create ns argocd; kubectl create -f {argo}/manifests/crds/application-crd.yaml"
    )
    node_classes = aws_provider_source() / "pkg/apis/crds/karpenter.k8s.aws_ec2nodeclasses.yaml"
    user.run(f"kubectl create -f '{node_classes}'")
    await_kinds(user)
    for page in PAGES:
        for block in blocks(page, "yaml"):
            admit(user, block)

    user.follow(UPGRADE, "Remove with kustomize")
    user.follow(UPGRADE, "Removing Metacontroller")
    assert trial.leftovers() == []
    assert "noderotation" not in user.run("kubectl get crds,clusterroles,priorityclasses -o name")


def leave_the_separate_metacontroller(trial: Trial) -> None:
    """Follow the upgrade guide. The rest of the test then shows that the hooks are still called."""
    user, before = trial.user, trial.kubelet.running[ENGINE][0]
    user.run("echo '  - ../manifests/overlays/own-metacontroller' >>ours/kustomization.yaml")
    user.follow(UPGRADE, "Leaving a separate Metacontroller")
    wait_until(
        "a new Metacontroller",
        lambda: trial.kubelet.running.get(ENGINE, (before,))[0] != before,
        LONGEST,
    )
    for who in (AS_ENGINE, AS_HOOKS):
        assert user.run(f"kubectl auth can-i list secrets -A {who} || true") == "no"


def admit(user: Shell, block: str) -> None:
    """Show a YAML of the docs to whom it is written for."""
    for document in block.split("\n---\n"):
        match yaml.safe_load(document):
            case {"apiVersion": "kustomize.config.k8s.io/v1beta1", "resources": [first, *_]} if (
                "://" not in first
            ):
                judge = "mkdir -p doc; cat >doc/kustomization.yaml; kubectl kustomize doc"
            case {"kind": "Kustomization" | "HelmRelease"}:
                continue  # Flux is not installed. test_snippets.py renders these.
            case [{"name": "RemovePodsViolatingNodeTaints"}]:
                continue  # tests/unit/noderotation/commands/test_doctor_descheduler.py
            case {"kind": _}:
                judge = "kubectl apply --dry-run=server --validate=strict -f -"
            case {"spec": spec}:
                target = "nodepool/api" if spec.keys() & {"disruption", "template"} else POLICY
                judge = f"kubectl patch {target} --dry-run=server --warnings-as-errors"
                judge += " --type=merge --patch-file=/dev/stdin"
            case {"metadata": _}:
                judge = "kubectl patch serviceaccount/default --dry-run=server"
                judge += " --type=merge --patch-file=/dev/stdin"
            case _:
                judge = "helm template charts/noderotation -f -"
        user.run(judge, document)
