"""Checks the versions of Kubernetes, Karpenter's API, Metacontroller and noderotation's CRDs."""

import re
from typing import Final

from hooks import names
from hooks.cluster import resources
from hooks.cluster.resources import Resource
from hooks.cluster.responses import Json
from hooks.protocol.manifests.unknown_fields import fields_of
from hooks.protocol.policy_shapes import PolicySpec
from noderotation.doctor.installation import Installation
from noderotation.doctor.results import CannotCheck, Outcome, failed, passed, warning
from noderotation.doctor.workloads import find
from noderotation.forecast.release import INSTALL_COMMAND

MIN_KUBERNETES: Final = (1, 30)
MIN_METACONTROLLER: Final = (4, 17)
_CRDS: Final = Resource("/apis/apiextensions.k8s.io/v1", "customresourcedefinitions")
_UPGRADE_METACONTROLLER: Final = "Upgrade Metacontroller and its CRDs to v4.17 or later."
_APPLY_CRD: Final = "Run 'kubectl apply -k crds' in a checkout of this command's version."


def _kubernetes(installation: Installation) -> Outcome:
    version = str(installation.client.get("/version").get("gitVersion"))
    if _major_and_minor(version) < MIN_KUBERNETES:
        return failed(f"Kubernetes {version} is too old.", "Upgrade to Kubernetes 1.30 or later.")
    return passed(f"Kubernetes {version} is supported.")


def _karpenter(installation: Installation) -> Outcome:
    discovery = find(installation.client, resources.KARPENTER) or {}
    served = {entry["name"] for entry in discovery.get("resources") or ()}
    if missing := sorted({"nodepools", "nodeclaims"} - served):
        return failed(
            f"The cluster does not serve {' and '.join(missing)} of karpenter.sh/v1.",
            "Install Karpenter v1 or later.",
        )
    return passed("The cluster serves the NodePools and NodeClaims of karpenter.sh/v1.")


def _metacontroller_crds(installation: Installation) -> Outcome:
    for plural in ("decoratorcontrollers", "compositecontrollers"):
        name = f"{plural}.metacontroller.k8s.io"
        schema = _schema(installation, name, "v1alpha1")
        if schema is None:
            fix = installation.advice(
                "metacontroller.install=true", "manifests/overlays/own-metacontroller/crds"
            )
            return failed(f"The CRD {name} is not installed.", fix)
        for field in ("spec.hooks.sync.version", "spec.hooks.sync.webhook.authorization"):
            if not _keeps(schema, field):
                return failed(
                    f"The CRD {name} is too old. It has no field {field}.", _UPGRADE_METACONTROLLER
                )
    return passed("Metacontroller's CRDs support hook versions and bearer tokens.")


def _metacontroller_image(installation: Installation) -> Outcome:
    image = installation.metacontroller.container["image"]
    tag = installation.metacontroller.image_tag
    if _major_and_minor(tag, of=f"Metacontroller's image {image}") < MIN_METACONTROLLER:
        return failed(f"Metacontroller's image {image} is too old.", _UPGRADE_METACONTROLLER)
    return passed(f"Metacontroller's image {image} is supported.")


def _policy_crd(installation: Installation) -> Outcome:
    name = f"{resources.ROTATIONPOLICIES.plural}.{names.POLICY_GROUP}"
    schema = _schema(installation, name, names.POLICY_VERSION)
    if schema is None:
        fix = _APPLY_CRD if installation.hook_server else f"Run `{INSTALL_COMMAND}`."
        return failed(f"The CRD {name} is not installed.", fix)
    fields = (
        f"{place}.{field}"
        for place, known in fields_of(PolicySpec, "spec").items()
        if _keeps(schema, place)
        for field in known
    )
    if missing := sorted(field for field in fields if not _keeps(schema, field)):
        return failed(
            f"The CRD {name} is older than this command. The API server would refuse or drop these "
            f"fields of a policy: {', '.join(missing)}.",
            _APPLY_CRD,
        )
    return passed("The RotationPolicy CRD has every policy field that this command knows.")


def _history_crds(installation: Installation) -> Outcome:
    kinds = (resources.ROTATIONRECORDS, resources.NODEINVENTORIES)
    crds = (f"{kind.plural}.{names.POLICY_GROUP}" for kind in kinds)
    missing = [name for name in crds if _schema(installation, name, names.POLICY_VERSION) is None]
    if missing:
        return warning(
            f"These CRDs are not installed: {', '.join(missing)}. Nodes are rotated, but no history "
            "is recorded.",
            _APPLY_CRD,
        )
    return passed("The CRDs for the history of rotations are installed.")


def _major_and_minor(version: str, of: str = "") -> tuple[int, int]:
    match = re.match(r"v?(\d+)\.(\d+)", version)
    if match is None:
        raise CannotCheck(f"{of or repr(version)} has no version number.")
    return int(match[1]), int(match[2])


def _schema(installation: Installation, name: str, version: str) -> Json | None:
    """Return the schema of one version of a CRD, or None if the cluster does not serve that version."""
    crd = find(installation.client, _CRDS.object_path(name))
    for entry in crd["spec"]["versions"] if crd else ():
        if entry["name"] == version and entry["served"]:
            return dict(entry["schema"]["openAPIV3Schema"])
    return None


def _keeps(schema: Json, path: str) -> bool:
    """Return whether the API server stores the field at a dotted path. The path has no list indexes."""
    for name in path.split("."):
        schema = schema.get("items", schema)
        if name not in schema.get("properties", {}):
            return bool(schema.get("x-kubernetes-preserve-unknown-fields"))
        schema = schema["properties"][name]
    return True


CHECKS: Final = {
    "kubernetes": _kubernetes,
    "karpenter": _karpenter,
    "metacontroller-crds": _metacontroller_crds,
    "metacontroller-image": _metacontroller_image,
    "policy-crd": _policy_crd,
    "history-crds": _history_crds,
}
