"""List the kinds and fields whose change the forecast models. For any other change, it cannot tell."""

from collections.abc import Iterator, Mapping
from typing import Final

from hooks import names
from hooks.protocol.disruption import parse_disruption
from hooks.protocol.ownership import dict_at, member_at
from hooks.rotation.disruption.budgets import drift_budgets_of
from hooks.rotation.model.disruption import without_default_reasons
from noderotation.inputs.documents import Json, text_at
from noderotation.inputs.merging import AUTOSCALER, PDB, Path, differences

_MARKS: Final = ("metadata.labels", "metadata.annotations")
_FIELDS: Final[Mapping[tuple[str, str], tuple[str, ...]]] = {
    (names.POLICY_GROUP, names.POLICY_KIND): (*_MARKS, "spec"),
    ("karpenter.sh", names.NODEPOOL_KIND): (
        *_MARKS,
        "spec.disruption.budgets",
        "spec.limits",
        "spec.weight",
        "spec.template.metadata.annotations",
        "spec.template.metadata.labels",
        "spec.template.spec.expireAfter",
        "spec.template.spec.nodeClassRef",
        "spec.template.spec.requirements",
        "spec.template.spec.taints",
        "spec.template.spec.terminationGracePeriod",
    ),
    ("policy", PDB): (
        *_MARKS,
        "spec.maxUnavailable",
        "spec.minAvailable",
        "spec.selector.matchExpressions",
        "spec.selector.matchLabels",
        "spec.unhealthyPodEvictionPolicy",
    ),
    # These fields add, remove and restart no Pod.
    ("apps", "Deployment"): (*_MARKS, "spec.strategy"),
    ("autoscaling", AUTOSCALER): (*_MARKS, "spec.minReplicas", "spec.maxReplicas"),
    ("karpenter.sh", names.NODECLAIM_KIND): ("metadata.annotations",),
    ("", "Node"): ("metadata.annotations",),
    ("", "Pod"): ("metadata.annotations", f"metadata.labels.{names.AWAIT_LABEL}"),
    ("", "Namespace"): _MARKS,
}
"""The modelled fields by API group and kind. A field includes its members."""
_ITEM_FIELDS: Final = {
    "budgets": {"nodes", "reasons", "schedule", "duration"},
    "requirements": {"key", "operator", "values"},
    "taints": {"key", "value", "effect", "timeAdded"},
}
"""The modelled fields of the items in a NodePool's lists."""
_CREATABLE: Final = (names.NODEPOOL_KIND, names.POLICY_KIND, PDB, "Namespace")
_DRAIN_OBJECTS: Final = frozenset(
    {
        ("ConfigMap", names.DRAIN_CONFIG_MAP),
        ("DecoratorController", names.DRAIN_CONTROLLER),
        ("ValidatingWebhookConfiguration", names.WEBHOOK_CONFIGURATION),
    }
)


def type_of(value: Json) -> tuple[str, str]:
    """Return the object's API group and kind."""
    return str(value.get("apiVersion")).rpartition("/")[0], str(value.get("kind"))


def configures_drain(value: Json) -> bool:
    """Return whether the forecast reads the object only to learn how the graceful drain is set up."""
    return (str(value.get("kind")), text_at(value, "metadata", "name")) in _DRAIN_OBJECTS


def is_modelled_kind(value: Json) -> bool:
    """Return whether the forecast models such objects, and not only a few fields of existing ones."""
    return configures_drain(value) or (type_of(value) in _FIELDS and value["kind"] in _CREATABLE)


def unmodelled_fields(old: Json, new: Json) -> Iterator[str]:
    """Yield the name of each changed field whose effect the forecast does not know."""
    if configures_drain(new):
        return
    modelled = tuple(f"{field}." for field in _FIELDS.get(type_of(new), ()))
    for path, part in differences(old, new):
        field = ".".join(path)
        if not f"{field}.".startswith(modelled):
            # An empty selector has a meaning.
            if (new["kind"], field, part) != (PDB, "spec.selector", {}):
                yield field
        elif new["kind"] == names.NODEPOOL_KIND and path[-1] in _ITEM_FIELDS:
            yield from _unmodelled_items(old, new, path)
        elif field == "spec.safety.holdWhile" and part:
            # The forecast runs no query.
            yield field
        elif new["kind"] == AUTOSCALER and path[0] == "spec" and _may_scale(old, new):
            yield field


def _unmodelled_items(old: Json, new: Json, path: Path) -> Iterator[str]:
    field = ".".join(path)
    before, after = (_items_at(pool, path) for pool in (old, new))
    keys = {key for item in after if item not in before for key in item}
    yield from (f"{field}[].{key}" for key in sorted(keys - _ITEM_FIELDS[path[-1]]))
    if path[-1] == "budgets" and any((e in before) != (e in after) for e in (*before, *after)):
        old_drift, new_drift = (drift_budgets_of(parse_disruption(pool)) for pool in (old, new))
        if old_drift == new_drift or (old_drift.always_block and new_drift.always_block):
            yield f"{field} for consolidation"


def _items_at(pool: Json, path: Path) -> list[Json]:
    items = member_at(pool, *path)
    if not isinstance(items, list):
        return []
    plain = without_default_reasons(items) if path[-1] == "budgets" else items
    return [item for item in plain if isinstance(item, dict)]


def _may_scale(old: Json, new: Json) -> bool:
    """Return whether the new bounds of a HorizontalPodAutoscaler may exclude today's number of Pods."""
    spec = dict_at(new, "spec")
    current = dict_at(old, "status").get("currentReplicas")
    lowest = spec.get("minReplicas", 1)
    highest = spec.get("maxReplicas")
    if isinstance(lowest, int) and isinstance(current, int) and isinstance(highest, int):
        return not lowest <= current <= highest
    return True


def advice_for(value: Json) -> str:
    """Return what the user can do about an object that the forecast does not model, or ""."""
    kind = str(value.get("kind"))
    if kind.endswith("NodeClass"):
        return "If the nodes drift, use `plan --new-image` in place of this manifest."
    if kind in {"Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob", "Pod", AUTOSCALER}:
        return "It does not add, remove or restart Pods, so plan again after you have applied this."
    for group, known in _FIELDS:
        if kind.casefold() == known.casefold() and type_of(value) != (group, known):
            return f"Did you mean kind: {known} in the API group {group or 'core'}?"
    return ""
