"""Follows the guide's Terraform example with the real OpenTofu or Terraform: ``make e2e-terraform``."""

import json
import os
import shutil
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
import yaml

from hooks import names
from hooks.protocol.disruption import parse_disruption
from noderotation.simulator.cluster.karpenter.disruption.budgets import allowed
from tests.support.checkout import ROOT
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.shapes import node
from tests.support.real.shipped.following import NOON, zone_at
from tests.support.real.shipped.shell import Shell, blocks
from tests.support.scenarios import manifests
from tests.support.waiting import wait_until

GUIDE = "docs/guides/install-options.md", "Terraform"
PROVIDERS = ("helm", "kubernetes")
POOL = "api"
LEASE_SECONDS = 180


def find_programs() -> tuple[Path, Path]:
    """Return the program and the folder of its providers, or end the run with what is missing."""
    named = os.environ.get("TOFU")
    found = shutil.which(named) if named else shutil.which("tofu") or shutil.which("terraform")
    if found is None:
        pytest.exit(
            f"{named or 'tofu'} was not found. Put tofu or terraform on PATH, or set TOFU.", 1
        )
    program = Path(found).resolve()
    plugins = Path(os.environ.get("TERRAFORM_PLUGINS", program.parents[1] / "plugins")).resolve()
    if missing := [name for name in PROVIDERS if not any(plugins.glob(f"*/hashicorp/{name}"))]:
        pytest.exit(
            f"{plugins} lacks these providers: {', '.join(missing)}. Set TERRAFORM_PLUGINS to a folder"
            " that `tofu providers mirror` has written, or install terraform-provider-helm and"
            " terraform-provider-kubernetes from conda-forge beside opentofu.",
            1,
        )
    return program, plugins


@pytest.fixture(scope="session", autouse=True)
def tofu() -> tuple[Path, Path]:
    """The programs. They are looked for before the image is built."""
    return find_programs()


@dataclass(frozen=True)
class Workspace:
    """A folder with the guide's files, in which ``tofu`` runs the program."""

    shell: Shell
    plane: ControlPlane

    def stored(self) -> Any:
        return self.plane.api.get("NodePool", POOL)

    def write(self, name: str, text: str) -> None:
        (self.shell.folder / name).write_text(text)

    def apply(self) -> None:
        self.shell.run("tofu apply -auto-approve")
        self.require_empty_plan()

    def require_empty_plan(self) -> None:
        self.shell.run("tofu plan -detailed-exitcode")

    def await_renewal(self) -> None:
        before = parse_disruption(self.stored()).own
        wait_until(
            "the block is renewed",
            lambda: parse_disruption(self.stored()).own not in {(), before},
            LEASE_SECONDS,
        )
        self.require_empty_plan()

    @contextmanager
    def requiring_block(self) -> Iterator[None]:
        """Verify twice a second that Karpenter, by its own reading, may replace no Drifted node."""
        end = threading.Event()

        def watch() -> None:
            while not end.wait(0.5):
                stored = self.stored()
                assert not allowed(stored, 10, "Drifted", datetime.now(UTC)), stored

        with ThreadPoolExecutor(1) as watcher:
            watched = watcher.submit(watch)
            try:
                yield
            finally:
                end.set()
            watched.result()


@pytest.fixture
def workspace(
    tofu: tuple[Path, Path], user: Shell, plane: ControlPlane, tmp_path: Path
) -> Workspace:
    program, plugins = tofu
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin" / "tofu").symlink_to(program)
    (tmp_path / "build").symlink_to(user.folder / "build")
    variables = (
        f"PATH={tmp_path / 'bin'}:{user.run('echo $PATH')}",
        f"KUBE_CONFIG_PATH={plane.kubeconfig}",
        f"TF_CLI_CONFIG_FILE={tmp_path / 'settings'}",
        "CHECKPOINT_DISABLE=1",
        "TF_CLI_ARGS=-no-color",
        "TF_INPUT=0",
    )
    made = Workspace(Shell(tmp_path, (*user.variables, *variables)), plane)
    mirror = (
        f"provider_installation {{\n  filesystem_mirror {{ path = {json.dumps(str(plugins))} }}\n}}"
    )
    made.write("settings", f"disable_checkpoint = true\n{mirror}\n")
    sources = {
        name: {"source": str(next(plugins.glob(f"*/hashicorp/{name}")).relative_to(plugins))}
        for name in PROVIDERS
    }
    made.write("providers.tf.json", json.dumps({"terraform": {"required_providers": sources}}))
    return made


def nodepool(cpu: int, **template: object) -> str:
    """Return a manifest that leaves the budgets and ``expireAfter`` to their defaults."""
    pool: Any = manifests.node_pool(POOL, manifests.Shape())
    del pool["spec"]["disruption"], pool["spec"]["template"]["spec"]["expireAfter"]
    pool["spec"]["limits"] = {"cpu": str(cpu)}
    # The servers keep off the NodePool, because their processes here would not survive a drain.
    pool["spec"]["template"]["spec"] |= {
        "taints": [{"key": POOL, "effect": "NoSchedule"}],
        **template,
    }
    return yaml.safe_dump(pool)


def create_cluster(workspace: Workspace, pools: str) -> None:
    """Create a NodePool with one node, which the team has edited once before it installs noderotation."""
    shell, api = workspace.shell, workspace.plane.api
    work: Any = manifests.lodgers(POOL, "web", "1")
    work["spec"]["template"]["spec"]["tolerations"] = [{"key": POOL, "operator": "Exists"}]
    api.apply_objects(node("system", "system"), manifests.node_class(POOL), work)
    workspace.write("nodepools.tf", pools)
    workspace.write("nodepool.yaml", nodepool(100))
    shell.run("tofu init")
    workspace.apply()
    wait_until("a node runs", lambda: bool(api.find("NodeClaim")), 60)
    workspace.write("nodepool.yaml", nodepool(101))
    workspace.apply()


@pytest.mark.usefixtures("kubelet")
def test_the_example_of_the_guide(workspace: Workspace, plane: ControlPlane) -> None:
    shell, api = workspace.shell, plane.api
    release, policy, pools = blocks(GUIDE[0], "hcl", GUIDE[1])
    create_cluster(workspace, pools)
    before = workspace.stored()["spec"]["disruption"]["budgets"]

    lease = [{"name": "env.NODEROTATION_BUDGET_LEASE", "value": f"{LEASE_SECONDS}s"}]
    override = {"resource": {"helm_release": {"noderotation": {"set": lease}}}}
    workspace.write("noderotation_override.tf.json", json.dumps(override))
    workspace.write("noderotation.tf", release)
    workspace.apply()
    example = yaml.safe_load((ROOT / "examples" / "policy.yaml").read_text())
    example["spec"]["nodePoolSelector"] = {"matchLabels": {"pool": POOL}}
    example["spec"]["maintenanceWindows"][0]["timezone"] = zone_at(NOON)
    workspace.write("policy.yaml", yaml.safe_dump(example))
    workspace.write("policy.tf", policy)
    workspace.apply()
    wait_until("drift is blocked", lambda: bool(parse_disruption(workspace.stored()).own), 120)
    claims = [each["metadata"]["name"] for each in api.find("NodeClaim")]

    with workspace.requiring_block():
        workspace.write("nodepool.yaml", nodepool(102))
        workspace.apply()
        assert "not protected" not in shell.run("noderotation status")
        workspace.await_renewal()

        workspace.write("nodepool.yaml", nodepool(102, expireAfter="1392h"))
        workspace.apply()
        shell.run("kubectl wait nodeclaims --all --for=condition=Drifted --timeout=2m")

        # A plan that has waited brings an older block back, which is renewed at once.
        workspace.write("nodepool.yaml", nodepool(103, expireAfter="1392h"))
        shell.run("tofu plan -out=waited")
        with_old_record = workspace.stored()["metadata"]["annotations"][names.MANAGED_BUDGETS]
        wait_until(
            "the block is renewed",
            lambda: with_old_record not in workspace.stored()["metadata"]["annotations"].values(),
            LEASE_SECONDS,
        )
        shell.run("tofu apply waited")
        workspace.await_renewal()
        assert "not protected" not in shell.run("noderotation status")
        assert [each["metadata"]["name"] for each in api.find("NodeClaim")] == claims

        # An edit comes last, so that Terraform owns the budgets when they are swept.
        workspace.write("nodepool.yaml", nodepool(104, expireAfter="1392h"))
        workspace.apply()

    shell.run("rm noderotation.tf noderotation_override.tf.json policy.tf")
    workspace.apply()
    assert parse_disruption(workspace.stored()).own
    shell.run("noderotation sweep --unblock-drift")
    assert workspace.stored()["spec"]["disruption"]["budgets"] == before
    assert names.MANAGED_BUDGETS not in workspace.stored()["metadata"]["annotations"]
    workspace.require_empty_plan()
    shell.run("tofu destroy -auto-approve")
    wait_until("the NodePool is gone", lambda: not api.find("NodePool"), 120)
