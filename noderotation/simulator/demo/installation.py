"""The objects from ``manifests/`` that an installation adds to the demo's cluster.

The servers do not run as Pods of this cluster. They run in the demo's own process.
"""

import base64
from typing import Final
from urllib.parse import urlsplit

from hooks import names
from noderotation.shipped import shipped_objects
from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.in_process import WEBHOOK_PATH

SERVICE: Final = (names.NAMESPACE, names.EVICTION_SERVER, 8443)
"""Namespace, name and port of the Service that the API server calls before each eviction."""
ROTATION: Final = "manifests/metacontroller/node-rotation.yaml"
POLICIES: Final = "manifests/metacontroller/rotation-policy.yaml"
DRAIN: Final = "manifests/drain/decoratorcontroller.yaml"


def installation(url: str, token: str) -> list[Obj]:
    """Return the objects of an installation with the graceful drain that the embedded cluster needs.

    ``url`` is the address of the hook server, and ``token`` is Metacontroller's bearer token for it.
    """
    secret = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"namespace": names.NAMESPACE, "name": "noderotation-hook-token"},
        "data": {"token": base64.b64encode(token.encode()).decode()},
    }
    return [
        *shipped_objects("manifests/hooks/namespace.yaml"),
        *shipped_objects("manifests/hooks/priorityclass.yaml"),
        secret,
        *(controller(file, url) for file in (ROTATION, POLICIES, DRAIN)),
        webhook(),
    ]


def controller(file: str, url: str) -> Obj:
    """Return the DecoratorController or CompositeController in the file, with its hooks at ``url``."""
    (found,) = shipped_objects(file)
    for hook in found["spec"]["hooks"].values():
        hook["webhook"]["url"] = url + urlsplit(hook["webhook"]["url"]).path
    return found


def webhook() -> Obj:
    """Return the ValidatingWebhookConfiguration, which calls :data:`SERVICE`."""
    (found,) = shipped_objects("manifests/drain/webhook.yaml")
    found["webhooks"][0]["clientConfig"]["service"]["path"] = WEBHOOK_PATH
    return found
