"""Tell the objects that describe a cluster from the manifests that the user wants to try on it."""

from collections.abc import Iterable, Sequence
from pathlib import PurePath
from typing import Final

from hooks import names
from hooks.protocol.ownership import dict_at
from noderotation.console import InputError
from noderotation.inputs.documents import Document, Json, text_at
from noderotation.inputs.merging import AUTOSCALER, PDB, differences
from noderotation.inputs.modelled import configures_drain, type_of

type Key = tuple[str, str, str, str]

NAMESPACED_KINDS: Final = frozenset(
    {"Deployment", "StatefulSet", "DaemonSet", "Job", PDB, AUTOSCALER}
)
_RUNNING_KINDS: Final = ("Pod", "Node", names.NODECLAIM_KIND)
_CLUSTER_GROUPS: Final = frozenset({"karpenter.sh", names.POLICY_GROUP})
"""The API groups whose objects have no namespace. kubectl ignores one in their manifests."""
_PERMANENT_KINDS: Final = frozenset({"NodePool", "Namespace"})
"""The kinds whose objects are hardly ever recreated, so that a second UID shows a second cluster."""
_PERMANENT_SYSTEM_KINDS: Final = frozenset({"Deployment", "DaemonSet"})
"""The same for the namespace kube-system. They tell clusters apart whose NodePools have other names."""


def is_dump(documents: Iterable[Document]) -> bool:
    """Return whether the objects describe a cluster's nodes, and not only its configuration."""
    return any(each.value.get("kind") == names.NODECLAIM_KIND for each in documents)


def split_off_manifests(documents: Sequence[Document]) -> tuple[list[Document], list[Document]]:
    """Return the objects of a dump with its NodePools first, and the manifests that change those objects."""
    dump_files = {each.source for each in documents if is_dump((each,))}
    first_copies: dict[Key, Document] = {}
    stored = []
    manifests = []
    added: set[Key] = set()
    noted_kinds = {names.NODEPOOL_KIND, *NAMESPACED_KINDS}
    follows_dump = False
    for document in documents:
        key = key_of(document.value)
        first = first_copies.setdefault(key, document)
        kind = key[1]
        is_new = first is document and follows_dump and not uid_of(document)
        # A new object of these kinds is validated, or gets a note if it has no effect.
        is_noted = kind in noted_kinds or kind.endswith("NodeClass")
        if is_new and is_noted:
            added.add(key)
        follows_dump |= kind == names.NODEPOOL_KIND and bool(uid_of(document))
        if key in added or (first is not document and _changes(first, document, dump_files)):
            manifests.append(document)
        else:
            stored.append(document)
    stored.sort(key=lambda each: each.value.get("kind") != names.NODEPOOL_KIND)
    return stored, manifests


def split_for_forecast(documents: Sequence[Document]) -> tuple[list[Document], list[Document]]:
    """Like :func:`split_off_manifests`, but also count new objects of any kind among the manifests."""
    stored, manifests = split_off_manifests(documents)
    chosen = set(map(id, manifests))
    claims = [each for each in stored if each.value.get("kind") == names.NODECLAIM_KIND]
    pools = {text_at(c.value, "metadata", "labels", names.NODEPOOL_LABEL) for c in claims}
    written = [each for each in stored if each.value.get("kind") and not _is_from_server(each)]
    dumped = {
        key_of(each.value)
        for each in stored
        if each.value.get("kind") == names.NODEPOOL_KIND and uid_of(each)
    }
    if claims and dumped and all(map(uid_of, claims)):
        new = written
    elif claims and dumped:
        dump_files = {each.source for each in claims}
        new = [each for each in written if each.source not in dump_files]
    elif claims:
        new = _beside_handwritten_cluster(written, stored)
    else:
        new = []
    for each in new:
        key = key_of(each.value)
        # The dump may leave it to a manifest to describe the NodePool of its nodes.
        if key[1] != names.NODEPOOL_KIND or key[3] not in pools or key in dumped:
            chosen.add(id(each))
    return [e for e in stored if id(e) not in chosen], [e for e in documents if id(e) in chosen]


def _is_from_server(document: Document) -> bool:
    """Return whether the object has been dumped, even if its UID was removed afterwards."""
    meta = dict_at(document.value, "metadata")
    return bool(meta.get("uid") or meta.get("resourceVersion") or meta.get("creationTimestamp"))


def _beside_handwritten_cluster(
    written: Sequence[Document], stored: Sequence[Document]
) -> list[Document]:
    """Return the objects outside of the files and folders that have nodes, Pods or the first policies."""
    running = (each for each in stored if each.value.get("kind") in _RUNNING_KINDS)
    policies = [each for each in stored if each.value.get("kind") == names.POLICY_KIND]
    files = {(each.source, each.listed) for each in (*running, *policies[:1])}
    places = {PurePath(name).parent if listed else PurePath(name) for name, listed in files}
    outside = {
        (name, listed)
        for name, listed in {(each.source, each.listed) for each in written} - files
        if not listed or places.isdisjoint(PurePath(name).parents)
    }
    return [e for e in written if (e.source, e.listed) in outside and not configures_drain(e.value)]


def _changes(first: Document, later: Document, dump_files: set[str]) -> bool:
    """Return whether the later copy of an object is an edit of the first one."""
    if uid_of(later):
        require_same_cluster(first, later)
        return bool(uid_of(first)) and _is_edited_copy(first.value, later.value)
    if uid_of(first):
        return True
    # A handwritten cluster has no UIDs. Its policies are manifests, which a later one replaces.
    is_handwritten = first.source in dump_files and first.source != later.source
    return is_handwritten and first.value.get("kind") != names.POLICY_KIND


def _is_edited_copy(first: Json, later: Json) -> bool:
    """Return whether a dumped object was edited by hand. The API server would have raised its generation."""
    old, new = (dict_at(each, "metadata").get("generation") for each in (first, later))
    # Karpenter would also have renewed its hash, which a server-side dry run does not do.
    hashes = [
        text_at(each, "metadata", "annotations", names.NODEPOOL_HASH_ANNOTATION)
        for each in (first, later)
    ]
    is_unprocessed = old == new or (all(hashes) and hashes[0] == hashes[1])
    is_configuration = first.get("kind") not in _RUNNING_KINDS
    versions = [text_at(each, "metadata", "resourceVersion") for each in (first, later)]
    if all(versions) and versions[0] == versions[1]:
        return bool(differences(first, later))
    return is_configuration and is_unprocessed and first.get("spec") != later.get("spec")


def require_same_cluster(first: Document, later: Document) -> None:
    """Raise InputError if two copies of an object come from different clusters."""
    _, kind, namespace, name = key_of(first.value)
    is_permanent = kind in _PERMANENT_KINDS or (
        kind in _PERMANENT_SYSTEM_KINDS and namespace == "kube-system"
    )
    uids = uid_of(first), uid_of(later)
    if is_permanent and all(uids) and uids[0] != uids[1]:
        raise InputError(
            f"The input comes from two clusters: {kind} {name[:253]!r} has the UID {uids[0][:64]!r} in"
            f" {first.source}, and {uids[1][:64]!r} in {later.source}. Run the command once for each"
            " cluster. To apply one cluster's object to the other, remove its metadata.uid."
        )


def key_of(value: Json) -> Key:
    """Return the object's API group, kind, namespace and name."""
    group, kind = type_of(value)
    namespace = "" if group in _CLUSTER_GROUPS else text_at(value, "metadata", "namespace")
    return group, kind, namespace or "default", text_at(value, "metadata", "name")


def uid_of(document: Document) -> str:
    """Return the object's UID, or "" for a manifest."""
    return text_at(document.value, "metadata", "uid")
