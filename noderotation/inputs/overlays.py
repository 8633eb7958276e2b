"""Apply the user's manifests to the objects of a dump or a cluster, as ``kubectl apply`` would.

Nothing is written. :mod:`noderotation.inputs.reactions` adds what the cluster would do about each change.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Final, TypeAlias

from forecast.inputs import Note
from forecast.wording import counted
from hooks import names
from hooks.protocol.suggestions import format_value
from hooks.rotation.model.name_lists import format_name_list
from noderotation.console import InputError
from noderotation.inputs import reactions
from noderotation.inputs.documents import Document, Json, mapping_at, text_at
from noderotation.inputs.helm_values import POLICY_FIELDS

_Key: TypeAlias = tuple[str, str, str, str]

_LAST_APPLIED: Final = "kubectl.kubernetes.io/last-applied-configuration"
_HASH: Final = "karpenter.sh/nodepool-hash"
_POD_OWNERS: Final = frozenset({"Deployment", "StatefulSet", "DaemonSet", "Job"})
_NAMESPACED_KINDS: Final = _POD_OWNERS | {"PodDisruptionBudget", "HorizontalPodAutoscaler"}
_CLUSTER_GROUPS: Final = frozenset({"karpenter.sh", names.POLICY_GROUP})
"""The API groups whose objects have no namespace. kubectl ignores one in their manifests."""
_NODE_CLASS: Final = (
    "The forecast ignores node classes. If the nodes drift, use `plan --new-image`."
)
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
    first_copies: dict[_Key, Document] = {}
    stored = []
    manifests = []
    added: set[_Key] = set()
    follows_dump = False
    for document in documents:
        key = _key_of(document.value)
        first = first_copies.setdefault(key, document)
        if first is document and follows_dump and not _uid_of(document) and _is_noted(key[1]):
            added.add(key)
        follows_dump |= key[1] == names.NODEPOOL_KIND and bool(_uid_of(document))
        if key in added or (first is not document and _changes(first, document, dump_files)):
            manifests.append(document)
        else:
            stored.append(document)
    stored.sort(key=lambda each: each.value.get("kind") != names.NODEPOOL_KIND)
    return stored, manifests


def _is_noted(kind: str) -> bool:
    """Return whether a new object of this kind is validated, or gets a note if it has no effect."""
    return kind in {names.NODEPOOL_KIND, *_NAMESPACED_KINDS} or kind.endswith("NodeClass")


def _changes(first: Document, later: Document, dump_files: set[str]) -> bool:
    """Return whether the later copy of an object is an edit of the first one."""
    if _uid_of(later):
        _require_same_cluster(first, later)
        return bool(_uid_of(first)) and _is_edited_copy(first.value, later.value)
    if _uid_of(first):
        return True
    # A handwritten cluster has no UIDs. Its policies are manifests, which a later one replaces.
    is_handwritten = first.source in dump_files and first.source != later.source
    return is_handwritten and first.value.get("kind") != names.POLICY_KIND


def _is_edited_copy(first: Json, later: Json) -> bool:
    """Return whether a dumped object was edited by hand. The API server would have raised its generation."""
    old, new = (mapping_at(each, "metadata").get("generation") for each in (first, later))
    # Karpenter would also have renewed its hash, which a server-side dry run does not do.
    hashes = [
        text_at(mapping_at(each, "metadata"), "annotations", _HASH) for each in (first, later)
    ]
    is_unprocessed = old == new or (all(hashes) and hashes[0] == hashes[1])
    is_configuration = first.get("kind") not in {"Pod", "Node", names.NODECLAIM_KIND}
    return is_configuration and is_unprocessed and first.get("spec") != later.get("spec")


def _require_same_cluster(first: Document, later: Document) -> None:
    _, kind, namespace, name = _key_of(first.value)
    is_permanent = kind in _PERMANENT_KINDS or (
        kind in _PERMANENT_SYSTEM_KINDS and namespace == "kube-system"
    )
    uids = _uid_of(first), _uid_of(later)
    if is_permanent and all(uids) and uids[0] != uids[1]:
        raise InputError(
            f"The input comes from two clusters: {kind} {name[:253]!r} has the UID {uids[0][:64]!r} in"
            f" {first.source}, and {uids[1][:64]!r} in {later.source}. Run the command once for each"
            " cluster. To apply one cluster's object to the other, remove its metadata.uid."
        )


class Overlays:
    """The manifests to apply. A NodePool must pass through :meth:`apply` before its NodeClaims do."""

    def __init__(self, manifests: Iterable[Document] = (), *, checks_policies: bool = True) -> None:
        """Keep the manifests. Without ``checks_policies``, the caller reports invalid policies itself."""
        self._manifests: defaultdict[_Key, list[Document]] = defaultdict(list)
        for manifest in manifests:
            self._manifests[_key_of(manifest.value)].append(manifest)
        self._checks_policies = checks_policies
        self._applied: dict[_Key, tuple[Json, Document]] = {}
        self._drifted: defaultdict[str, set[str]] = defaultdict(set)

    @property
    def drifted_claims(self) -> set[str]:
        """The names of the NodeClaims that Karpenter would mark as Drifted because of the manifests."""
        return set[str]().union(*self._drifted.values())

    def apply(self, stored: Document) -> Document:
        """Return the object after its manifests. Raise InputError if the API server would refuse one."""
        if not self._manifests:
            return stored
        key = _key_of(stored.value)
        result = stored
        for manifest in self._manifests.get(key, ()):
            _require_same_cluster(stored, manifest)
            changed = Document(manifest.source, _applied(result.value, manifest))
            if self._checks_policies or key[1] != names.POLICY_KIND:
                reactions.validate(result.value, changed)
            result = changed
        if result is not stored:
            result = Document(result.source, reactions.with_new_status(stored.value, result.value))
            self._applied[key] = stored.value, result
        if key[1] == names.NODECLAIM_KIND:
            self._note_drift(result.value)
        return result

    def apply_to_all(self, stored: Iterable[Document]) -> list[Document]:
        """Return the objects after their manifests, followed by the objects that the manifests add."""
        changed = [self.apply(each) for each in stored]
        return changed + self.new_objects()

    def _note_drift(self, claim: Json) -> None:
        pool = text_at(mapping_at(claim, "metadata"), "labels", names.NODEPOOL_LABEL)
        change = self._applied.get(("karpenter.sh", names.NODEPOOL_KIND, "default", pool))
        if change is not None and reactions.drifts(claim, change[0], change[1].value):
            self._drifted[pool].add(text_at(claim, "metadata", "name"))

    def new_objects(self) -> list[Document]:
        """Return the manifests for which :meth:`apply` has seen no object, and validate them."""
        added = [
            manifest
            for key, manifests in self._manifests.items()
            if key not in self._applied
            for manifest in manifests
        ]
        for manifest in added:
            # An invalid new NodePool or policy becomes a finding instead.
            if manifest.value.get("kind") in _NAMESPACED_KINDS:
                reactions.validate(None, manifest)
        return added

    def notes(self) -> Iterator[Note]:
        """Return what each manifest changes, and what follows from that."""
        texts = [self._describe_change(key, *change) for key, change in self._applied.items()]
        texts += filter(None, map(_describe_new_object, self.new_objects()))
        return (Note(text, topic="overlay") for text in texts)

    def _describe_change(self, key: _Key, old: Json, new: Document) -> str:
        _, kind, _, name = key
        changes = list(_differences(old, new.value))
        if not changes:
            text = f"{new.source} changes nothing in {kind} {name}."
        else:
            text = f"{new.source} changes {kind} {name}: {format_name_list(changes, 3)}."
        if kind == names.NODEPOOL_KIND and (count := len(self._drifted.get(name, ()))):
            text += f" That drifts {counted(count, 'node')}."
        if kind == names.NODEPOOL_KIND and reactions.unblocks_drift(old, new.value):
            text += " It removes the disruption budget that blocks drift."
        if kind in _POD_OWNERS and changes:
            text += " The forecast does not add, remove or restart its Pods."
        if kind.endswith("NodeClass") and changes:
            text += f" {_NODE_CLASS}"
        if _uid_of(self._manifests[key][-1]):
            text += f" The last copy of each {kind} is used."
        return text


def _describe_new_object(new: Document) -> str | None:
    """Return why the forecast does not show an added object's effect, or None if it does."""
    _, kind, _, name = _key_of(new.value)
    if kind in _NAMESPACED_KINDS and not text_at(new.value, "metadata", "namespace"):
        return f"In {new.source}, {kind} {name} has no effect. Give it a metadata.namespace."
    if kind == names.NODEPOOL_KIND:
        return f"{new.source} adds NodePool {name}, which has no nodes in the forecast."
    if kind.endswith("NodeClass"):
        return f"{new.source} has the {kind} {name}. {_NODE_CLASS}"
    return None


def _key_of(value: Json) -> _Key:
    group = str(value.get("apiVersion")).rpartition("/")[0]
    namespace = "" if group in _CLUSTER_GROUPS else text_at(value, "metadata", "namespace")
    return group, str(value.get("kind")), namespace or "default", text_at(value, "metadata", "name")


def _uid_of(document: Document) -> str:
    return text_at(document.value, "metadata", "uid")


def _applied(stored: Json, manifest: Document) -> Json:
    """Return the object as the API server stores it after the manifest has been applied."""
    written = manifest.value
    if _replaces_spec(stored, manifest):
        return _merged(_without(stored, {"spec": stored.get("spec")}, written), written)
    without_status = {key: part for key, part in written.items() if key != "status"}
    return _merged(_without(stored, _last_applied(stored), written), without_status)


def _replaces_spec(stored: Json, manifest: Document) -> bool:
    """Return whether every field of the ``spec`` that the manifest omits is removed."""
    if manifest.is_complete or _uid_of(manifest):
        return True
    # Helm or a GitOps tool has written this policy, and would treat its whole manifest in the same way.
    is_whole_policy = mapping_at(manifest.value, "spec").keys() >= POLICY_FIELDS
    return is_whole_policy and not _last_applied(stored)


def _last_applied(stored: Json) -> Json:
    text = text_at(mapping_at(stored, "metadata"), "annotations", _LAST_APPLIED)
    with suppress(ValueError, RecursionError):
        if isinstance(value := json.loads(text), dict):
            meta = mapping_at(value, "metadata")
            own = {key: meta[key] for key in ("labels", "annotations") if key in meta}
            return {"metadata": own, "spec": value.get("spec")}
    return {}


def _without(stored: Json, earlier: Json, written: Json) -> Json:
    """Return ``stored`` without the fields that an ``earlier`` manifest had, and that ``written`` lacks."""
    result = dict(stored)
    for key, part in earlier.items():
        is_shared = key in written or key in {"labels", "annotations"}
        if is_shared and isinstance(part, dict) and isinstance(stored.get(key), dict):
            result[key] = _without(stored[key], part, mapping_at(written, key))
        elif key not in written:
            result.pop(key, None)
    return result


def _merged(stored: Json, patch: Json) -> Json:
    """Return the result of a JSON merge patch, in which null removes a field and a list replaces a list."""
    result = dict(stored)
    for key, part in patch.items():
        if part is None:
            result.pop(key, None)
        elif isinstance(part, dict):
            result[key] = _merged(mapping_at(stored, key), part)
        else:
            result[key] = part
    return result


def _differences(old: Json, new: Json) -> Iterator[str]:
    """Yield a phrase for each changed label or field of the ``spec``."""
    yield from _changed_fields("spec", old.get("spec"), new.get("spec"))
    labels = (mapping_at(mapping_at(each, "metadata"), "labels") for each in (old, new))
    yield from _changed_fields("metadata.labels", *labels)


def _changed_fields(path: str, old: object, new: object) -> Iterator[str]:
    if isinstance(new, dict) and isinstance(old or {}, dict):
        before = old if isinstance(old, dict) else {}
        for key in dict.fromkeys((*new, *before)):
            yield from _changed_fields(f"{path}.{key}", before.get(key), new.get(key))
    elif new is None and old is not None:
        yield f"{path} is removed"
    elif isinstance(new, list) and new != old:
        yield f"{path} is replaced"
    elif new != old:
        yield f"{path} becomes {format_value(new)}"
