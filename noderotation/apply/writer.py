"""Write edits without overwriting a concurrent change, and keep track of which ones were made."""

import time
from collections.abc import Mapping
from typing import Any, Final

from hooks import names
from hooks.cluster.admin import AdminClient
from hooks.cluster.connection import NO_QUERY, Connection
from hooks.cluster.errors import ClusterError, Conflict, NotFound, Refused, Unavailable
from hooks.cluster.patches import patch_between
from hooks.cluster.responses import Json
from hooks.protocol.disruption import WITHOUT_SETTINGS, parse_disruption
from hooks.rotation.model.disruption import DEFAULT_BUDGETS, without_default_reasons
from noderotation.apply.edits import Edit, as_written_by_user
from noderotation.forecast.inputs import Inputs
from noderotation.forecast.ownership import manager_of, metadata_map
from noderotation.inputs.merging import patched

RETRY_SECONDS: Final = 0.5
_ATTEMPTS: Final = 6


class ChangedMeanwhile(ClusterError):
    """An object no longer has the settings from which the changes were computed."""

    def __init__(self, title: str) -> None:
        super().__init__(f"{title} was changed after this command had read the cluster")


class Writer:
    """Makes edits, or only tries them as server-side dry runs."""

    def __init__(self, connection: Connection, *, dry_run: bool = False) -> None:
        self._connection = connection
        self._query = {"dryRun": "All"} if dry_run else NO_QUERY
        self.applied: list[Edit] = []
        self.unconfirmed: Edit | None = None
        """An edit that was sent without an answer, so that it may have been made."""

    def write(self, edit: Edit) -> None:
        """Make the edit, or raise ClusterError."""
        for attempt in range(1, _ATTEMPTS + 1):
            try:
                self._attempt(edit)
                break
            except Conflict, Unavailable:
                if attempt == _ATTEMPTS:
                    raise
                time.sleep(RETRY_SECONDS)
        self.applied.append(edit)
        self.unconfirmed = None

    def _attempt(self, edit: Edit) -> None:
        path = edit.resource.object_path(edit.name)
        current: Json | None
        try:
            current = self._connection.get(path)
        except NotFound:
            current = None
        # An earlier attempt may have succeeded although its answer was lost.
        if current is not None and _as_stored(_edited(current, edit)) == _as_stored(current):
            return
        if _settings(current) != _settings(edit.before):
            raise ChangedMeanwhile(edit.title)
        earlier = self.unconfirmed
        self.unconfirmed = edit
        try:
            if current is None:
                self._connection.create(edit.resource.collection_path(), edit.patch, self._query)
            else:
                operations = patch_between(current, _edited(current, edit))
                self._connection.patch(path, operations, query=self._query)
        except Conflict, NotFound, Refused:
            self.unconfirmed = earlier
            raise


def _as_stored(manifest: Json) -> Json:
    """Return the object in a form that does not depend on whether Karpenter's CRD has added ``reasons``."""
    budgets = without_default_reasons(parse_disruption(manifest).budgets)
    return patched(manifest, {"spec": {"disruption": {"budgets": list(budgets)}}})


def _edited(current: Json, edit: Edit) -> Json:
    """Return the object after the edit. The hook server's disruption budgets stay as long as their record."""
    result = patched(current, edit.patch)
    after = parse_disruption(result)
    kept = (each for each in parse_disruption(current).own if each in after.recorded)
    if lost := [each.manifest for each in kept if each not in after.own]:
        return patched(result, {"spec": {"disruption": {"budgets": [*after.budgets, *lost]}}})
    return result


def require_unchanged(cluster: AdminClient, inputs: Inputs) -> None:
    """Raise ChangedMeanwhile if a NodePool or RotationPolicy was added, edited or deleted."""
    for kind, before, now in (
        (names.NODEPOOL_KIND, inputs.pool_manifests, cluster.list_nodepools()),
        (names.POLICY_KIND, inputs.policy_manifests, cluster.list_policies()),
    ):
        old = {each["metadata"]["name"]: _settings(each) for each in before}
        new = {each["metadata"]["name"]: _settings(each) for each in now}
        for name in sorted(old | new):
            if old.get(name) != new.get(name):
                raise ChangedMeanwhile(f"{kind} {name}")


def _settings(stored: Mapping[str, Any] | None) -> object:
    """Return what users set in an object. Controllers change its status and annotations all the time."""
    if stored is None:
        return None
    spec = as_written_by_user(stored).get("spec")
    # The hook server's first patch also writes out the defaults of a NodePool that had no budgets.
    if isinstance(spec, dict) and "template" in spec:
        spec = patched({"disruption": {"budgets": list(DEFAULT_BUDGETS), **WITHOUT_SETTINGS}}, spec)
    return spec, metadata_map(stored, "labels"), manager_of(stored)
