"""Name the tool that manages an object or a field, and that would revert an edit in the cluster.

:mod:`hooks.protocol.ownership` decides who owns a field.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from hooks import names
from hooks.protocol.disruption import BUDGETS, is_installed_by_aks, parse_disruption
from hooks.protocol.ownership import applier_of, managers_of, member_at
from hooks.rotation.model.disruption import MANIFEST

HELM: Final = "Helm"
FLUX: Final = "Flux"
KUBECTL: Final = "kubectl"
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
    ("Pulumi", set[str](), ("pulumi",)),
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
    """Return the tool that owns a field which the merge patch changes, or "" if no tool owns one."""
    if is_installed_by_aks(metadata_map(manifest, "annotations")):
        return ""
    managers = (_manager_of_field(manifest, path) for path in _changed_paths(manifest, patch))
    return next(filter(None, managers), "")


def _changed_paths(stored: object, patch: Mapping[str, Any]) -> Iterator[tuple[str, ...]]:
    for key, new in patch.items():
        old = member_at(stored, key)
        if isinstance(new, dict):
            yield from ((key, *rest) for rest in _changed_paths(old, new))
        # The annotation is noderotation's, even if a tool has sent it back.
        elif new != old and key != names.MANAGED_BUDGETS:
            yield (key,)


def _manager_of_field(manifest: Mapping[str, Any], path: tuple[str, ...]) -> str:
    entries = [each for each in _managed_fields(manifest) if "fieldsV1" in each]
    if path == BUDGETS:
        disruption = parse_disruption(manifest)
        owner = disruption.listed_by
        # The list has survived with the hook server's entries, so no tool writes its own.
        if not owner and disruption.own:
            return ""
    else:
        owner = applier_of(path, metadata_map(manifest, "annotations"), entries)
    if owner == MANIFEST:
        return manager_of(manifest) or KUBECTL
    if owner:
        return _tool_of(set(), [owner]) or owner
    # Without the record of who owns what, any field may be the tool's.
    if not entries:
        return manager_of(manifest)
    # Helm 3 and `Replace=true` of Argo CD write as `kubectl edit` does. Only their names show a manifest.
    return _tool_of(set(), managers_of(path, entries, "Update"))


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
