"""The hook server keeps the disruption budgets, beside the real Karpenter, kubectl and Helm."""

import json
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

import pytest

from hooks import names
from hooks.protocol.disruption import parse_disruption
from hooks.rotation.model.disruption import Disruption
from tests.support.objects.stored_budgets import STORED_REASONS
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.bad_night import KARPENTER_ACTS_WITHIN
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.programs import programs
from tests.support.real.e2e.stage import HookServer, run_command
from tests.support.real.e2e.visible import denial, present
from tests.support.real.node import needs
from tests.support.scenarios.managed_budgets import DEFAULT
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import ALWAYS_OPEN, policy, stamp
from tests.support.waiting import wait_until

GROUP = {"budgets": "managed"}
OWN: Object = {"nodes": "20%"}
OTHER: Object = {"nodes": "30%"}
A_MINUTE = 60


def window(hours_ahead: int) -> Object:
    start = datetime.now(UTC) + timedelta(hours=hours_ahead)
    return ALWAYS_OPEN | {"start": f"{start:%H}:00", "end": f"{start:%H}:30"}


def govern(plane: ControlPlane) -> None:
    settings = {
        "nodePoolSelector": {"matchLabels": GROUP},
        "maintenanceWindows": [window(hours_ahead=6)],
        "strategy": "MoveFirst",
        "rotateDrifted": True,
        "manageBudgets": True,
    }
    plane.api.apply_objects(policy("budgets") | {"spec": policy("budgets")["spec"] | settings})


@pytest.fixture(scope="module", autouse=True)
def governed(plane: ControlPlane, server: HookServer) -> Iterator[None]:
    assert server is not None
    govern(plane)
    yield
    for each in plane.api.find("NodePool", labelSelector="budgets"):
        plane.api.delete("NodePool", each["metadata"]["name"])
    plane.api.delete("RotationPolicy", "budgets")


@dataclass(frozen=True)
class NodePool:
    plane: ControlPlane
    name: str

    def manifest(self, *budgets: Object, after: str = "0s") -> Object:
        pool = node_pool(self.name, Shape(lifetime="720h"))
        pool["metadata"]["labels"] |= GROUP
        listed = {"budgets": list(budgets)} if budgets else {}
        pool["spec"]["disruption"] = {"consolidateAfter": after, **listed}
        return pool

    def create(self) -> NodePool:
        self.plane.api.apply_objects(node_class(self.name), self.manifest())
        self.await_budgets()
        return self

    def stored(self) -> Object:
        return self.plane.api.get("NodePool", self.name)

    def disruption(self) -> Disruption:
        return parse_disruption(self.stored())

    def await_budgets(self, count: int = 1) -> None:
        wait_until(
            f"{self.name} has {count} budgets",
            lambda: len(self.disruption().own) == count,
            A_MINUTE,
        )

    def claims(self) -> list[Object]:
        return self.plane.api.find("NodeClaim", labelSelector=f"{names.NODEPOOL_LABEL}={self.name}")

    def gap(self) -> str:
        """Return why `status` calls the NodePool not protected, or ""."""
        answer = json.loads(run_command(self.plane, "status", self.name, "-o", "json").output)
        return next((each["reason"] for each in answer.get("unprotected", ())), "")


def test_a_new_nodepool_is_protected_and_our_patches_drift_no_node(plane: ControlPlane) -> None:
    pool = NodePool(plane, "budgets-new").create()
    plane.api.apply_objects(lodgers(pool.name, "web", "1"))

    def conditions() -> set[str]:
        every = (
            each
            for claim in pool.claims()
            for each in claim.get("status", {}).get("conditions", ())
        )
        return {each["type"] for each in every if each["status"] == "True"}

    wait_until("a node is Ready", lambda: "Ready" in conditions(), A_MINUTE)
    (original,) = (claim["metadata"]["name"] for claim in pool.claims())
    assert len(pool.disruption().budgets) == 2
    assert run_command(plane, "pause", pool.name, "--for=1h").status == 0
    pool.await_budgets(2)
    assert run_command(plane, "pause", pool.name, "--cancel").status == 0
    pool.await_budgets(1)
    assert (pool.gap(), "Drifted" in conditions()) == ("", False)

    plane.api.patch(
        "NodePool", pool.name, {"spec": {"template": {"metadata": {"labels": {"a": "b"}}}}}
    )
    wait_until("the node is Drifted", lambda: "Drifted" in conditions(), A_MINUTE)
    time.sleep(KARPENTER_ACTS_WITHIN)
    assert [claim["metadata"]["name"] for claim in pool.claims()] == [original]

    plane.api.patch("NodePool", pool.name, {"metadata": {"labels": {"budgets": "given-back"}}})
    time.sleep(3)
    assert (len(pool.disruption().own), pool.gap()) == (1, "NoValidPolicy")
    selector = {"matchLabels": {"budgets": "given-back"}}
    windows = [window(hours_ahead=6)]
    plane.api.apply_objects(
        policy(
            "given-back", nodePoolSelector=selector, maintenanceWindows=windows, manageBudgets=False
        )
    )
    pool.await_budgets(0)
    plane.api.delete("RotationPolicy", "given-back")
    assert pool.disruption().budgets == (DEFAULT,)
    wait_until(
        "Karpenter replaces the node",
        lambda: original not in [claim["metadata"]["name"] for claim in pool.claims()],
        3 * A_MINUTE,
    )
    plane.api.delete("Deployment", f"{pool.name}-web", NAMESPACE)


Apply = Callable[[Object], bool]


def applier(plane: ControlPlane, tool: str, folder: Path, release: str) -> Apply:
    """Return a function that applies a manifest with the tool, and says whether that succeeded."""
    helm = needs.helm()
    if tool.startswith("helm") and helm is None:
        pytest.skip("needs helm, which .ci/tools installs")
    (folder / "templates").mkdir(exist_ok=True)
    (folder / "Chart.yaml").write_text("apiVersion: v2\nname: pools\nversion: 1.0.0\n")
    file = folder / "templates" / "pool.yaml"

    def apply(manifest: Object) -> bool:
        file.write_text(json.dumps(manifest))
        program, *flags = tool.split()
        if program == "helm":
            command = [str(helm), "upgrade", "--install", release, str(folder), *flags]
        else:
            command = [str(programs()["kubectl"]), "apply", f"--filename={file}", *flags]
        done = subprocess.run(
            [*command, f"--kubeconfig={plane.kubeconfig}"], check=False, capture_output=True
        )
        assert not done.returncode or b"conflict" in done.stderr.lower(), done.stderr
        return not done.returncode

    return apply


@pytest.mark.parametrize(
    ("name", "tool", "outcome"),
    [
        ("client", "kubectl", "theirs"),
        ("server", "kubectl --server-side", "fails"),
        ("forced", "kubectl --server-side --force-conflicts", "theirs"),
        ("helm4", "helm", "fails"),
        ("helm3", "helm --server-side=false", "restored"),
    ],
)
def test_each_way_of_applying_a_nodepool(
    plane: ControlPlane, tmp_path: Path, name: str, tool: str, outcome: str
) -> None:
    pool = NodePool(plane, f"budgets-{name}")
    apply = applier(plane, tool, tmp_path, pool.name)
    plane.api.apply_objects(node_class(pool.name))
    assert apply(pool.manifest())
    pool.await_budgets()
    ours = pool.disruption().budgets

    # A manifest that omits the budgets leaves ours alone.
    assert apply(pool.manifest(after="1m"))
    after = pool.disruption()
    assert (after.budgets, after.listed_by, pool.gap()) == (ours, "", "")

    assert apply(pool.manifest(OWN)) == (outcome != "fails")
    if outcome == "fails":
        assert pool.disruption().budgets == ours
        force = applier(plane, f"{tool} --force-conflicts", tmp_path, pool.name)
        assert force(pool.manifest(OWN))
    if outcome == "restored":
        pool.await_budgets()
        assert (pool.disruption().of_user, pool.gap()) == ((OWN | STORED_REASONS,), "")
        return
    # From now on the field is the user's, whose further edits never fail or get our entries.
    assert pool.gap() == "BudgetsInManifest"
    assert apply(pool.manifest(OTHER))
    time.sleep(3)
    assert pool.disruption().budgets == (OTHER | STORED_REASONS,)
    answer = json.loads(run_command(plane, "status", pool.name, "-o", "json").output)
    assert apply(pool.manifest(OTHER, *answer["unprotected"][0]["budgets"]))
    assert pool.gap() == ""

    assert apply(pool.manifest())
    pool.await_budgets()
    assert pool.disruption().of_user == (DEFAULT,)


def test_a_policy_that_denies_the_patch_is_reported(plane: ControlPlane) -> None:
    pool = NodePool(plane, "budgets-denied")
    changes_them = f"object.metadata.name == '{pool.name}' && object.spec != oldObject.spec"
    with present(plane, *denial("keep-budgets", "nodepools", "UPDATE", changes_them)):
        time.sleep(3)
        plane.api.apply_objects(node_class(pool.name), pool.manifest())
        wait_until("the refusal is reported", lambda: pool.gap() == "PatchRefused", A_MINUTE)
        assert "keep-budgets says no" in pool.disruption().refusal
    wait_until("the patch is repeated", lambda: not pool.gap(), 2 * A_MINUTE)


def test_our_patches_and_metacontrollers_updates_lose_nothing(plane: ControlPlane) -> None:
    """Each round needs both: a patch for the pause, and a response that removes an expired request."""
    pool = NodePool(plane, "budgets-race").create()
    rounds = 15

    def count() -> None:
        for number in range(rounds * 4):
            plane.api.patch(
                "NodePool", pool.name, {"metadata": {"annotations": {f"n{number}": "x"}}}
            )
            time.sleep(0.05)

    def is_settled(budgets: int) -> bool:
        stored = pool.stored()
        disruption = parse_disruption(stored)
        assert disruption.own == disruption.recorded
        assert disruption.of_user == (DEFAULT,)
        return (
            len(disruption.own) == budgets
            and names.ROTATE_NOW not in stored["metadata"]["annotations"]
        )

    with ThreadPoolExecutor(1) as user:
        counted = user.submit(count)
        for number in range(rounds):
            now = datetime.now(UTC)
            is_paused = number % 2 == 0
            request = {"since": stamp(now), "until": stamp(now), "claims": ["gone"]}
            annotations = {
                names.FREEZE: stamp(now + timedelta(hours=1)) if is_paused else None,
                names.ROTATE_NOW: json.dumps(request),
            }
            plane.api.patch("NodePool", pool.name, {"metadata": {"annotations": annotations}})
            wait_until("both have landed", partial(is_settled, 1 + is_paused), A_MINUTE, every=0.02)
        counted.result()
    annotations = pool.stored()["metadata"]["annotations"]
    assert all(f"n{number}" in annotations for number in range(rounds * 4))
