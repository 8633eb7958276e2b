"""The hooks of a controller, ready to be called.

Owns reading the token that a webhook is called with, once, as Metacontroller does: when the
controller is created or changed.
"""

import base64
import binascii
from collections.abc import Callable
from typing import Final

from noderotation.simulator.cluster.apiclient import ApiClient, Resource
from noderotation.simulator.cluster.errors import InvalidControllerError
from noderotation.simulator.cluster.metacontroller.answers import (
    decode_composite,
    decode_customize,
    decode_sync,
)
from noderotation.simulator.cluster.metacontroller.controllerspec import ControllerSpec
from noderotation.simulator.cluster.metacontroller.syncloop import Hooks
from noderotation.simulator.cluster.metacontroller.webhook import Hook, HttpTransport
from noderotation.simulator.cluster.metacontroller.webhookspec import SecretKey

type Dial = Callable[[str, float, str], HttpTransport]
"""URL, time-out and Authorization header to the way there."""
SECRETS: Final = Resource("v1", "secrets", "Secret", namespaced=True)


def connect(
    spec: ControllerSpec, api: ApiClient, dial: Dial = HttpTransport
) -> tuple[Hooks, list[HttpTransport]]:
    """Make the hooks of a controller; raises ClusterError when a token can't be had."""
    transports = []
    for webhook in (spec.sync, spec.customize):
        if webhook is None:
            continue
        secret = webhook.authorization
        authorization = "" if secret is None else _authorization(api, secret)
        transports.append(dial(webhook.url, webhook.timeout, authorization))
    decode = decode_composite if spec.kind == "CompositeController" else decode_sync
    customize = None if spec.customize is None else Hook(transports[1], decode_customize)
    return Hooks(Hook(transports[0], decode), customize), transports


def _authorization(api: ApiClient, secret: SecretKey) -> str:
    data: dict[str, str] = api.get(SECRETS, secret.namespace, secret.name).get("data") or {}
    where = f"authorization secret {secret.namespace}/{secret.name}"
    if secret.key not in data:
        raise InvalidControllerError(f"{where} does not contain key {secret.key!r}")
    try:
        token = base64.b64decode(data[secret.key], validate=True).decode()
    except (binascii.Error, UnicodeDecodeError) as error:
        raise InvalidControllerError(f"{where}: key {secret.key!r} is no text") from error
    return f"{secret.scheme} {token.strip()}"
