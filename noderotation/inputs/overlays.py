"""Apply the user's manifests to the objects of a dump or a cluster, and say what they change.

Nothing is written. :mod:`noderotation.inputs.reactions` adds what the cluster would do about each change.
"""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.protocol.manifests.suggestions import format_value
from hooks.protocol.ownership import member_at
from hooks.rotation.model.name_lists import format_name_list
from noderotation.forecast.wording import counted
from noderotation.inputs import reactions
from noderotation.inputs.documents import Document, Json, text_at
from noderotation.inputs.helm_values import sets_up_features
from noderotation.inputs.manifests import (
    NAMESPACED_KINDS,
    Key,
    key_of,
    require_same_cluster,
    uid_of,
)
from noderotation.inputs.merging import (
    PDB,
    TEMPLATE_SPEC,
    Path,
    differences,
    is_whole,
    last_applied,
    merge,
    with_last_manifest,
)
from noderotation.inputs.modelled import advice_for, is_modelled_kind, unmodelled_fields

_NODE_CLASS_NAME: Final = (*TEMPLATE_SPEC, "nodeClassRef", "name")


class Overlays:
    """The manifests to apply. A NodePool must pass through :meth:`apply` before its NodeClaims do."""

    def __init__(self, manifests: Iterable[Document] = (), *, checks_policies: bool = True) -> None:
        """Keep the manifests. Without ``checks_policies``, the caller reports invalid policies itself."""
        self._manifests: defaultdict[Key, list[Document]] = defaultdict(list)
        for manifest in manifests:
            self._manifests[key_of(manifest.value)].append(manifest)
        self._checks_policies = checks_policies
        self._applied: dict[Key, tuple[Document, Document]] = {}
        self._drifted: defaultdict[str, set[str]] = defaultdict(set)
        self._owners: dict[Key, str] = {}
        self._doubts: dict[Key, str] = {}
        self._node_classes: set[str] = set()
        self.is_what_if = any(key[1] != names.POLICY_KIND for key in self._manifests) or any(
            map(sets_up_features, self.chart_values)
        )
        """False if the manifests only add the first policies, which every plan compares with having none."""

    @property
    def drifted_claims(self) -> set[str]:
        """The names of the NodeClaims that Karpenter would mark as Drifted because of the manifests."""
        return set[str]().union(*self._drifted.values())

    @property
    def changes_set_up(self) -> bool:
        """Whether a manifest is a NodePool or a RotationPolicy, to which the hook server would respond."""
        return any(key[1] in {names.NODEPOOL_KIND, names.POLICY_KIND} for key in self._manifests)

    @property
    def chart_values(self) -> list[Json]:
        """The Helm values from which manifests were rendered."""
        return [e.chart_values for own in self._manifests.values() for e in own if e.chart_values]

    @property
    def changed_budgets(self) -> set[str]:
        """The PDBs that are new or have a new ``spec``, as ``namespace/name``."""
        same = {
            k for k, (a, b) in self._applied.items() if a.value.get("spec") == b.value.get("spec")
        }
        return {f"{key[2]}/{key[3]}" for key in self._manifests.keys() - same if key[1] == PDB}

    def apply(self, stored: Document) -> Document:
        """Return the object after its manifests. Raise InputError if the API server would refuse one."""
        if not self._manifests:
            return stored
        key = key_of(stored.value)
        result = self._changed(key, stored) if key in self._manifests else stored
        if key[1] == names.NODECLAIM_KIND:
            self._note_drift(result.value)
        elif key[1] == names.NODEPOOL_KIND:
            self._node_classes.add(str(member_at(stored.value, *_NODE_CLASS_NAME)))
        elif key[1].endswith("NodeClass"):
            self._node_classes.add(key[3])
        elif key[1] == names.POLICY_KIND:
            self.is_what_if = True
            manager = text_at(stored.value, "metadata", "labels", "app.kubernetes.io/managed-by")
            if manager == "Helm" and self.chart_values and key not in self._manifests:
                self._doubts[key] = (
                    f"The Helm values lack {_title(key)}, which Helm may therefore delete. The forecast does"
                    " not model a deletion. Pass all values files, or take the policy out of the dump."
                )
        return result

    def _changed(self, key: Key, stored: Document) -> Document:
        result = stored
        for manifest in self._manifests[key]:
            require_same_cluster(stored, manifest)
            merged = merge(result.value, manifest)
            changed = Document(
                manifest.source, _with_same_template(result.value, manifest.value, merged.value)
            )
            if self._checks_policies or key[1] != names.POLICY_KIND:
                reactions.validate(result.value, changed)
            result = changed
            self._owners[key] = merged.assumed_owner
            if merged.undecided:
                fields = format_name_list([".".join(path) for path in merged.undecided], 3)
                self._doubts[key] = (
                    f"The manifest of {_title(key)} omits {fields}, and nothing shows whether your tool"
                    " removes omitted fields. Write the value to keep it, or null to remove it."
                )
        if unknown := list(unmodelled_fields(stored.value, result.value)):
            self._doubts[key] = _describe_unknown_fields(key, unknown, result.value)
            # A Deployment with more replicas but the same Pods, for example, would look broken.
            if not is_modelled_kind(stored.value):
                result = stored
        result = Document(result.source, reactions.with_new_status(stored.value, result.value))
        self._applied[key] = stored, result
        if key[1] == names.NODEPOOL_KIND:
            return replace(result, value=with_last_manifest(result.value, self._manifests[key]))
        return result

    def apply_to_all(self, stored: Iterable[Document]) -> list[Document]:
        """Return the objects after their manifests, followed by the objects that the manifests add."""
        changed = [self.apply(each) for each in stored]
        return changed + self.new_objects()

    def _note_drift(self, claim: Json) -> None:
        pool = text_at(claim, "metadata", "labels", names.NODEPOOL_LABEL)
        key = "karpenter.sh", names.NODEPOOL_KIND, "default", pool
        if key not in self._applied:
            return
        old, new = (each.value for each in self._applied[key])
        name = text_at(claim, "metadata", "name")
        if reactions.may_end_drift(claim, old, new):
            self._doubts.setdefault(
                key,
                f"The new template of NodePool {pool} may be the one that NodeClaim {name} was created"
                " from. The forecast does not model that Karpenter then ends the node's drift.",
            )
        if reactions.drifts(claim, old, new):
            self._drifted[pool].add(name)

    def _added(self) -> dict[Key, Document]:
        """Return the objects that only the manifests define. A later whole manifest replaces an earlier."""
        added = {}
        for key, (first, *later) in self._manifests.items():
            if key not in self._applied:
                added[key] = first
                for each in later:
                    added[key] = replace(each, value=merge(added[key].value, each).value)
        return added

    def new_objects(self) -> list[Document]:
        """Return the new objects that the forecast models, and validate all new objects."""
        added = self._added()
        for key, manifest in added.items():
            # An invalid new NodePool or policy becomes a finding instead.
            if key[1] in NAMESPACED_KINDS:
                reactions.validate(None, manifest)
        if not self._checks_policies:
            return [each for key in added for each in self._manifests[key]]
        # The parser reports an object that has no kind.
        return [e for e in added.values() if is_modelled_kind(e.value) or not e.value.get("kind")]

    def doubts(self) -> list[str]:
        """Return a message for each object whose change the forecast does not model."""
        if not self.is_what_if:
            return []
        added = self._added()
        accompanying = self._accompanying_node_classes()
        doubts = {
            key: _doubt_about_new(key, new.value)
            for key, new in added.items()
            if key not in accompanying
        } | self._doubts
        known = self._node_classes | {key[3] for key in accompanying}
        for key, new in ({key: new for key, (_, new) in self._applied.items()} | added).items():
            name = str(member_at(new.value, *_NODE_CLASS_NAME))
            if key[1] == names.NODEPOOL_KIND and name not in known and not doubts.get(key):
                doubts[key] = (
                    f"{_title(key)} gets the node class {format_value(name)}, which no NodePool uses yet."
                    " The forecast cannot see whether it exists. Add your node classes to the dump."
                )
        return list(filter(None, doubts.values()))

    def _accompanying_node_classes(self) -> list[Key]:
        """Return the node classes that the input lacks, and that come with the manifest of their NodePool.

        A NodePool's file often has its node class too, whichever of the two the user has edited.
        """
        used = set()
        for key, manifests in self._manifests.items():
            name = str(member_at(manifests[-1].value, *_NODE_CLASS_NAME))
            # Beside a new NodePool, the node class of existing nodes is an edit of its own.
            if key in self._applied or name not in self._node_classes:
                used.add(name)
        return [key for key in self._added() if key[1].endswith("NodeClass") and key[3] in used]

    def changes(self) -> list[str]:
        """Return what each modelled manifest changes. The manifests that change nothing come last."""
        texts = []
        unchanged = []
        for key, (old, new) in self._applied.items():
            if differences(old.value, new.value):
                texts.append(self._describe_change(key, old.value, new))
            elif key not in self._doubts:
                unchanged.append(f"{new.source} changes nothing in {_title(key)}.")
        for key, new in self._added().items():
            if key[1] == names.NODEPOOL_KIND:
                texts.append(
                    f"{new.source} adds {_title(key)}, which has no nodes in the forecast."
                )
            elif is_modelled_kind(new.value) and self._checks_policies:
                texts.append(f"{new.source} adds {_title(key)}.")
        texts += (
            f"The forecast assumes that {_title(key)} drifts no node. If it does, add --new-image."
            for key in self._accompanying_node_classes()
            if self._checks_policies
        )
        return texts + unchanged

    def _describe_change(self, key: Key, old: Json, new: Document) -> str:
        _, kind, _, name = key
        changes = [_describe_field(*each) for each in differences(old, new.value)]
        text = f"{new.source} changes {_title(key)}: {format_name_list(changes, 3)}."
        if kind == names.NODEPOOL_KIND and (count := len(self._drifted.get(name, ()))):
            text += f" That drifts {counted(count, 'node')}."
        if kind == names.NODEPOOL_KIND and reactions.unblocks_drift(old, new.value):
            text += " It removes the disruption budget that blocks drift."
        if kind == names.NODEPOOL_KIND and reactions.ends_consolidation_pause(old, new.value):
            text += " It also ends a pause of consolidation, whose drains no forecast counts."
        if owner := self._owners[key]:
            text += f" {owner} is assumed to have set, and so to remove, the omitted fields."
        if uid_of(self._manifests[key][-1]):
            text += f" The last copy of each {kind} is used."
        return text


def _with_same_template(stored: Json, manifest: Json, merged: Json) -> Json:
    """Return a workload with its stored Pod template, which has defaults, if the manifest has the same."""
    path = "spec", "template"
    template = member_at(manifest, *path)
    if (
        is_modelled_kind(stored)
        or template is None
        or template != member_at(last_applied(stored), *path)
    ):
        return merged
    if not _is_part_of(template, member_at(stored, *path)):
        return merged
    return merged | {"spec": merged["spec"] | {"template": member_at(stored, *path)}}


def _is_part_of(part: object, whole: object) -> bool:
    if isinstance(part, dict) and isinstance(whole, dict):
        return all(_is_part_of(member, whole.get(key)) for key, member in part.items())
    if isinstance(part, list) and isinstance(whole, list):
        return len(part) == len(whole) and all(map(_is_part_of, part, whole, strict=True))
    return part == whole


def _doubt_about_new(key: Key, new: Json) -> str:
    """Return why the forecast does not show an added object's effect, or "" if it does."""
    if not new.get("kind"):
        return ""
    if not is_modelled_kind(new):
        return (
            f"The forecast does not model the manifest of {_title(key)}. {advice_for(new)}".rstrip()
        )
    if key[1] == PDB and not text_at(new, "metadata", "namespace"):
        return f"{_title(key)} has no effect. Give it a metadata.namespace."
    if not is_whole(new):
        return f"The cluster has no {_title(key)} to change. Correct the name, or write a whole manifest."
    # A new NodePool has no nodes that its other fields could affect.
    unknown = list(unmodelled_fields({"kind": PDB}, new)) if key[1] == PDB else []
    return _describe_unknown_fields(key, unknown, new) if unknown else ""


def _describe_unknown_fields(key: Key, fields: list[str], value: Json) -> str:
    named = format_name_list(fields, 2)
    return f"The forecast does not model the change of {named} in {_title(key)}. {advice_for(value)}".rstrip()


def _title(key: Key) -> str:
    _, kind, namespace, name = key
    return f"{kind} {name}" if namespace == "default" else f"{kind} {namespace}/{name}"


def _describe_field(path: Path, value: object) -> str:
    field = ".".join(path)
    if value is None:
        return f"{field} is removed"
    if isinstance(value, list):
        return f"{field} is replaced"
    return f"{field} becomes {format_value(value)}"
