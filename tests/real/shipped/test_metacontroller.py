"""The chart's Metacontroller on a real API server, whose Pods only pretend to run."""

import json
import re
from collections.abc import Iterator

import pytest

from tests.support.checkout import PREVIOUS_RELEASE, ROOT
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.shapes import node
from tests.support.real.shipped.cluster import leftovers
from tests.support.real.shipped.following import AS_HOOKS, OPTIONS, await_kinds
from tests.support.real.shipped.image import NAME
from tests.support.real.shipped.shell import Failed, Shell
from tests.support.repository.manifest_files import HOOKS, SYSTEM

RELEASE = "noderotation --namespace kube-system"
INSTALL = f"helm install {RELEASE} build/chart"
UPGRADE = f"helm upgrade {RELEASE} build/chart --reset-then-reuse-values"
UNINSTALL = f"helm uninstall {RELEASE} --wait"
KINDS = ("compositecontrollers", "controllerrevisions", "decoratorcontrollers")
CRDS = " ".join(f"crd/{kind}.metacontroller.k8s.io" for kind in KINDS)
ROTATION = {"node-rotation", "rotation-policy"}


@pytest.fixture(autouse=True)
def _empty_cluster(user: Shell, plane: ControlPlane) -> Iterator[None]:
    plane.api.apply_objects(node("system", "system"))
    yield
    user.run(f"{UNINSTALL} --ignore-not-found")
    user.run(
        "kubectl delete -k prerequisites/metacontroller --ignore-not-found --wait=false;"
        "kubectl delete -k crds --ignore-not-found;"
        f"kubectl delete namespace {SYSTEM} metacontroller tools --ignore-not-found"
    )


def controllers(user: Shell) -> set[str]:
    found = user.run("kubectl get decoratorcontrollers,compositecontrollers --output=name")
    return {line.partition("/")[2] for line in found.split()}


def identities(user: Shell, objects: str) -> list[tuple[str, int | None]]:
    """Return values that change if one of the objects is recreated, or if its spec is changed."""
    items = json.loads(user.run(f"kubectl get {objects} --output=json"))["items"]
    return [(each["metadata"]["uid"], each["metadata"].get("generation")) for each in items]


def runs_its_own(user: Shell) -> bool:
    names = "jsonpath={.spec.template.spec.containers[*].name}"
    return (
        user.run(f"kubectl -n {SYSTEM} get deployment {HOOKS} -o '{names}'")
        == "hooks metacontroller"
    )


def may(user: Shell, action: str) -> bool:
    return user.run(f"kubectl auth can-i {action} {AS_HOOKS} || true") == "yes"


def test_the_release_manages_the_controllers_and_never_changes_the_crds(user: Shell) -> None:
    user.run(f"{INSTALL} --dry-run=server")
    # On a busy machine, Helm 4 can log the end of a watch that it has cancelled itself.
    printed = re.sub(r".*watch stream: context canceled.*\n", "", user.run(f"{INSTALL} 2>&1"))
    assert printed.startswith("NAME:"), "Helm prints no warning"
    assert controllers(user) == {*ROTATION, "graceful-drain"}
    assert "enforce=restricted" in user.run(f"kubectl get namespace {SYSTEM} --show-labels")
    assert may(user, "update nodepools")
    assert may(user, "update deployments")
    assert not may(user, "create pods -n default")
    assert not may(user, "get secrets -A")
    assert "secretRef" not in user.run("kubectl get decoratorcontrollers --output=yaml")
    assert leftovers(user) == []
    crds = identities(user, CRDS)
    assert runs_its_own(user)

    user.run(f"{UPGRADE} --set drain.enabled=false")
    assert controllers(user) == ROTATION
    assert not may(user, "update deployments")
    user.run(f"helm rollback {RELEASE} 1")
    assert controllers(user) == {*ROTATION, "graceful-drain"}
    user.run(f"helm rollback {RELEASE} 2")
    assert controllers(user) == ROTATION
    assert runs_its_own(user)

    user.run(UNINSTALL)
    assert controllers(user) == set()
    assert user.run("kubectl get validatingadmissionpolicies --output=name") == ""
    user.run(INSTALL)
    assert runs_its_own(user)

    # The user changes to a Metacontroller of their own.
    user.run(f"{UPGRADE} --set metacontroller.install=false")
    assert controllers(user) == {*ROTATION, "graceful-drain"}
    assert not runs_its_own(user)
    assert identities(user, CRDS) == crds
    assert not may(user, "update nodepools")
    assert "secretRef" in user.run("kubectl get decoratorcontrollers --output=yaml")
    user.follow(OPTIONS, "Install Metacontroller")

    # And back again.
    user.run(
        "kubectl -n metacontroller delete sts metacontroller;"
        "kubectl delete -k manifests/overlays/metacontroller-rights"
    )
    user.run(f"{UPGRADE} --set metacontroller.install=true")
    assert runs_its_own(user)


@pytest.mark.parametrize("reads_secrets", ["true", "false"])
def test_an_upgrade_leaves_nothing_of_the_statefulset(user: Shell, reads_secrets: str) -> None:
    values = (
        f"metacontroller.install=true,recommended=true,metacontroller.readsSecrets={reads_secrets}"
    )
    install_previous_release(user, f"{RELEASE} --set {values}")
    assert len(leftovers(user)) > 2
    for _ in range(2):
        user.run(UPGRADE)
        assert runs_its_own(user)
        assert leftovers(user) == []
        assert not may(user, "get secrets -A")


def test_a_post_renderer_accepts_the_hooks(user: Shell) -> None:
    """Flux runs kustomize over the objects and the hooks, and kustomize refuses duplicates."""
    release = json.loads(user.run(f"{INSTALL} --dry-run=server --output=json"))
    documents = [release["manifest"], *(hook["manifest"] for hook in release["hooks"])]
    script = (
        "mkdir -p rendered; cat >rendered/all.yaml;"
        "echo 'resources: [all.yaml]' >rendered/kustomization.yaml; kubectl kustomize rendered"
    )
    assert user.run(script, "\n---\n".join(documents)).count("kind: CompositeController\n") >= 2


def test_the_chart_lists_the_workloads_once(user: Shell) -> None:
    def lists() -> int:
        lines = user.run("kubectl get --raw /metrics").splitlines()
        wanted = ("apiserver_request_total{", '"deployments"', 'scope="cluster"', 'verb="LIST"')
        return sum(int(line.split()[-1]) for line in lines if all(each in line for each in wanted))

    before = lists()
    user.run(f"{INSTALL} --dry-run=server")
    assert lists() == before + 1


def install_previous_release(user: Shell, release: str) -> None:
    archive = f"git -C '{ROOT}' archive {PREVIOUS_RELEASE} charts crds manifests"
    user.run(f"mkdir -p previous; {archive} | tar -x -C previous")
    user.run(f"helm install {release} previous/charts/noderotation --set image.repository={NAME}")


def test_an_upgrade_keeps_a_metacontroller_that_the_chart_cannot_find(user: Shell) -> None:
    user.run(f"kubectl apply -f '{ROOT}/tests/support/real/e2e/crds'")
    await_kinds(user)
    install_previous_release(user, RELEASE)
    user.run(f"{UPGRADE}; {UPGRADE}")
    assert controllers(user) == {*ROTATION, "graceful-drain"}
    assert not runs_its_own(user)


def test_a_chart_without_an_image_does_not_replace_the_installed_one(user: Shell) -> None:
    user.run(INSTALL)
    with pytest.raises(Failed, match=f"Run `make chart IMAGE={NAME}`"):
        user.run(UPGRADE.replace("build/chart", "charts/noderotation"))


def test_an_upgrade_from_the_previous_release_keeps_a_separate_metacontroller(user: Shell) -> None:
    user.follow(OPTIONS, "Install Metacontroller")
    await_kinds(user)
    objects = f"{CRDS} clusterrole/noderotation-metacontroller -n metacontroller sts/metacontroller"
    before = identities(user, objects)
    release = f"noderotation --namespace {SYSTEM}"
    install_previous_release(user, release)
    for flags in ("--reuse-values", "--reset-then-reuse-values", "--set recommended=true"):
        user.run(f"helm upgrade {release} build/chart {flags}")
        assert controllers(user) >= ROTATION
        assert identities(user, objects) == before
    user.run(f"helm uninstall {release} --wait")
    assert identities(user, objects) == before


def test_a_metacontroller_under_another_name_is_found_and_admitted(user: Shell) -> None:
    image = "registry.example.com/mirror/metacontroller:v4.17.2-distroless"
    user.run(f"kubectl create ns tools; kubectl -n tools create deployment engine --image={image}")
    with pytest.raises(Failed, match="tools/engine runs Metacontroller, but"):
        user.run(INSTALL)
    user.run(f"kubectl apply -f '{ROOT}/tests/support/real/e2e/crds'")
    await_kinds(user)
    assert "already runs Metacontroller (Deployment tools/engine)" in user.run(INSTALL)
    assert not runs_its_own(user)
    assert "name: tools" in user.run(f"kubectl -n {SYSTEM} get networkpolicy {HOOKS} -o yaml")


def test_foreign_crds_without_a_workload_need_the_users_word(user: Shell) -> None:
    user.run(f"kubectl apply -f '{ROOT}/tests/support/real/e2e/crds'")
    await_kinds(user)
    crds = identities(user, CRDS)
    with pytest.raises(Failed, match="found no Deployment or StatefulSet") as refusal:
        user.run(INSTALL)
    user.run(str(refusal.value).split("confirm that with: ")[1].splitlines()[0])
    user.run(f"{INSTALL}; {UPGRADE} --set drain.enabled=false")
    assert runs_its_own(user)
    assert identities(user, CRDS) == crds
