"""What requests show of the API server, and what there is once a fixture's patches are applied."""

from typing import Any

from hooks import names
from noderotation.simulator.cluster.store.kinds import SERVED
from tests.support.api.faults import Trouble
from tests.support.hook_calls.mergepatch import IS, merged

Json = dict[str, Any]
Objects = dict[str, dict[str, Json]]
"""Objects by kind and name, as live reads find them."""

KINDS = tuple(kind.plural for kind in SERVED)
CHANGED = 1000
"""How much newer an object is that changed after the request was made."""


def changed_request(request: Any, patch: Json) -> Any:
    """The request of a world after the patch of a fixture."""
    changed = merged(request, patch)
    parent = changed.get("parent") if isinstance(changed, dict) else None
    if parent is None:
        return changed
    # Metacontroller sends a policy that is the parent among the related ones, too.
    policies = {names.ROTATIONPOLICY_GROUP: {parent["metadata"]["name"]: {IS: parent}}}
    return merged(changed, {"related": policies})


def objects_of(request: Any) -> Objects:
    """The objects that a request shows, by kind and name as live reads find them."""
    thing = request.get("object") if isinstance(request, dict) else None
    if thing is None:
        return {}
    meta = thing["metadata"]
    if thing["kind"] == "Deployment":
        return {"deployments": {f"{meta['namespace']}/{meta['name']}": thing}}
    return {
        "nodepools": {meta["name"]: thing},
        "nodeclaims": request["related"][names.NODECLAIM_GROUP] or {},
        "nodes": request["related"][names.NODE_GROUP] or {},
        "rotationpolicies": request["related"].get(names.ROTATIONPOLICY_GROUP) or {},
        "pods": request["attachments"][names.POD_GROUP] or {},
    }


def all_objects(*given: Objects) -> Objects:
    """All of them, each as it was given last."""
    return {
        kind: {name: thing for one in given for name, thing in one.get(kind, {}).items()}
        for kind in KINDS
    }


def changed_objects(live: Objects, patch: Json, shown: Objects) -> Objects:
    """The objects after the patch; what the request shows otherwise has become newer."""
    newer = {
        kind: {
            name: {"metadata": {"resourceVersion": _next_version(thing)}}
            for name, thing in shown[kind].items()
            if patch[kind].get(name)
        }
        for kind in shown.keys() & patch.keys()
    }
    changed: Objects = merged(merged(live, newer), patch)
    return changed


def _next_version(thing: Json) -> str:
    return str(int(thing["metadata"].get("resourceVersion", 0)) + CHANGED)


def trouble_of(told: Json, live: Objects) -> Trouble:
    """A trouble whose change says what is different in the objects that were there."""
    change = {
        kind: {
            name: patch and merged(live[kind].get(name), patch) for name, patch in things.items()
        }
        for kind, things in told.get("change", {}).items()
    }
    fields: dict[str, Any] = told | {"change": change}
    return Trouble(**fields)
