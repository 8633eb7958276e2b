"""What `kubectl kustomize` makes of the manifests and their overlays; needs kubectl."""

import shutil
import subprocess
from importlib.metadata import version
from pathlib import Path
from typing import Any

import pytest
import yaml

from hooks import names
from tests.support.checkout import ROOT
from tests.support.real.shipped.shell import blocks
from tests.support.repository.manifest_files import (
    ADMISSION,
    ALL,
    EVICTION,
    HOOKS,
    MANAGE_BUDGETS,
    MANIFESTS,
    MOVE_FIRST,
    identity,
    rights,
)
from tests.support.repository.pages import PAGES, section

LOOPBACK = "http://127.0.0.1:18080"
SERVICE = "http://noderotation-hooks.node-rotation-system.svc:8080"

VERSION = version("noderotation")


def render(folder: Path) -> str:
    done = subprocess.run(
        ["kubectl", "kustomize", str(folder)], capture_output=True, text=True, check=False
    )
    # A warning (a deprecated field) is no reason to render, but one to look.
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


def objects(rendered: str) -> list[dict[str, Any]]:
    return list(yaml.safe_load_all(rendered))


def hook_deployment(rendered: str, name: str = HOOKS) -> dict[str, Any]:
    wanted = "Deployment", names.NAMESPACE, name
    (only,) = [thing for thing in objects(rendered) if identity(thing) == wanted]
    (container,) = only["spec"]["template"]["spec"]["containers"]
    return dict(container)


def values(container: dict[str, Any]) -> dict[str, str]:
    return {entry["name"]: entry["value"] for entry in container["env"] if "value" in entry}


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """A copy of what the manifests are made from, to be edited as a user would."""
    for name in ("manifests", "crds"):
        shutil.copytree(ROOT / name, tmp_path / name)
    return tmp_path


def test_all_objects_come_in_an_order_that_can_be_applied() -> None:
    kinds = [thing["kind"] for thing in objects(render(ROOT / "manifests"))]
    assert kinds[:2] == ["Namespace", "CustomResourceDefinition"]
    assert len(kinds) == 52
    # Metacontroller calls as soon as it sees its object.
    assert kinds.index("Deployment") < kinds.index("CompositeController")
    assert kinds.index("Deployment") < kinds.index("DecoratorController")
    assert kinds[-1] == "ValidatingWebhookConfiguration"


def test_every_url_is_a_route_of_the_hook_server() -> None:
    urls = [word for word in render(ROOT / "manifests").split() if "://" in word]
    assert sorted(urls) == sorted(
        SERVICE + route
        for route in (
            names.CUSTOMIZE_NODEPOOL,
            names.SYNC_NODEPOOL,
            names.CUSTOMIZE_ROTATIONPOLICY,
            names.SYNC_ROTATIONPOLICY,
            names.SYNC_DEPLOYMENT,
        )
    )


def test_the_default_images_have_tags() -> None:
    container = hook_deployment(render(ROOT / "manifests"))
    assert container["image"] == f"noderotation-hooks:{VERSION}"
    assert values(container)["NODEROTATION_PLACEHOLDER_IMAGE"] == "registry.k8s.io/pause:3.10"


def test_images_reach_the_hook_server_and_the_placeholder(checkout: Path) -> None:
    digest = "sha256:" + "0" * 64
    path = checkout / "manifests" / "images" / "kustomization.yaml"
    given = yaml.safe_load(path.read_text())
    given["images"] = [
        {"name": "noderotation-hooks", "newName": "mirror.example/hooks", "newTag": "1.2.3"},
        {"name": "registry.k8s.io/pause", "newName": "mirror.example/pause", "digest": digest},
    ]
    path.write_text(yaml.safe_dump(given))
    before = hook_deployment(render(ROOT / "manifests"))
    after = hook_deployment(render(checkout / "manifests"))
    assert after["image"] == "mirror.example/hooks:1.2.3"
    # Only the one value that is this image; no other value is taken for one.
    assert values(after) == values(before) | {
        "NODEROTATION_PLACEHOLDER_IMAGE": f"mirror.example/pause@{digest}"
    }
    # The webhook runs the same image, and nobody has to name it a second time.
    drain = hook_deployment(render(checkout / "manifests"), EVICTION)
    assert drain["image"] == "mirror.example/hooks:1.2.3"


def test_metacontroller_s_part_renders_alone_for_uninstalling() -> None:
    kinds = [thing["kind"] for thing in objects(render(ROOT / "manifests" / "metacontroller"))]
    assert sorted(kinds) == ["CompositeController", "DecoratorController"]


def test_with_its_own_metacontroller_no_secret_is_read_and_no_call_leaves_the_pod(
    checkout: Path,
) -> None:
    overlay = {"resources": ["manifests"], "components": ["manifests/overlays/own-metacontroller"]}
    (checkout / "kustomization.yaml").write_text(yaml.safe_dump(overlay))
    text = render(checkout)
    found = {identity(one): one for one in objects(text)}
    assert "noderotation-hook-token" not in text
    assert "$patch" not in text
    assert not [key for key in rights(found.values()) if key[3] == "secrets"]
    assert {word.rsplit("/", 2)[0] for word in text.split() if "://" in word} == {
        "http://127.0.0.1:8090"
    }
    assert "ingress" not in found["NetworkPolicy", names.NAMESPACE, HOOKS]["spec"]
    subjects = {each["namespace"] for one in found.values() for each in one.get("subjects", ())}
    assert subjects == {names.NAMESPACE}

    spec = found["Deployment", names.NAMESPACE, HOOKS]["spec"]
    hooks, metacontroller = spec["template"]["spec"]["containers"]
    assert (spec["replicas"], values(hooks)["NODEROTATION_LOCAL_PORT"]) == (2, "8090")
    assert "--leader-election" in metacontroller["args"]
    for one in (one for one in found.values() if one["kind"].endswith("Controller")):
        labels = one["metadata"]["labels"].items()
        assert any(f"--target-label-selector={k}={v}" in metacontroller["args"] for k, v in labels)


def test_the_overlay_of_the_tests_differs_in_the_urls_alone() -> None:
    shipped = render(ROOT / "manifests")
    overlaid = render(ROOT / "tests/support/real/e2e/overlay")
    # The harness puts its port in place of this number, so nothing else may hold it.
    assert overlaid.count("18080") == 4
    required = {identity(one) for one in (*ALL, *ADMISSION)}
    expected = [one for one in objects(shipped) if identity(one) in required]
    assert objects(overlaid.replace(LOOPBACK, SERVICE)) == expected


def overlays_of_the_docs() -> list[str]:
    pages = {"install-options.md": "Changing it", "on-call.md": "Without Helm"}
    text = "".join(section(PAGES[Path("docs/guides", name)], part) for name, part in pages.items())
    return [block.split("```")[0] for block in text.split("```yaml\n")[1:]]


def test_the_docs_show_overlays() -> None:
    assert len(overlays_of_the_docs()) == 6


@pytest.mark.parametrize("overlay", overlays_of_the_docs())
def test_an_overlay_of_the_docs_renders(checkout: Path, overlay: str) -> None:
    (checkout / "ours").mkdir()
    (checkout / "ours" / "kustomization.yaml").write_text(overlay)
    given = yaml.safe_load(overlay)["resources"]
    shipped = [one for path in given for one in objects(render(checkout / "ours" / path))]
    changed = objects(render(checkout / "ours"))
    # An overlay adds nothing, and removes objects only if it says so.
    assert {identity(one) for one in changed} <= {identity(one) for one in shipped}
    removes = "$patch: delete" in overlay or "drain-own-certificates" in overlay
    assert (len(changed) < len(shipped)) is removes
    assert changed != shipped


def by_kind_and_name(folder: Path) -> dict[tuple[str, str], dict[str, Any]]:
    return {(one["kind"], one["metadata"]["name"]): one for one in objects(render(folder))}


def test_own_certificates_differ_in_the_certificate_alone(checkout: Path) -> None:
    (checkout / "ours").mkdir()
    (checkout / "ours" / "kustomization.yaml").write_text(
        "{resources: [../manifests], components: [../manifests/overlays/drain-own-certificates]}"
    )
    made, own = by_kind_and_name(MANIFESTS), by_kind_and_name(checkout / "ours")
    webhook = "ValidatingWebhookConfiguration", names.WEBHOOK_CONFIGURATION
    injected = made[webhook]["metadata"]["annotations"].pop("cert-manager.io/inject-ca-from")
    assert injected == f"{names.NAMESPACE}/{names.EVICTION_SERVER}"
    assert own == {key: one for key, one in made.items() if key[0] not in {"Issuer", "Certificate"}}


def test_the_overlay_of_the_docs_declines_a_permission_and_the_graceful_drain(
    checkout: Path,
) -> None:
    (overlay,) = blocks("docs/guides/install-options.md", "yaml", "Declining a part")
    (checkout / "ours").mkdir()
    (checkout / "ours" / "kustomization.yaml").write_text(overlay)
    kept = {identity(one) for one in objects(render(checkout / "ours"))}
    assert kept == {identity(one) for one in (*ALL, *ADMISSION, *MOVE_FIRST, *MANAGE_BUDGETS)}


def test_the_alerts_and_an_image_go_together_with_the_rest(checkout: Path) -> None:
    beside = [MANIFESTS, MANIFESTS / "overlays" / "monitoring"]
    (checkout / "ours").mkdir()
    given = {
        "resources": [f"../{folder.relative_to(ROOT)}" for folder in beside],
        "images": [{"name": "noderotation-hooks", "newName": "mirror.example/hooks"}],
    }
    (checkout / "ours" / "kustomization.yaml").write_text(yaml.safe_dump(given))
    whole = render(checkout / "ours")
    assert len(objects(whole)) == sum(len(objects(render(folder))) for folder in beside)
    for server in (HOOKS, EVICTION):
        assert hook_deployment(whole, server)["image"] == f"mirror.example/hooks:{VERSION}"
