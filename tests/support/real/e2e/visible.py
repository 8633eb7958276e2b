"""Objects that exist for a part of a test: admission policies, and the Pods that show an installation."""

import json
from collections.abc import Iterator
from contextlib import contextmanager

from hooks import names
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.installation import NAMESPACE, SERVICE_ACCOUNT
from tests.support.repository.manifest_files import deployment

ADMISSION = "admissionregistration.k8s.io/v1"


def thing(version: str, kind: str, name: str, namespace: str = "", **rest: object) -> Object:
    metadata = {"name": name, **({"namespace": namespace} if namespace else {})}
    return {"apiVersion": version, "kind": kind, "metadata": metadata, **rest}


def denial(name: str, resource: str, operation: str, condition: str) -> list[Object]:
    """A ValidatingAdmissionPolicy that denies requests for which ``condition`` is true."""
    rule = {
        "apiGroups": ["*"],
        "apiVersions": ["*"],
        "resources": [resource],
        "operations": [operation],
    }
    spec = {
        "matchConstraints": {"resourceRules": [rule]},
        "validations": [{"expression": f"!({condition})", "message": f"{name} says no"}],
    }
    binding = {"policyName": name, "validationActions": ["Deny"]}
    return [
        thing(ADMISSION, "ValidatingAdmissionPolicy", name, spec=spec),
        thing(ADMISSION, "ValidatingAdmissionPolicyBinding", name, spec=binding),
    ]


@contextmanager
def present(plane: ControlPlane, *objects: Object) -> Iterator[None]:
    given = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
    plane.api.kubectl("apply", "--server-side", "--filename=-", given=given)
    try:
        yield
    finally:
        plane.api.kubectl("delete", "--wait=false", "--filename=-", given=given)


@contextmanager
def visibly_running(plane: ControlPlane) -> Iterator[None]:
    """Show a Ready Pod of the hook server and of Metacontroller until the end of ``with``."""
    labels = {names.APP_NAME_LABEL: "metacontroller"}
    image = "ghcr.io/metacontroller/metacontroller:v4.17.2"
    template = {
        "metadata": {"labels": labels},
        "spec": {
            "serviceAccountName": "metacontroller",
            "containers": [{"name": "metacontroller", "image": image}],
        },
    }
    spec = {"replicas": 0, "selector": {"matchLabels": labels}, "template": template}
    metacontroller = thing("apps/v1", "StatefulSet", "metacontroller", "metacontroller", spec=spec)
    metacontroller["metadata"]["labels"] = labels
    installed = plane.api.get("Deployment", SERVICE_ACCOUNT, NAMESPACE)["spec"]["template"]["spec"]
    pod = thing("v1", "Pod", "hooks", NAMESPACE, spec={**installed, "schedulerName": "nobody"})
    pod["metadata"]["labels"] = deployment()["selector"]["matchLabels"]
    plane.api.apply_objects(thing("v1", "Namespace", "metacontroller"))
    # The StatefulSet leaves this Pod alone, because its name has no ordinal.
    running = {
        "containers": [{"name": "metacontroller", "image": image}],
        "schedulerName": "nobody",
    }
    controller = thing("v1", "Pod", "controller", "metacontroller", spec=running)
    controller["metadata"]["labels"] = labels
    with present(plane, metacontroller, pod, controller):
        status = {"podIP": "127.0.0.1", "conditions": [{"type": "Ready", "status": "True"}]}
        plane.api.patch("Pod", "hooks", {"status": status}, NAMESPACE, "status")
        plane.api.patch("Pod", "controller", {"status": status}, "metacontroller", "status")
        yield
