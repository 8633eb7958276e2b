"""A cluster in memory behind the verbs of one pass: what live reads answer, and what was written.

It keeps the API server's word where the software relies on it: resourceVersions move with every
change, a JSON Patch whose test fails is a Conflict, a delete with stale preconditions too, and an
object with finalizers stays, marked, until somebody takes them off.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Self

import jsonpatch

from hooks.cluster.errors import ClusterError, Conflict, NotFound
from hooks.cluster.resources import Resource
from simulator.cluster.store.eventconversion import NEW_EVENTS
from simulator.cluster.store.identity import copied
from simulator.cluster.store.kinds import PODS
from simulator.cluster.store.queryselectors import matcher_from

Json = dict[str, Any]

EVENING = "2026-11-29T20:00:00Z"
CLAIM, POOL, NODE, POD = "nodeclaims", "nodepools", "nodes", "pods"
BUDGET = "poddisruptionbudgets"
ONLY_READ = (
    BUDGET,
    "csinodes",
    "daemonsets",
    "decoratorcontrollers",
    "deployments",
    "endpointslices",
    "events",
    "jobs",
    "replicasets",
    "services",
    "statefulsets",
    "persistentvolumeclaims",
    "persistentvolumes",
)


class Live:
    """Objects by kind and name, a log of the writes, and faults to inject.

    ``fault`` is called before each call with (verb, name); it may raise, or return "after" to let
    the call land and lose its answer.
    """

    def __init__(self, objects: dict[str, dict[str, Json]], now: str = EVENING) -> None:
        self.objects: dict[str, dict[str, Json]] = {
            kind: copied(objects.get(kind, {})) for kind in (CLAIM, POOL, NODE, POD, *ONLY_READ)
        }
        self.now = now
        self.events: dict[str, Json] = {}
        self.writes: list[Json] = []
        self.reads: list[str] = []
        self.fault: Callable[[str, str], str | None] = lambda _verb, _name: None
        self._version = 1_000_000

    def within(self, _deadline: float) -> Self:
        return self

    def briefly(self, _seconds: float) -> Self:
        return self

    # --- reads ---

    def _get(self, kind: str, name: str) -> Json | None:
        self.reads.append(f"get {kind} {name}")
        self.fault(f"get {kind}", name)
        found = self.objects[kind].get(name)
        return copied(found) if found is not None else None

    def get_nodepool(self, name: str) -> Json | None:
        return self._get(POOL, name)

    def get_nodeclaim(self, name: str) -> Json | None:
        return self._get(CLAIM, name)

    def get_node(self, name: str) -> Json | None:
        return self._get(NODE, name)

    def get_pod(self, namespace: str, name: str) -> Json | None:
        return self._get(POD, f"{namespace}/{name}")

    def list_pods_on(self, node: str) -> list[Json]:
        self.reads.append(f"list pods {node}")
        self.fault("list pods", node)
        return [
            copied(pod) for pod in self.objects[POD].values() if pod["spec"].get("nodeName") == node
        ]

    def get_one(self, kind: Resource, name: str, namespace: str | None = None) -> Json | None:
        return self._get(kind.plural, f"{namespace}/{name}" if namespace else name)

    def list_all(
        self,
        kind: Resource,
        fields: str = "",
        most: int | None = None,
        *,
        namespace: str | None = None,
        labels: str = "",
    ) -> list[Json]:
        self.reads.append(f"list {kind.plural}")
        self.fault(f"list {kind.plural}", "")
        selected = matcher_from(NEW_EVENTS if kind.plural == "events" else PODS, labels, fields)
        return [
            copied(one)
            for one in self.objects[kind.plural].values()
            if namespace in {None, one["metadata"].get("namespace")} and selected.matches(one)
        ][:most]

    # --- writes ---

    def touch(self, thing: Json) -> None:
        """Move an object's resourceVersion, as every change does."""
        self._version += 1
        thing["metadata"]["resourceVersion"] = str(self._version)

    def _patch(self, kind: str, name: str, ops: Sequence[Json]) -> Json:
        after = self.fault(f"patch {kind}", name)
        current = self.objects[kind].get(name)
        if current is None:
            raise NotFound(f"{kind} {name}")
        try:
            changed: Json = jsonpatch.apply_patch(current, list(ops))
        except jsonpatch.JsonPatchException as error:
            raise Conflict(str(error), copied(current)) from error
        self.objects[kind][name] = changed
        self.touch(changed)
        self.writes.append({"patch": f"{kind}/{name}", "ops": list(ops)})
        if after == "after":
            raise ClusterError("the answer was lost")
        return copied(changed)

    def patch_nodeclaim(self, name: str, ops: Sequence[Json]) -> Json:
        return self._patch(CLAIM, name, ops)

    def patch_node(self, name: str, ops: Sequence[Json]) -> Json:
        return self._patch(NODE, name, ops)

    def delete_nodeclaim(self, name: str, *, uid: str, resource_version: str) -> None:
        after = self.fault("delete nodeclaims", name)
        current = self.objects[CLAIM].get(name)
        if current is None:
            raise NotFound(name)
        meta = current["metadata"]
        if (meta["uid"], meta["resourceVersion"]) != (uid, resource_version):
            raise Conflict("the preconditions don't hold")
        held = {"uid": uid, "resourceVersion": resource_version}
        self.writes.append({"delete": f"nodeclaims/{name}", **held})
        if meta.get("finalizers"):
            meta.setdefault("deletionTimestamp", self.now)
            self.touch(current)
        else:
            del self.objects[CLAIM][name]
        if after == "after":
            raise ClusterError("the answer was lost")

    def delete_pod(self, namespace: str, name: str, *, uid: str) -> None:
        after = self.fault("delete pods", name)
        current = self.objects[POD].get(f"{namespace}/{name}")
        if current is None:
            raise NotFound(name)
        if current["metadata"]["uid"] != uid:
            raise Conflict("the precondition doesn't hold")
        self.writes.append({"delete": f"pods/{name}", "uid": uid})
        self.remove_pod(f"{namespace}/{name}")
        if after == "after":
            raise ClusterError("the answer was lost")

    def remove_pod(self, name: str) -> None:
        """Delete a Pod: a bound one terminates until its kubelet says so, another is gone."""
        pod = self.objects[POD][name]
        if "nodeName" in pod["spec"]:
            pod["metadata"].setdefault("deletionTimestamp", self.now)
            self.touch(pod)
        else:
            del self.objects[POD][name]

    def create_event(self, namespace: str, body: Json) -> bool:
        name = body["metadata"]["name"]
        after = self.fault("create events", name)
        if name in self.events:
            return False
        self.events[name] = copied(body)
        told = {key: body[key] for key in ("reason", "type", "note")} | {"name": name}
        kind, regarding = body["regarding"]["kind"], body["regarding"]["name"]
        self.writes.append({"event": f"{namespace}/{kind}", "regarding": regarding, **told})
        if after == "after":
            raise ClusterError("the answer was lost")
        return True
