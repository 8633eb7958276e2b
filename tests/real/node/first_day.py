"""Follows docs/install.md from an empty cluster to a rotation, and then removes noderotation.

The chart runs the real Metacontroller in a real Pod. That needs a control plane of its own, so only
``make e2e-install`` collects this file. The tests have no network, so ``make cli`` and ``make image`` have
already run.
"""

import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from hooks import names
from hooks.protocol.disruption import parse_disruption
from noderotation.simulator.verdict.queries import anchors, is_ready
from tests.support.checkout import ROOT
from tests.support.real.e2e.api import Api
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.programs import programs
from tests.support.real.node import layout, needs
from tests.support.real.node.dns import serving_names
from tests.support.real.node.metacontroller_image import push_metacontroller
from tests.support.real.node.pool import PATIENCE
from tests.support.real.node.registry import Registry
from tests.support.real.shipped.following import NOON, zone_at
from tests.support.real.shipped.image import NAME, store_variables
from tests.support.real.shipped.shell import VERSION, Shell, blocks, output
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.waiting import wait_until

PAGE = "docs/install.md"
POOL = "api"
CANARY_SOAK = 300.0
LEASE = 240.0
"""The seconds for which drift stays blocked after the uninstall, instead of a week."""


@pytest.fixture
def user(plane: ControlPlane, tmp_path: Path) -> Iterator[Shell]:
    (tmp_path / "kubectl").symlink_to(programs()["kubectl"])
    (tmp_path / "helm").symlink_to(str(needs.helm()))
    variables = (f"PATH={tmp_path}:{os.environ['PATH']}", f"KUBECONFIG={plane.kubeconfig}")
    with serving_names(plane.api):
        yield Shell(ROOT, (*variables, *store_variables(tmp_path)))


def create_nodepool(api: Api, registry: Registry) -> None:
    """Create a NodePool with Karpenter's default disruption settings, and a single replica on its node."""
    pool = node_pool(POOL, Shape(cpu="2"))
    del pool["spec"]["disruption"]
    app = lodgers(POOL, "app", "100m")
    app["spec"]["template"]["spec"]["containers"][0]["image"] = f"{registry.fast}/pause:1"
    api.apply_objects(node_class(POOL), app)
    api.kubectl("create", "--filename=-", given=json.dumps(pool))
    wait_until("the app runs", lambda: bool(hosts(api)), PATIENCE)


def hosts(api: Api) -> set[str]:
    pods = api.find("Pod", labelSelector=f"app={POOL}-app")
    serving = (e for e in pods if is_ready(e) and "deletionTimestamp" not in e["metadata"])
    return {pod["spec"]["nodeName"] for pod in serving}


def claims(api: Api) -> set[str]:
    return {claim["metadata"]["name"] for claim in api.find("NodeClaim")}


def generations(api: Api) -> list[int]:
    return [each["metadata"]["generation"] for each in api.find("RotationPolicy")]


def protected_nodes(api: Api) -> list[str]:
    nodes = [each["metadata"] for each in api.find("Node")]
    return [each["name"] for each in nodes if names.DO_NOT_DISRUPT in each.get("annotations", {})]


def purposes(api: Api) -> list[str]:
    return [each.purpose for each in parse_disruption(api.get("NodePool", POOL)).own]


def test_the_installation_a_rotation_and_the_removal(
    plane: ControlPlane, registry: Registry, user: Shell
) -> None:
    api = plane.api
    create_nodepool(api, registry)
    budgets = api.get("NodePool", POOL)["spec"]["disruption"]["budgets"]
    build, install, policy, _ = (block.strip() for block in blocks(PAGE, "sh", "Install"))
    export, make = build.replace(NAME, f"{registry.fast}/pushed").splitlines()

    def run(commands: str) -> str:
        text = user.run(f"exec 2>&1; {export}\n{commands}")
        print(f"$ {commands}\n{text}")
        return text

    architecture = output("dpkg", "--print-architecture")
    built = f"cd {layout.folder()} && buildah pull --quiet oci:{layout.HOOKS_IMAGE}"
    run(f'buildah tag "$({built})" "$IMAGE:{VERSION}-{architecture}"')
    assert make == "make cli image push"
    run(f"make push BUILDER=buildah ARCH={architecture} ARGS=--tls-verify=false")
    # The checkout is read-only here, so `make cli` could not write this registry into the chart.
    mirrors = (
        f"--set image.repository=$IMAGE,placeholderImage={registry.fast}/pause:1"
        f",metacontroller.image={push_metacontroller(registry)}"
        f",env.NODEROTATION_BUDGET_LEASE={LEASE:.0f}s"
    )
    assert run(f"{install} {mirrors}").startswith("NAME: noderotation"), "Helm prints no warning"

    policy = policy.replace("Europe/Berlin", zone_at(NOON))
    run(policy)
    wait_until("drift is blocked", lambda: bool(purposes(api)), PATIENCE)
    checks = json.loads(user.run(f"{export}; noderotation doctor --output json"))["checks"]
    assert [each["check"] for each in checks if each["status"] != "passed"] == ["alerts"]
    applied = generations(api)
    run(policy)
    assert generations(api) == applied
    assert purposes(api) == ["drift"]

    old = claims(api)
    (rotate,) = blocks(PAGE, "sh", "See a rotation now")
    run(rotate.replace(" --now", " --now --yes"))

    def is_rotated() -> bool:
        assert hosts(api), "the app always has a Ready Pod"
        if len(claims(api)) > 1:
            assert "pause" in purposes(api), "consolidation is paused beside the successor"
        return claims(api).isdisjoint(old) and not anchors(api.get("NodePool", POOL))

    wait_until("the node is rotated", is_rotated, CANARY_SOAK + PATIENCE)
    assert (
        "noderotation.io/last-rotation-at" in api.get("NodePool", POOL)["metadata"]["annotations"]
    )
    assert "not " not in run("noderotation status").partition("POOL")[0]

    # A successor is protected until the cooldown ends. After an uninstall, only `sweep` would release it.
    api.patch("RotationPolicy", "nightly", {"spec": {"surge": {"cooldownAfter": "30s"}}})
    wait_until("the successor is released", lambda: not protected_nodes(api), PATIENCE)
    drifted = claims(api)
    api.patch("NodePool", POOL, {"spec": {"template": {"metadata": {"labels": {"new": "yes"}}}}})
    run("kubectl wait nodeclaims --all --for=condition=Drifted --timeout=2m")
    uninstall, sweep = blocks(PAGE, "sh", "Remove")[0].splitlines()
    run(uninstall)
    assert claims(api) == drifted
    # Without any further command, the drift block runs out.
    wait_until(
        "Karpenter replaces the node",
        lambda: claims(api).isdisjoint(drifted),
        LEASE + 60 + PATIENCE,
    )
    _context, first, *_ = run("noderotation status").splitlines()
    assert "noderotation is not running" in first
    run(sweep)
    assert api.get("NodePool", POOL)["spec"]["disruption"]["budgets"] == budgets
    wait_until("the app runs again", lambda: bool(hosts(api)), PATIENCE)
    assert (
        run("kubectl get decoratorcontrollers,compositecontrollers,statefulsets -A -o name") == ""
    )
