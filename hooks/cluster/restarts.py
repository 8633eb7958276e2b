"""Finds the Deployments that the graceful drain is restarting for a node's Pods, and builds their undoing.

:mod:`hooks.drain.undo` decides what is changed. A rotation and the uninstall both send the patches.
"""

from collections.abc import Collection, Iterator
from copy import deepcopy
from dataclasses import dataclass
from datetime import datetime
from functools import partial

from hooks import names
from hooks.cluster.parsing import parse_api_object
from hooks.cluster.patches import patch_between, update_map
from hooks.cluster.reader import if_allowed
from hooks.cluster.resources import DEPLOYMENTS, REPLICASETS
from hooks.cluster.responses import Json
from hooks.cluster.verbs import ApiClient
from hooks.drain.undo import plan_undo
from hooks.protocol.apps import parse_deployment, parse_replica_set
from hooks.protocol.core import parse_pod_leniently
from hooks.rotation.checks.may_move.budgets import deployment_name
from hooks.rotation.health.versions import is_restarted_since
from hooks.rotation.model.pods import Pod


@dataclass(frozen=True, slots=True)
class Restart:
    """A Deployment whose rollout was requested for the Pod ``pod_uid`` of ``replica_set``."""

    deployment: Json
    replica_set: Json
    pod_uid: str

    def undo_patch(self, deployment: Json, now: datetime, *, pod_stays: bool = True) -> list[Json]:
        """Return the JSON Patch that undoes the restart in ``deployment``, which may be a newer copy."""
        parsed = parse_api_object(parse_deployment, "a Deployment", deployment)
        if parsed.last_pod_uid != self.pod_uid:
            return []
        replica_set = parse_api_object(parse_replica_set, "a ReplicaSet", self.replica_set)
        undo = plan_undo(parsed, replica_set, now, pod_stays=pod_stays)
        wanted = deepcopy(deployment)
        update_map(wanted, ["metadata", "annotations"], undo.annotations)
        if undo.restores_template:
            original = self.replica_set["spec"]["template"]["metadata"].get("annotations")
            update_map(wanted, ["spec", "template", "metadata"], {"annotations": original})
        return patch_between(deployment, wanted)


def find_restarts(api: ApiClient, node: str, uids: Collection[str] = ()) -> Iterator[Restart]:
    """Yield each restart that is to replace a Pod on the Node, or one of ``uids``."""
    deployments: dict[tuple[str, str], list[Pod]] = {}
    for obj in api.list_pods_on(node):
        pod = parse_api_object(parse_pod_leniently, f"a Pod on Node {node}", obj)
        if uids and pod.uid not in uids:
            continue
        if not pod.deleting and (name := deployment_name(pod)):
            deployments.setdefault((pod.namespace, name), []).append(pod)
    for (namespace, name), pods in deployments.items():
        if restart := if_allowed(partial(_restart_of, api, namespace, name, pods)):
            yield restart


def _restart_of(api: ApiClient, namespace: str, name: str, pods: list[Pod]) -> Restart | None:
    deployment = api.get_one(DEPLOYMENTS, name, namespace)
    if deployment is None:
        return None
    uid = (deployment["metadata"].get("annotations") or {}).get(names.DRAIN_LAST_POD_UID)
    if uid is None:
        return None
    rolled_for = parse_api_object(parse_deployment, "a Deployment", deployment).rolled_for
    for pod in pods:
        # If the Pod was lost during the restart, its ReplicaSet has created another in its place.
        stands_in = isinstance(rolled_for, datetime) and not is_restarted_since(pod, rolled_for)
        if (pod.uid == uid or stands_in) and (
            replica_set := api.get_one(REPLICASETS, pod.controller_name, namespace)
        ):
            return Restart(deployment, replica_set, uid)
    return None
