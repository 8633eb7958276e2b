"""A Deployment with several Pods, whose evictions each reach a newly started webhook."""

import json
import math
from datetime import timedelta

from hooks import names
from hooks.admission.eviction import EvictionReview
from hooks.drain.tracking import format_stamp
from hooks.settings import Only, read_settings
from tests.support.api.live import DEPLOYMENT, NODE, POD, Json, Live
from tests.support.drain.webhook import NOW
from tests.support.drain.webhook_files import FILES
from tests.support.objects.singleton import cluster, deployment, evicted, replica_set, review


class Replicas:
    """Pods named ``a``, ``b`` and so on, which are Ready on the given Nodes."""

    def __init__(self, *nodes: str, **settings: str) -> None:
        self.live, self.now = Live(cluster(replica_set(), deployment())), NOW
        given = {"PROTECT_LAST_REPLICA": "true"}
        environment = {f"NODEROTATION_{key}": value for key, value in (given | settings).items()}
        self.settings = read_settings(FILES | environment, Only.EVICTION)
        self.deployment["spec"]["replicas"] = len(nodes)
        for name, node in zip("abcdefgh", nodes, strict=False):
            self.add(name, node)
        self.wait(3600)

    @property
    def deployment(self) -> Json:
        return self.live.objects[DEPLOYMENT]["default/single"]

    @property
    def events(self) -> list[str]:
        return [event["reason"] for event in self.live.events.values()]

    @property
    def writes(self) -> list[Json]:
        return [call for call in self.live.calls if "patch" in call or "event" in call]

    def pod(self, name: str) -> Json:
        return self.live.objects[POD][f"default/{name}"]

    def node(self, name: str) -> Json:
        labels = {names.CAPACITY_TYPE_LABEL: "spot"}
        new = {"metadata": {"name": name, "uid": name, "labels": labels}, "spec": {}}
        return self.live.objects[NODE].setdefault(name, new)

    def add(self, name: str, node: str, *, ready: bool = True) -> None:
        self.node(node)
        pod = evicted(spec__nodeName=node)
        pod["metadata"] |= {"name": name, "uid": f"uid-{name}"}
        self.live.objects[POD][f"default/{name}"] = pod
        self.set_ready(name, ready=ready)

    def set_ready(self, name: str, *, ready: bool = True) -> None:
        condition = {"status": str(ready), "lastTransitionTime": format_stamp(self.now)}
        self.pod(name)["status"]["conditions"] = [{"type": "Ready", **condition}]
        self.live.touch(self.deployment)

    def terminate(self, name: str) -> None:
        self.pod(name)["metadata"]["deletionTimestamp"] = format_stamp(self.now)
        self.live.touch(self.deployment)

    def cordon(self, *nodes: str) -> None:
        for name in nodes:
            self.node(name)["spec"]["unschedulable"] = True

    def mount(self, claim: Json) -> None:
        """Give all Pods the PersistentVolumeClaim ``data``."""
        self.live.objects["persistentvolumeclaims"]["default/data"] = claim
        for pod in self.live.objects[POD].values():
            pod["spec"]["volumes"] = [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]

    def wait(self, seconds: float) -> None:
        self.now += timedelta(seconds=seconds)

    def webhook(self) -> EvictionReview:
        return EvictionReview(self.settings, self.live.within, lambda: self.now)

    def allows(self, pod: str, webhook: EvictionReview | None = None, **request: object) -> bool:
        """Return the webhook's decision. The Pod stays as it is."""
        body = review(pod, object__deleteOptions={}, **request)
        answer = (webhook or self.webhook())(json.dumps(body).encode(), deadline=math.inf)
        return bool(json.loads(answer)["response"]["allowed"])

    def denied(self, pods: str) -> str:
        """Return those of the one-letter Pods whose eviction is denied."""
        return "".join(pod for pod in pods if not self.allows(pod))

    def refuse(self, call: str, error: Exception) -> None:
        def fault(verb: str, _name: str) -> None:
            if verb == call:
                raise error

        self.live.fault = fault
