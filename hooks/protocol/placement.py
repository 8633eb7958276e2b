"""Parsing of the Pod fields that restrict which nodes a Pod can be scheduled on."""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from typing import Final, Literal

from hooks.protocol.apps_shapes import EvictedPodSpec
from hooks.protocol.common_fields import parse_requirements
from hooks.protocol.core_shapes import (
    NodeTerms,
    ObjectMeta,
    PodAffinity,
    PodSpec,
    PodTermShape,
    SelectorShape,
    TolerationShape,
)
from hooks.protocol.errors import ShapeError
from hooks.rotation.model.pods import HostPort, PodTerm, Toleration, Volume
from hooks.rotation.model.selectors import Requirement, Selector

REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED: Final = "preferredDuringSchedulingIgnoredDuringExecution"
_OPERATORS: Final = ("In", "NotIn", "Exists", "DoesNotExist")


def selector(shape: SelectorShape | None) -> Selector | None:
    """Convert a label selector to a :class:`Selector`, or return None if the selector is absent.

    As in Kubernetes, an absent selector matches nothing, and an empty selector matches everything.
    """
    if shape is None:
        return None
    labels = shape.get("matchLabels") or {}
    return Selector(
        tuple(sorted(labels.items())), parse_requirements(shape.get("matchExpressions"))
    )


def selector_json(value: Selector) -> dict[str, object]:
    """Return a label selector as Kubernetes writes it, without the members that are empty."""
    fields: dict[str, object] = {}
    if value.match_labels:
        fields["matchLabels"] = dict(value.match_labels)
    if value.match_expressions:
        fields["matchExpressions"] = [
            {"key": each.key, "operator": each.operator}
            | ({"values": list(each.values)} if each.values else {})
            for each in value.match_expressions
        ]
    return fields


def node_terms(required: NodeTerms | None) -> tuple[tuple[Requirement, ...], ...]:
    """Convert a required node affinity to tuples of requirements, one tuple for each node selector term.

    A tuple holds both the ``matchExpressions`` and the ``matchFields`` of its term. A requirement from
    ``matchFields`` can be recognised by its key, ``metadata.name``.
    """
    return tuple(
        parse_requirements(term.get("matchExpressions"))
        + parse_requirements(term.get("matchFields"))
        for term in (required["nodeSelectorTerms"] if required else ())
    )


def pod_terms(affinity: PodAffinity | None, meta: ObjectMeta) -> tuple[PodTerm, ...]:
    """Return the required terms of a Pod affinity or anti-affinity."""
    return _parse_terms((affinity or {}).get(REQUIRED) or (), meta, "spec.affinity")


def spread_constraints(spec: PodSpec, meta: ObjectMeta) -> tuple[PodTerm, ...]:
    """Return a Pod's hard topology spread constraints, omitting those with ``ScheduleAnyway``."""
    shapes = spec.get("topologySpreadConstraints") or ()
    hard = (shape for shape in shapes if shape.get("whenUnsatisfiable") != "ScheduleAnyway")
    return _parse_terms(hard, meta, "spec.topologySpreadConstraints")


def preferred_spread(spec: PodSpec, meta: ObjectMeta) -> tuple[PodTerm, ...]:
    """Return a Pod's preferred anti-affinity terms, and its spread constraints with ``ScheduleAnyway``."""
    anti_affinity = (spec.get("affinity") or {}).get("podAntiAffinity") or {}
    shapes = [weighted["podAffinityTerm"] for weighted in anti_affinity.get(_PREFERRED) or ()]
    constraints = spec.get("topologySpreadConstraints") or ()
    shapes += (shape for shape in constraints if shape.get("whenUnsatisfiable") == "ScheduleAnyway")
    terms: list[PodTerm] = []
    for shape in shapes:
        # An invalid preference is ignored, because it must not keep the Pod's node from being rotated.
        with suppress(ShapeError):
            terms += _parse_terms((shape,), meta, "spec")
    return tuple(terms)


def preferred_labels(spec: PodSpec) -> tuple[Requirement, ...]:
    """Return the node labels that a Pod prefers most, and ``Exists`` for each key of a preferred affinity."""
    affinity = spec.get("affinity") or {}
    found: list[Requirement] = []
    # Like Karpenter, take only the node affinity term with the highest weight.
    if terms := (affinity.get("nodeAffinity") or {}).get(_PREFERRED):
        heaviest = max(terms, key=lambda term: term.get("weight") or 0)
        found += parse_requirements((heaviest.get("preference") or {}).get("matchExpressions"))
    for weighted in (affinity.get("podAffinity") or {}).get(_PREFERRED) or ():
        found.append(Requirement(weighted["podAffinityTerm"]["topologyKey"], "Exists"))
    return tuple(found)


def _parse_terms(
    shapes: Iterable[PodTermShape], meta: ObjectMeta, field: str
) -> tuple[PodTerm, ...]:
    labels, terms = meta.get("labels") or {}, []
    for shape in shapes:
        pod_selector = _validated_selector(shape.get("labelSelector"), field)
        if pod_selector is None:
            continue
        shared_labels = {
            (key, labels[key]) for key in shape.get("matchLabelKeys") or () if key in labels
        }
        pod_selector = replace(
            pod_selector, match_labels=tuple(sorted({*pod_selector.match_labels, *shared_labels}))
        )
        namespace_selector = _validated_selector(shape.get("namespaceSelector"), field)
        namespaces = tuple(shape.get("namespaces") or ())
        if not namespaces and namespace_selector is None:
            namespaces = (meta.get("namespace") or "",)
        terms.append(
            PodTerm(
                shape["topologyKey"],
                pod_selector,
                namespaces,
                namespace_selector,
                max_skew=shape.get("maxSkew") or 1,
                min_domains=shape.get("minDomains") or 1,
                honors_node_affinity=shape.get("nodeAffinityPolicy") != "Ignore",
                honors_taints=shape.get("nodeTaintsPolicy") == "Honor",
            )
        )
    return tuple(terms)


def _validated_selector(shape: SelectorShape | None, field: str) -> Selector | None:
    """Parse an optional label selector, and raise ShapeError if it uses an unknown operator."""
    parsed = selector(shape)
    for expression in parsed.match_expressions if parsed else ():
        if expression.operator not in _OPERATORS:
            found = expression.operator[:64]
            message = f"the operator must be one of {', '.join(_OPERATORS)}, but is {found!r}"
            raise ShapeError(field, message)
    return parsed


def tolerations(shapes: Iterable[TolerationShape] | None) -> tuple[Toleration, ...]:
    """Return those of a Pod's tolerations that have the operator Exists, or Equal and a key."""
    return tuple(
        Toleration(
            key=shape.get("key") or "",
            effect=shape.get("effect") or "",
            value=None if shape.get("operator") == "Exists" else shape.get("value") or "",
            timed=shape.get("tolerationSeconds") is not None,
        )
        for shape in shapes or ()
        if shape.get("operator") == "Exists"
        or (shape.get("operator") in {None, "", "Equal"} and shape.get("key"))
    )


def host_ports(spec: PodSpec) -> tuple[HostPort, ...]:
    """Return the host ports that a Pod's containers and sidecar containers occupy on the node."""
    sidecars = (c for c in spec.get("initContainers") or () if c.get("restartPolicy") == "Always")
    key: Literal["containerPort", "hostPort"] = (
        "containerPort" if spec.get("hostNetwork") else "hostPort"
    )
    found = []
    for container in (*(spec.get("containers") or ()), *sidecars):
        for port in container.get("ports") or ():
            number = port.get(key)
            if not number:
                continue
            address = port.get("hostIP") or ""
            # A wildcard address, such as 0.0.0.0 or ::, means the same as no address.
            if not address.strip("0.:"):
                address = ""
            found.append(HostPort(number, port.get("protocol") or "TCP", address))
    return tuple(found)


def volumes(spec: PodSpec, meta: ObjectMeta) -> tuple[Volume, ...]:
    """Return the PersistentVolumeClaims that a Pod uses, including those of generic ephemeral volumes.

    Each returned :class:`Volume` names one PersistentVolumeClaim. The CSI driver and node affinity are
    left empty. :func:`hooks.protocol.storage.parse_volume` adds them from the PersistentVolume.
    """
    result = []
    for shape in spec.get("volumes") or ():
        source = shape.get("persistentVolumeClaim")
        if source is not None:
            result.append(Volume(source["claimName"]))
        elif shape.get("ephemeral") is not None:
            result.append(Volume(f"{meta['name']}-{shape.get('name')}", ephemeral=True))
    return tuple(result)


def shared_volume(spec: PodSpec | EvictedPodSpec) -> str:
    """Return the name of a volume to which both the Pod and its replacement could write, or "".

    The access modes of a claim do not matter. They protect no file, and two Pods can run on one node.
    """
    for volume in spec.get("volumes") or ():
        source, name = volume.get("shared"), volume.get("name") or "without a name"
        if source is None or source.get("readOnly"):
            continue
        uses = [
            use
            for container in (*(spec.get("initContainers") or ()), *(spec.get("containers") or ()))
            for use in (
                *(container.get("volumeMounts") or ()),
                *(container.get("volumeDevices") or ()),
            )
            if use.get("name") == name
        ]
        # A volume that no container uses is there for an injected sidecar.
        if not uses or not all(use.get("readOnly") for use in uses):
            return name
    return ""
