"""What people name of the manifests: the folders that they apply, and the objects and parts that they patch.

Some of it can't be changed at all once it is on a cluster, such as the selector of a Deployment.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tests.support.checkout import ROOT
from tests.support.repository.manifest_files import identity, kustomization, objects_of

Json = dict[str, Any]
PLACES = ("manifests", "crds")


def manifests() -> Json:
    """Files by their paths; folders with the objects that they bring."""
    files = [path for place in PLACES for path in (ROOT / place).rglob("*") if path.is_file()]
    folders = [path.parent for path in files if path.name == "kustomization.yaml"]
    return {
        "files": sorted(str(path.relative_to(ROOT)) for path in files),
        "folders": {
            str(folder.relative_to(ROOT)): dict(_objects(folder)) for folder in sorted(folders)
        },
    }


def _objects(folder: Path) -> Iterator[tuple[str, Json]]:
    """Each object by its kind, namespace and name."""
    given = kustomization(folder)
    if "resources" in given:
        for thing in objects_of(folder):
            yield " ".join(part for part in identity(thing) if part), dict(_parts(thing))
    for made in given.get("configMapGenerator", ()):
        yield f"ConfigMap {made['namespace']} {made['name']}", {"files": made["files"]}
    for image in given.get("images", ()):
        yield f"image {image['name']}", {}


def _parts(thing: Json) -> Iterator[tuple[str, Any]]:
    """What others rely on, by the kind of object."""
    spec = thing.get("spec", {})
    match thing["kind"]:
        case "Deployment":
            pod = spec["template"]["spec"]
            yield "selector", spec["selector"]["matchLabels"]
            yield "containers", {one["name"]: _container(one) for one in pod["containers"]}
            yield (
                "secrets",
                {
                    one["secret"]["secretName"]: [
                        item["key"] for item in one["secret"].get("items", ())
                    ]
                    for one in pod["volumes"]
                    if "secret" in one
                },
            )
        case "Service":
            yield "ports", {one["name"]: one["port"] for one in spec["ports"]}
        case "ConfigMap":
            yield "data", thing["data"]
        case "ClusterRoleBinding" | "RoleBinding":
            yield "roleRef", thing["roleRef"]
        case "PriorityClass":
            yield "value", thing["value"]
        case "PrometheusRule":
            rules = [rule for group in spec["groups"] for rule in group["rules"]]
            yield "rules", [rule.get("alert") or rule["record"] for rule in rules]
        case "ValidatingWebhookConfiguration":
            yield "webhooks", [one["name"] for one in thing["webhooks"]]
        case _:
            pass


def _container(container: Json) -> Json:
    return {
        "image": container["image"],
        "variables": [one["name"] for one in container["env"]],
        "ports": {one["name"]: one["containerPort"] for one in container["ports"]},
    }
