"""Builds the JSON Patches that take a Pod out of its ReplicaSet, and that give it back.

Only labels decide whether a ReplicaSet owns a Pod, so Kubernetes itself removes and restores that owner. A
detached Pod also names its Deployment as an owner, so that it is deleted with the Deployment.
"""

from collections.abc import Callable
from copy import deepcopy
from typing import Final

from hooks import names
from hooks.cluster.parsing import parse_named
from hooks.cluster.patches import patch_between, update_map
from hooks.cluster.resources import REPLICASETS, Resource
from hooks.cluster.responses import Json
from hooks.protocol.core import detached_revision, parse_pod

type GetObject = Callable[[Resource, str, str], Json | None]
"""A function that reads an object by its kind, name and namespace, or returns None."""
_HASH: Final = names.POD_TEMPLATE_HASH_LABEL


def detach_patch(get: GetObject, obj: Json) -> list[Json]:
    """Return the patch that detaches the Pod, or an empty list if no Deployment has created it."""
    meta = obj["metadata"]
    deployment = deployment_behind(get, obj)
    if deployment is None or _HASH not in meta["labels"]:
        return []
    wanted = deepcopy(obj)
    update_map(wanted, ["metadata", "labels"], {_HASH: None, names.DETACHED: meta["labels"][_HASH]})
    owner = {key: deployment[key] for key in ("apiVersion", "kind", "name", "uid")}
    wanted["metadata"]["ownerReferences"].append(owner | {"controller": False})
    return patch_between(obj, wanted)


def restore_patch(get: GetObject, obj: Json) -> list[Json]:
    """Return the patch that gives a detached Pod back, or an empty list if no ReplicaSet would take it.

    The ReplicaSet then has a Pod too many, and deletes one. It prefers a Pod that is not Ready.
    """
    meta = obj["metadata"]
    deployment = deployment_behind(get, obj)
    if deployment is None or _HASH in meta["labels"]:
        return []
    others = list(meta["ownerReferences"])
    added = [each for each in others if each["uid"] == deployment["uid"]]
    # The Deployment has been deleted and created again.
    if not added:
        return []
    # The Pod may have had this owner already before the detach.
    others.remove(added[-1])
    wanted = deepcopy(obj)
    labels = {_HASH: detached_revision(meta["labels"]), **dict.fromkeys(names.DETACHED_LABELS)}
    update_map(wanted, ["metadata", "labels"], labels)
    update_map(wanted, ["metadata"], {"ownerReferences": others or None})
    return patch_between(obj, wanted)


def deployment_behind(get: GetObject, obj: Json) -> Json | None:
    """Return the owner reference to the Deployment that controls the ReplicaSet that has created the Pod."""
    pod = parse_named(parse_pod, "Pod", obj)
    if pod.controller_kind != "ReplicaSet" or pod.deleting:
        return None
    replica_set = get(REPLICASETS, pod.controller_name, pod.namespace)
    meta = {} if replica_set is None else replica_set["metadata"]
    if (meta.get("labels") or {}).get(_HASH, "") != pod.labels.get(_HASH):
        return None
    owners = (each for each in meta.get("ownerReferences") or () if each.get("controller"))
    return next((each for each in owners if each["kind"] == names.DEPLOYMENT_KIND), None)
