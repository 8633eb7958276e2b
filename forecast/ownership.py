"""Find the tool that manages an object, and that would revert an edit in the cluster."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

HELM: Final = "Helm"
RELEASE_NAME: Final = "meta.helm.sh/release-name"
RELEASE_NAMESPACE: Final = "meta.helm.sh/release-namespace"
_ARGO: Final = "Argo CD"
_SIGNS: Final = (
    (
        "Flux",
        {"kustomize.toolkit.fluxcd.io/name", "helm.toolkit.fluxcd.io/name"},
        ("kustomize-controller", "helm-controller", "flux"),
    ),
    (_ARGO, {"argocd.argoproj.io/tracking-id", "argocd.argoproj.io/instance"}, ("argocd",)),
    (HELM, {RELEASE_NAME}, ("helm",)),
    ("Terraform", set[str](), ("terraform",)),
)
"""Each tool with its labels and annotations, and with the prefixes of its field managers.

Flux and Argo CD precede Helm, because the charts that they install have Helm's labels too.
"""


def manager_of(manifest: Mapping[str, Any]) -> str:
    """Return the name of the tool that manages the object, or "" if there is no sign of one."""
    labels = metadata_map(manifest, "labels")
    keys = {*labels, *metadata_map(manifest, "annotations")}
    entries = manifest["metadata"].get("managedFields")
    writers = [labels.get("app.kubernetes.io/managed-by")]
    if isinstance(entries, list):
        writers += (entry.get("manager") for entry in entries if isinstance(entry, dict))
    for tool, own_keys, prefixes in _SIGNS:
        if keys & own_keys or any(str(each).lower().startswith(prefixes) for each in writers):
            return tool
    # Argo CD 2 tracks objects by this common label. Only managedFields can show that another tool set it.
    if "app.kubernetes.io/instance" in labels and not entries:
        return _ARGO
    return ""


def metadata_map(manifest: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    """Return the object's ``labels`` or ``annotations``."""
    found = manifest["metadata"].get(name)
    return found if isinstance(found, dict) else {}
