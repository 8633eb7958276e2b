"""The means with which an entry of the catalogue creates its workload, and changes it over time."""

from collections.abc import Callable, Mapping
from copy import copy
from datetime import datetime, timedelta
from functools import partial

from noderotation.simulator.cluster.controllers.images import listed
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER, RUN_FOR
from noderotation.simulator.cluster.controllers.podstatus import unready
from noderotation.simulator.cluster.objects import is_terminating, labels_of, name_of, namespace_of
from noderotation.simulator.cluster.store.kinds import PODS
from noderotation.simulator.cluster.store.store import StoreEvent
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.stage import Object
from tests.support.twin.administrator import Administrator, Fault
from tests.support.twin.clusters import DAY, MONDAY, go
from tests.support.twin.timeline import LASTING, NEEDS, is_serving

LARGE, SMALL = "2500m", "400m"
"""CPU requests. A node has capacity for one large Pod and three small ones."""
REGISTRY = "registry.example.com"
Action = Callable[[], object]


def annotated(key: str, value: str | None) -> Object:
    return {"metadata": {"annotations": {key: value}}}


def image_of(workload: str) -> str:
    """Return a workload's image. It has a tag, so a node that has pulled it needs no registry."""
    return f"{REGISTRY}/{workload}:1"


class App:
    """One workload, in a namespace of its own."""

    def __init__(
        self, stage: EmbeddedStage, administrator: Administrator, name: str, pool: str
    ) -> None:
        self.name, self.pool, self.administrator = name, pool, administrator
        self.api, self.now = stage.api, stage.now
        self.command = stage.command_at_once
        self._cluster = stage.cluster
        self.api.apply_objects(
            {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
        )

    def other(self, name: str = "", pool: str = "") -> App:
        """Return the means of another workload, or of this one in another NodePool."""
        other = copy(self)
        other.name, other.pool = name or self.name, pool or self.pool
        return other

    def in_every_pool(self) -> list[App]:
        return [self.other(pool=name_of(pool)) for pool in self.api.find("NodePool")]

    def declare(self, *, needs: int = 1, lasting: bool = False) -> None:
        """Record the truth for the verdict. See :data:`NEEDS` and :data:`LASTING`."""
        facts = {NEEDS: str(needs), LASTING: "true" if lasting else None}
        self.api.patch("Namespace", self.name, {"metadata": {"annotations": facts}})

    def create(self, version: str, kind: str, spec: Object, **metadata: object) -> None:
        metadata = {"name": self.name, "namespace": self.name} | metadata
        self.api.apply_objects(
            {"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}
        )

    def change(self, kind: str, **spec: object) -> None:
        self.api.patch(kind, self.name, {"spec": spec}, self.name)

    def template(
        self, cpu: str = LARGE, annotations: Mapping[str, str] | None = None, **spec: object
    ) -> Object:
        """Return a Pod template for the workload's NodePool."""
        container = {
            "name": "main",
            "image": image_of(self.name),
            "resources": {"requests": {"cpu": cpu}},
        }
        return {
            "metadata": {"labels": {"app": self.name}, "annotations": dict(annotations or {})},
            "spec": {"nodeSelector": {"pool": self.pool}, "containers": [container], **spec},
        }

    def new_version(self) -> Object:
        """Return a patch for a template, which differs from all earlier ones."""
        return annotated("example.com/version", self.now().isoformat())

    def task(self, runs: timedelta, cpu: str = SMALL, *, protected: bool = False) -> Object:
        """Return the template of a Pod that runs to completion."""
        protection = {"karpenter.sh/do-not-disrupt": "true"} if protected else {}
        return self.template(cpu, {RUN_FOR: go(runs), **protection}, restartPolicy="Never")

    def deploy(
        self, replicas: int = 1, template: Object | None = None, kind: str = "Deployment"
    ) -> None:
        """Create a service that is down while it has no Ready Pod."""
        template = template or self.template()
        labels = labels_of(template)
        spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
        if kind == "StatefulSet":
            spec |= {"serviceName": self.name, "podManagementPolicy": "Parallel"}
        self.create("apps/v1", kind, spec, name=labels.get("member", self.name))
        self.declare()

    def budget(self, *, owned: bool = False, **limit: int) -> None:
        """Create a PDB over all Pods of the workload."""
        spec = {"selector": {"matchLabels": {"app": self.name}}, **limit}
        self.create("policy/v1", "PodDisruptionBudget", spec, **(self.owner if owned else {}))

    def run_pod(self, template: Object) -> None:
        """Create a Pod that a custom controller owns, and does not recreate."""
        name = f"{self.name}-{int(self.now().timestamp())}"
        self.create("v1", "Pod", template["spec"], name=name, **template["metadata"], **self.owner)

    @property
    def owner(self) -> Object:
        owner = {"apiVersion": "example.com/v1", "kind": "Custom", "name": self.name}
        return {"ownerReferences": [owner | {"uid": self.name, "controller": True}]}

    def pods(self) -> list[Object]:
        pods = self.api.find("Pod", labelSelector=f"app={self.name}")
        return [pod for pod in pods if not is_terminating(pod)]

    def annotate(self, thing: Object, key: str, value: str | None) -> None:
        """Annotate an object, unless it is gone."""
        if self.api.find_one(thing["kind"], name_of(thing), namespace_of(thing)):
            self.api.patch(
                thing["kind"], name_of(thing), annotated(key, value), namespace_of(thing)
            )

    def change_status(self, pod: Object, change: Callable[[Object, datetime], None]) -> None:
        """Change a Pod's status as its kubelet would."""
        where = (PODS, namespace_of(pod), name_of(pod))
        self._cluster.store.modify(*where, lambda it: change(it, self.now()), "status")

    def hang(self, pod: Object) -> None:
        """Let a Pod fail its readiness probe from now on."""
        self.annotate(pod, READY_AFTER, "never")
        if is_serving(pod):
            self.change_status(pod, unready)

    def mark_nodes(self, key: str, value: str) -> Action:
        """Add a value to a list in an annotation of all present and future Nodes. Return what undoes that."""

        def mark(node: Object, *, is_listed: bool = True) -> None:
            values = listed(self.api.find_one("Node", name_of(node)) or node, key) - {value}
            if is_listed:
                values.add(value)
            self.annotate(node, key, ",".join(sorted(values)) or None)

        def undo() -> None:
            end_watch()
            for node in self.api.find("Node"):
                mark(node, is_listed=False)

        end_watch = self.watch("Node", "ADDED", mark)
        for node in self.api.find("Node"):
            mark(node)
        return undo

    def needs_repair(
        self, hits: Callable[[Object], bool], takes: timedelta, repair: Action, image: str = ""
    ) -> Fault:
        """Let the administrator repair a fault, once it has been noticed."""
        fault = Fault(hits, takes, repair, image)
        self.administrator.expect(fault)
        return fault

    def after(self, span: timedelta, action: Action) -> None:
        def act() -> None:
            action()

        self._cluster.at(self.now() + span, act)

    def daily(self, time: timedelta, action: Action) -> None:
        def repeat() -> None:
            action()
            self.after(DAY, repeat)

        self.after(self.until(time), repeat)

    def until(self, time: timedelta) -> timedelta:
        """Return how long it is until the next occurrence of a time of day."""
        return (MONDAY + time - self.now()) % DAY

    def watch(self, kind: str, change: str, action: Callable[[Object], object]) -> Action:
        """React to changes of Nodes or of the workload's objects. Return a function that ends the watch."""

        def listen(event: StoreEvent) -> None:
            wanted = event.resource.kind == kind and event.type == change
            if wanted and namespace_of(event.obj) in {"", self.name}:
                self.after(timedelta(0), partial(action, event.obj))

        self._cluster.store.listeners.append(listen)
        return partial(self._cluster.store.listeners.remove, listen)

    def when(self, happens: Callable[[Object], object], span: timedelta, action: Action) -> None:
        """Act once, ``span`` after any Pod of the cluster has first met the condition."""

        def listen(event: StoreEvent) -> None:
            if event.resource.kind == "Pod" and happens(event.obj):
                self._cluster.store.listeners.remove(listen)
                self.after(span, action)

        self._cluster.store.listeners.append(listen)
