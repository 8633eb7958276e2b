"""Converts a parsed sync request and the server's settings into the input of the rotation logic."""

from datetime import datetime

from hooks.protocol.nodepool_request import SyncRequest
from hooks.rotation.model.observation import Observation, RotationSettings, observe
from hooks.settings import Settings


def observe_request(request: SyncRequest, now: datetime, settings: Settings) -> Observation:
    """Return the ``Observation`` of a NodePool sync request that arrives at ``now``."""
    return observe(
        now,
        request.pool,
        policies=request.policies,
        claims=request.claims,
        nodes=request.nodes,
        # Only Pods in noderotation's own namespace count as placeholder Pods or pre-pull Pods.
        pods=[pod for pod in request.placeholders if pod.namespace == settings.namespace],
        settings=rotation_settings(settings),
    )


def rotation_settings(settings: Settings) -> RotationSettings:
    """Return the part of the server's settings that the rotation logic uses."""
    return RotationSettings(
        suspended=settings.suspend,
        namespace=settings.namespace,
        image=settings.placeholder_image,
        placeholder_labels=settings.placeholder_labels,
        placeholder_annotations=settings.placeholder_annotations,
    )
