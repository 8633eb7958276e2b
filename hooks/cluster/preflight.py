"""The startup and ``/readyz`` checks for a reachable API server, installed CRDs and RBAC permissions.

A failed check produces a one-line message that says what to do. The checks need no permissions
beyond those of a sync: they use API discovery, which every authenticated user may read, and ``get``
on NodePools and NodeClaims.
"""

from typing import Final

from hooks.cluster.connection import Connection
from hooks.cluster.errors import ClusterError, NotFound, NotServed, Refused
from hooks.cluster.resources import KARPENTER, NODECLAIMS, NODEPOOLS, POLICIES, ROTATIONPOLICIES

PROBE_NAME: Final = "noderotation-preflight"
"""The object name to request when checking the ``get`` permission.

The object does not need to exist. The API server checks permissions first, so NotFound proves that
the permission is granted.
"""

_REQUIRED_RESOURCES: Final = (
    (KARPENTER, (NODECLAIMS, NODEPOOLS), "install Karpenter v1 or later"),
    (POLICIES, (ROTATIONPOLICIES,), "install the RotationPolicy CRD from the crds/ directory"),
)


def preflight(connection: Connection) -> str | None:
    """Check that the required CRDs are installed and that NodePools and NodeClaims can be read.

    Return a one-line message that says what is wrong and how to fix it, or None if all checks pass.
    """
    try:
        return _missing_kind(connection) or _missing_permission(connection)
    except ClusterError as error:
        return str(error)


def connection_error_of(connection: Connection) -> str | None:
    """Return a one-line error message if the API server cannot be reached, or None if it responds.

    The check reads ``/version``, which is the cheapest authenticated request.
    """
    try:
        connection.get("/version")
    except ClusterError as error:
        return str(error)
    return None


def is_ready(connection: Connection) -> bool:
    """Return whether the API server responds successfully to a request for ``/version``."""
    return connection_error_of(connection) is None


def _missing_kind(connection: Connection) -> str | None:
    for group_path, required, remedy in _REQUIRED_RESOURCES:
        try:
            discovery = connection.get(group_path)
        except NotFound, NotServed:
            discovery = {}
        served = {entry["name"] for entry in discovery.get("resources") or ()}
        for resource in required:
            if resource.plural not in served:
                return f"the cluster does not serve {resource.plural} of {resource.api_version}: {remedy}"
    return None


def _missing_permission(connection: Connection) -> str | None:
    for resource in (NODEPOOLS, NODECLAIMS):
        try:
            connection.get(resource.object_path(PROBE_NAME))
        except NotFound:
            continue
        except Refused as refused:
            return (
                f"noderotation has no permission to get {resource.plural}: {refused.message}. Apply"
                " the ClusterRole in manifests/hooks/rbac.yaml to grant the permission."
            )
    return None
