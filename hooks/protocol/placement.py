"""Reads those parts of a Pod that say where it may run."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from hooks.protocol.core_shapes import (
    NodeTerms,
    ObjectMeta,
    PodAffinity,
    PodSpec,
    PodTermShape,
    SelectorShape,
)
from hooks.protocol.errors import ShapeError
from hooks.protocol.metadata import requirements
from hooks.rotation.model.objects import (
    HostPort,
    PodTerm,
    Requirement,
    Selector,
    Toleration,
    Volume,
)

REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"
_OPERATORS: Final = ("In", "NotIn", "Exists", "DoesNotExist")


def selector(shape: SelectorShape | None) -> Selector | None:
    """Null selects nothing, and empty everything."""
    if shape is None:
        return None
    labels = shape.get("matchLabels") or {}
    return Selector(tuple(sorted(labels.items())), requirements(shape.get("matchExpressions")))


def node_terms(required: NodeTerms | None) -> tuple[tuple[Requirement, ...], ...]:
    """Each alternative as one tuple; a field requirement keeps its key, ``metadata.name``."""
    return tuple(
        requirements(term.get("matchExpressions")) + requirements(term.get("matchFields"))
        for term in (required["nodeSelectorTerms"] if required else ())
    )


def pod_terms(affinity: PodAffinity | None, meta: ObjectMeta) -> tuple[PodTerm, ...]:
    """The required terms of a Pod affinity or anti-affinity."""
    return _terms((affinity or {}).get(REQUIRED) or (), meta, "spec.affinity")


def spread(spec: PodSpec, meta: ObjectMeta) -> tuple[PodTerm, ...]:
    """The spread constraints that keep a Pod from being scheduled."""
    shapes = spec.get("topologySpreadConstraints") or ()
    hard = (shape for shape in shapes if shape.get("whenUnsatisfiable") != "ScheduleAnyway")
    return _terms(hard, meta, "spec.topologySpreadConstraints")


def _terms(shapes: Iterable[PodTermShape], meta: ObjectMeta, field: str) -> tuple[PodTerm, ...]:
    labels, terms = meta.get("labels") or {}, []
    for shape in shapes:
        pods = _understood(shape.get("labelSelector"), field)
        if pods is None:
            continue
        alike = {(key, labels[key]) for key in shape.get("matchLabelKeys") or () if key in labels}
        pods = replace(pods, match_labels=tuple(sorted({*pods.match_labels, *alike})))
        spaces = _understood(shape.get("namespaceSelector"), field)
        own = () if spaces is not None else (meta.get("namespace") or "",)
        named = tuple(shape.get("namespaces") or own)
        terms.append(
            PodTerm(
                shape["topologyKey"],
                pods,
                named,
                spaces,
                max_skew=shape.get("maxSkew") or 1,
                min_domains=shape.get("minDomains") or 1,
                honors_node_affinity=shape.get("nodeAffinityPolicy") != "Ignore",
                honors_taints=shape.get("nodeTaintsPolicy") == "Honor",
            )
        )
    return tuple(terms)


def _understood(shape: SelectorShape | None, field: str) -> Selector | None:
    read = selector(shape)
    for each in read.match_expressions if read else ():
        if each.operator not in _OPERATORS:
            says = f"operator {each.operator[:64]!r} is none of {', '.join(_OPERATORS)}"
            raise ShapeError(field, says)
    return read


def tolerations(spec: PodSpec) -> tuple[Toleration, ...]:
    """Its tolerations; one with an operator that isn't known here tolerates nothing."""
    return tuple(
        Toleration(
            key=shape.get("key") or "",
            effect=shape.get("effect") or "",
            value=None if shape.get("operator") == "Exists" else shape.get("value") or "",
            timed=shape.get("tolerationSeconds") is not None,
        )
        for shape in spec.get("tolerations") or ()
        if shape.get("operator") in {None, "", "Equal", "Exists"}
    )


def host_ports(spec: PodSpec) -> tuple[HostPort, ...]:
    """The node's ports that its containers and sidecars take."""
    sidecars = (c for c in spec.get("initContainers") or () if c.get("restartPolicy") == "Always")
    return tuple(
        HostPort(number, port.get("protocol") or "TCP", _address(port.get("hostIP") or ""))
        for container in (*(spec.get("containers") or ()), *sidecars)
        for port in container.get("ports") or ()
        if (number := port.get("containerPort" if spec.get("hostNetwork") else "hostPort"))
    )


def _address(text: str) -> str:
    """Empty for the address that is all zeros."""
    return text if text.strip("0.:") else ""


def volumes(spec: PodSpec, meta: ObjectMeta) -> tuple[Volume, ...]:
    """Its PersistentVolumeClaims, by their names alone."""
    found = []
    for shape in spec.get("volumes") or ():
        source = shape.get("persistentVolumeClaim")
        if source is not None:
            found.append(Volume(source["claimName"]))
        elif shape.get("ephemeral") is not None:
            found.append(Volume(f"{meta['name']}-{shape.get('name')}", ephemeral=True))
    return tuple(found)
