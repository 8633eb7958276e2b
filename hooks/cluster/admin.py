"""The reads and patches that the CLI commands make, with the permissions of the user who runs them.

The hook server never uses this module. The hook server's own API calls are in
:mod:`hooks.cluster.verbs`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from typing import Final, Self, TypeAlias

from hooks import names
from hooks.cluster.connection import Connection, connect
from hooks.cluster.credentials import find_access
from hooks.cluster.errors import Conflict, NotFound, NotServed
from hooks.cluster.patches import build_patch
from hooks.cluster.resources import NODECLAIMS, NODEPOOLS, ROTATIONPOLICIES, Resource
from hooks.cluster.responses import Json
from hooks.cluster.sweep import SweepResult, sweep_all
from hooks.cluster.throttling import Retries

MAX_PATCH_ATTEMPTS: Final = 4
"""How many times a patch is tried. After a conflict, the object is read again and the patch recomputed."""

ComputeAnnotations: TypeAlias = Callable[[Json], Mapping[str, str | None]]
"""A function that takes the current object and returns the annotations to set. None removes a key."""


class AdminClient:
    """A client for the CLI commands, which finds the cluster in the same way as kubectl.

    Use it as a context manager, so that its connections are closed. Every method raises a
    :class:`hooks.cluster.errors.ClusterError` with a one-line message if it fails. The constructor
    raises one if there is no usable kubeconfig.

    If the API server is busy, the client waits and repeats the request, and calls ``notify`` with a
    sentence for the user.
    """

    def __init__(
        self,
        kubeconfig: str | None = None,
        context: str | None = None,
        notify: Callable[[str], None] = lambda _: None,
    ) -> None:
        access = find_access(kubeconfig, context)
        self.ca_file: str | None = access.configuration.ssl_ca_cert
        connection = connect(access)
        self.connection: Connection = replace(connection, retries=Retries(notify))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.connection.close()

    def list_policies(self) -> list[Json]:
        """Return all RotationPolicies in the cluster."""
        return self._list(ROTATIONPOLICIES)

    def list_nodepools(self) -> list[Json]:
        """Return all NodePools in the cluster."""
        return self._list(NODEPOOLS)

    def list_nodeclaims(self, pool: str | None = None) -> list[Json]:
        """Return the NodeClaims of the named NodePool, or all NodeClaims if ``pool`` is None."""
        return self._list(NODECLAIMS, pool)

    def get_nodeclaim(self, name: str) -> Json | None:
        """Return the named NodeClaim, or None if it does not exist."""
        try:
            return self.connection.get(NODECLAIMS.object_path(name))
        except NotFound:
            return None

    def annotate_nodepool(self, name: str, wanted: ComputeAnnotations) -> None:
        """Update the annotations of the named NodePool, retrying if the patch conflicts.

        ``wanted`` is a function that receives the current NodePool and returns the annotations to
        set. A value of None removes that annotation.
        """
        with _hint_if_not_found(NODEPOOLS):
            self._annotate(NODEPOOLS.object_path(name), wanted)

    def annotate_nodeclaim(self, name: str, wanted: ComputeAnnotations) -> None:
        """Update the annotations of the named NodeClaim, retrying if the patch conflicts.

        ``wanted`` is a function that receives the current NodeClaim and returns the annotations to
        set. A value of None removes that annotation.
        """
        with _hint_if_not_found(NODECLAIMS):
            self._annotate(NODECLAIMS.object_path(name), wanted)

    def sweep(self, namespace: str, *, dry_run: bool = False) -> SweepResult:
        """Prepare for an uninstall by removing noderotation's annotations, labels, cordons and Pods.

        The Pods are the placeholders in ``namespace``, which reserve capacity on new nodes. Raise
        ControllerStillInstalled if noderotation's DecoratorController exists, unless ``dry_run`` is set.
        """
        return sweep_all(self.connection, namespace, dry_run=dry_run)

    def _list(self, resource: Resource, pool: str | None = None) -> list[Json]:
        query = {} if pool is None else {"labelSelector": f"{names.NODEPOOL_LABEL}={pool}"}
        try:
            return list(self.connection.items(resource.collection_path(), query))
        except NotServed as error:
            message = f"the cluster does not serve {resource.plural} of {resource.api_version}"
            raise NotServed(message) from error

    def _annotate(
        self, path: str, wanted: ComputeAnnotations, attempts: int = MAX_PATCH_ATTEMPTS
    ) -> None:
        current = self.connection.get(path)
        ops = build_patch(current, annotations=wanted(current))
        if not ops:
            return
        try:
            self.connection.patch(path, ops)
        except Conflict:
            if attempts <= 1:
                raise
            self._annotate(path, wanted, attempts - 1)


@contextmanager
def _hint_if_not_found(kind: Resource) -> Iterator[None]:
    """Extend a NotFound error with the ``kubectl get`` command that lists the valid names.

    Users often pass the name of a RotationPolicy or a Node instead of a NodePool or a NodeClaim.
    """
    try:
        yield
    except NotFound as error:
        raise NotFound(
            f"{error}. Run 'kubectl get {kind.plural}' to list the valid names."
        ) from error
