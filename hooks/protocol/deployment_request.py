"""Parsing of Metacontroller's sync requests (hook API v2) for a Deployment.

The requests come from the DecoratorController ``graceful-drain``, which works with the eviction webhook
to move Pods by restarting their Deployment. That controller has neither attachments nor related
objects. :mod:`hooks.protocol.apps` parses the Deployment, and :mod:`hooks.sync` builds the response.

Recorded requests are in tests/fixtures/recorded/deployment-rollout.jsonl.gz.
"""

from typing import Final, TypedDict

from pydantic import TypeAdapter

from hooks.drain.model import Deployment
from hooks.protocol.apps import deployment_from
from hooks.protocol.apps_shapes import DeploymentShape
from hooks.protocol.validation import from_bytes


class DeploymentSyncShape(TypedDict):
    """The schema of the sync request that Metacontroller sends for a Deployment."""

    object: DeploymentShape


_SYNC: Final = TypeAdapter(DeploymentSyncShape)


def parse_deployment_sync(body: bytes) -> Deployment:
    """Return the Deployment in the body of a request to ``/sync/deployment``.

    Raises ShapeError, with the path of the invalid field, if the body does not match the schema.
    """
    return deployment_from(from_bytes(_SYNC, body)["object"])
