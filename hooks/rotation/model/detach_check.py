"""Defines the NodePool's ``detach-check`` annotation, and the words for a refused patch of a Pod.

The value is ``passed``, or has one line for each Deployment whose Pods cannot be detached, such as
``shop/web: ResourceQuota small has too little of pods left for an extra Pod``.
"""

from collections.abc import Mapping
from typing import Final

from hooks import names

ANY_POD: Final = "*"
"""Stands in the place of a Deployment if the hook server may patch no Pod at all."""
MISSING_PERMISSION: Final = (
    "noderotation may not patch Pods (set detachPods.enabled=true in the Helm release, or apply"
    " manifests/permissions/detach-pods.yaml)"
)
_MAX_LINES: Final = 20
_MAX_QUOTE_LENGTH: Final = 300


def describe_denial(message: str) -> str:
    """Return a clause that quotes the admission policy or webhook that refuses to detach a Pod."""
    quote = " ".join(message.split())[:_MAX_QUOTE_LENGTH]
    return f'the API server refuses the patch of its labels and owners: "{quote}"'


def without_quote(cause: str) -> str:
    """Return the part of a cause that is the same in each attempt."""
    return cause.partition('"')[0]


def format_detach_check(obstacles: Mapping[str, str]) -> str:
    """Return the annotation for these causes by ``namespace/name``. An empty cause is left out."""
    lines = [f"{key}: {cause}" for key, cause in sorted(obstacles.items()) if cause]
    return "\n".join(lines[:_MAX_LINES]) or names.MOVE_CHECK_PASSED


def parse_detach_check(text: str) -> dict[str, str]:
    """Return the causes in the annotation, by the ``namespace/name`` of their Deployments."""
    lines = (line.partition(": ") for line in text.splitlines()[:_MAX_LINES])
    return {key: cause for key, _, cause in lines if cause}
