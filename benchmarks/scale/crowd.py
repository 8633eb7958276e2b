"""The part of a large cluster that does not change during a rotation.

The embedded cluster's scheduler and controllers are too slow for 20,000 Pods, so they never see these
objects. The API server serves them together with the objects of the embedded cluster.
"""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final, override

from noderotation.simulator.cluster.httpapi.bodies import answer
from noderotation.simulator.cluster.httpapi.httpserver import Answer, Request
from noderotation.simulator.cluster.httpapi.reading import Reader, _Rest, matcher_of
from noderotation.simulator.cluster.httpapi.targets import Target
from noderotation.simulator.cluster.objects import Obj, name_of, namespace_of
from noderotation.simulator.cluster.store.store import ObjectStore
from tests.support.scenarios.manifests import NAMESPACE

PODS_PER_NODE: Final = 20
PDBS_PER_NODE: Final = 3
ENVIRONMENT: Final = [{"name": f"SETTING_{n}", "value": "x" * 60} for n in range(40)]
"""The variables of each container, which bring a Pod to about 5 KB of JSON."""
_IMAGES: Final = [
    {"names": [f"example.com/image-{n}@sha256:{n:064}"], "sizeBytes": 10**8} for n in range(50)
]


@dataclass(frozen=True, slots=True)
class Size:
    """The totals of a cluster. Its Pods and PDBs are spread evenly over its namespaces."""

    nodes: int
    namespaces: int
    pending: int = 0


class Crowd(Reader):
    """Answers gets and lists with the objects of a store, and with copies that fill the cluster up."""

    def __init__(self, store: ObjectStore) -> None:
        super().__init__(store)
        self.objects: dict[str, dict[tuple[str, str], Obj]] = {}
        self._on_node: dict[str, list[Obj]] = {}
        self._selected: dict[object, list[Obj]] = {}

    def fill(self, size: Size, real: dict[str, list[Obj]]) -> None:
        """Add copies of the ``real`` objects, which are keyed by plural, until the cluster has this size."""
        for plural, obj in _copies(size, real):
            self.objects.setdefault(plural, {})[namespace_of(obj), name_of(obj)] = obj
            if plural == "pods":
                self._on_node.setdefault(obj["spec"].get("nodeName", ""), []).append(obj)
        self._selected.clear()

    @override
    def get(self, target: Target) -> Answer:
        key = (target.namespace or "", target.name)
        found = self.objects.get(target.resource.plural, {}).get(key)
        return super().get(target) if found is None else answer(found)

    @override
    def _all(self, target: Target, request: Request) -> _Rest:
        real = super()._all(target, request)
        fields, labels = (request.query.get(key, "") for key in ("fieldSelector", "labelSelector"))
        key = (target.resource.plural, target.namespace, fields, labels)
        if key not in self._selected:
            # Like the real API server, this one has an index of the Pods on each node.
            field, _, node = fields.partition(",")[0].partition("=")
            everything = self.objects.get(target.resource.plural, {}).values()
            among = self._on_node.get(node, []) if field == "spec.nodeName" else everything
            matcher = matcher_of(target, request)
            self._selected[key] = [
                obj
                for obj in among
                if target.namespace in {None, obj["metadata"].get("namespace")}
                and matcher.matches(obj)
            ]
        return real._replace(items=self._selected[key] + real.items)


def _copies(size: Size, real: dict[str, list[Obj]]) -> Iterator[tuple[str, Obj]]:
    nodes = [f"crowd-{n}" for n in range(size.nodes - len(real["nodes"]))]
    for number, name in enumerate(nodes):
        claim = real["nodeclaims"][number % len(real["nodeclaims"])]
        node = next(one for one in real["nodes"] if name_of(one) == claim["status"]["nodeName"])
        for plural, obj in (("nodes", node), ("nodeclaims", claim)):
            text = json.dumps(obj).replace(name_of(node), name).replace(name_of(claim), name)
            copy = json.loads(text)
            copy["metadata"]["uid"] = f"{plural}-{name}"
            if plural == "nodes":
                copy["status"]["images"] = _IMAGES
            yield plural, copy
    pod, pdb = real["pods"][0], real["poddisruptionbudgets"][0]
    apps = size.nodes * PDBS_PER_NODE
    namespaces = [NAMESPACE, *(f"team-{n}" for n in range(1, size.namespaces))]
    # The real PDBs are all in the first namespace, and take the place of as many copies there.
    first = range(0, apps, size.namespaces)[: len(real["poddisruptionbudgets"])]
    others = [app for app in range(apps) if app not in first]
    for app in others[: apps - len(real["poddisruptionbudgets"])]:
        meta = {"name": f"app-{app}", "namespace": namespaces[app % size.namespaces]}
        spec = pdb["spec"] | {"selector": {"matchLabels": {"app": meta["name"]}}}
        yield "poddisruptionbudgets", pdb | {"metadata": pdb["metadata"] | meta, "spec": spec}
    for number in range(size.nodes * PODS_PER_NODE - len(real["pods"])):
        app = others[number % len(others)]
        copy = _pod(pod, f"app-{app}", number, namespaces[app % size.namespaces])
        yield "pods", copy | {"spec": copy["spec"] | {"nodeName": nodes[number % len(nodes)]}}
    for number in range(size.pending):
        yield "pods", _pod(pod, "batch", number, NAMESPACE) | {"status": {"phase": "Pending"}}


def _pod(model: Obj, app: str, number: int, namespace: str) -> Obj:
    meta = {
        "name": f"{app}-{number}",
        "namespace": namespace,
        "uid": f"{app}-{number}",
        "labels": {"app": app},
        "ownerReferences": [model["metadata"]["ownerReferences"][0] | {"name": app}],
    }
    spec = {"containers": model["spec"]["containers"]}
    return model | {"metadata": model["metadata"] | meta, "spec": spec}
