"""Find the tool that manages an object or a field, and that would revert an edit in the cluster."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

from hooks import names
from hooks.protocol.disruption import is_installed_by_aks

HELM: Final = "Helm"
FLUX: Final = "Flux"
RELEASE_NAMESPACE: Final = "meta.helm.sh/release-namespace"
_ARGO: Final = "Argo CD"
_SIGNS: Final = (
    (
        FLUX,
        {"kustomize.toolkit.fluxcd.io/name", "helm.toolkit.fluxcd.io/name"},
        ("kustomize-controller", "helm-controller", "flux"),
    ),
    (_ARGO, {"argocd.argoproj.io/tracking-id", "argocd.argoproj.io/instance"}, ("argocd",)),
    (HELM, {names.HELM_RELEASE_NAME}, ("helm",)),
    # The resource kubectl_manifest writes as HashiCorp.
    ("Terraform", set[str](), ("terraform", "hashicorp")),
)
"""Each tool with its labels and annotations, and with the prefixes of its field managers.

Flux and Argo CD precede Helm, because the charts that they install have Helm's labels too.
"""


def manager_of(manifest: Mapping[str, Any]) -> str:
    """Return the name of the tool that manages the object, or "" if there is no sign of one."""
    annotations = metadata_map(manifest, "annotations")
    # Azure installs its default NodePools with a Flux of its own, whose repository the user cannot change.
    if is_installed_by_aks(annotations):
        return ""
    labels = metadata_map(manifest, "labels")
    entries = _managed_fields(manifest)
    writers = [labels.get("app.kubernetes.io/managed-by"), *(e.get("manager") for e in entries)]
    if tool := _tool_of({*labels, *annotations}, writers):
        return tool
    # Argo CD 2 tracks objects by this common label. Only managedFields can show that another tool set it.
    if "app.kubernetes.io/instance" in labels and not entries:
        return _ARGO
    return ""


def manager_of_fields(manifest: Mapping[str, Any], patch: Mapping[str, Any]) -> str:
    """Return the tool that owns a field which the merge patch sets, or "" if no such tool owns one."""
    entries = [each for each in _managed_fields(manifest) if "fieldsV1" in each]
    # Without the record of who owns what, any field may be the tool's.
    if not entries or is_installed_by_aks(metadata_map(manifest, "annotations")):
        return manager_of(manifest)
    owners = [each.get("manager") for each in entries if _owns(each["fieldsV1"], patch)]
    return _tool_of(set(), owners)


def _owns(fields: object, patch: Mapping[str, Any]) -> bool:
    if not isinstance(fields, dict):
        return False
    for key, part in patch.items():
        owned = fields.get(f"f:{key}")
        # An empty set of fields stands for the whole value.
        if owned is not None and (not owned or not isinstance(part, dict) or _owns(owned, part)):
            return True
    return False


def _tool_of(keys: set[str], writers: Iterable[object]) -> str:
    spelled = [str(each).lower() for each in writers]
    for tool, own_keys, prefixes in _SIGNS:
        if keys & own_keys or any(each.startswith(prefixes) for each in spelled):
            return tool
    return ""


def _managed_fields(manifest: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    entries = manifest["metadata"].get("managedFields")
    return [each for each in entries if isinstance(each, dict)] if isinstance(entries, list) else []


def metadata_map(manifest: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    """Return the object's ``labels`` or ``annotations``."""
    found = manifest["metadata"].get(name)
    return found if isinstance(found, dict) else {}
