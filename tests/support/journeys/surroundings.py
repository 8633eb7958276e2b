"""Karpenter, the scheduler and the kubelets as simple rules, for tests that run the hook sync by sync.

In ``act`` the rules respond to what there is, so the same cluster is followed by the same cluster, however
many syncs it took to get there. :mod:`tests.support.journeys.chances` makes the same moves at random instead.
"""

from collections.abc import Callable
from datetime import datetime, timedelta

from hooks import names
from tests.support.api.live import CLAIM, NODE, POD, POOL, Json
from tests.support.journeys.metamodel import PREFIX, Cluster
from tests.support.objects.workloads import app_of, is_ready, recreate, set_drifted, set_ready
from tests.support.objects.world import node, nodeclaim


class Surroundings:
    """The rules on one cluster; a journey may switch some off, and on again."""

    def __init__(self, cluster: Cluster, *, ready: bool = True, at_once: bool = False) -> None:
        self.cluster = cluster
        self.ready = ready
        """Whether a new Node becomes ready."""
        self.at_once = at_once
        """Whether a node, its placeholder bound and running, is there between two passes."""
        self.brings = True
        self.drains = True
        self.pods_start = True
        """Whether the Pods that a drain has moved become Ready."""
        self.failing: frozenset[str] = frozenset()
        """The ReplicaSets whose moved Pods do not become Ready, even if the others do."""
        self.blocked: frozenset[str] = frozenset()
        """The ReplicaSets whose Pods a drain cannot evict."""
        self.born_drifted = False
        """Whether a new NodeClaim is Drifted from its creation."""
        self.pull_state: Json | None = {"running": {}}
        """The state that a pre-pull Pod's container reaches, or None if the pull never ends."""
        self.born = 0

    def rules(self) -> tuple[Callable[[], bool], ...]:
        """Return the rules in the order of their precedence. Each returns whether it changed anything."""
        return (
            self.bury, self.run, self._bind, self._bring, self._finish, self._move,
            self._start, self._pull,
        )  # fmt: skip

    def act(self) -> None:
        """One round."""
        rules = self.rules()
        for rule in reversed(rules) if self.at_once else rules:
            if rule() and not self.at_once:
                break
        self._pool_goes()

    def placeholder(self, fits: Callable[[Json], bool]) -> Json | None:
        """Return the first Pod in noderotation's namespace that fits."""
        pods = self.cluster.objects[POD]
        return next((p for n, p in pods.items() if n.startswith(PREFIX) and fits(p)), None)

    def bury(self) -> bool:
        """Remove a terminating placeholder, and return whether there was one."""
        pod = self.placeholder(lambda p: "deletionTimestamp" in p["metadata"])
        if pod is None:
            return False
        del self.cluster.objects[POD][PREFIX + pod["metadata"]["name"]]
        return True

    def _pull(self) -> bool:
        statuses = [{"name": "pause", "state": self.pull_state}]
        pod = self.placeholder(
            lambda p: _pulls(p) and p["status"].get("containerStatuses") != statuses
        )
        if pod is None or self.pull_state is None:
            return False
        phase = "Running" if "running" in self.pull_state else "Pending"
        pod["status"] |= {"phase": phase, "containerStatuses": statuses}
        self.cluster.touch(pod)
        return True

    def run(self, phase: str = "Running") -> bool:
        """Let the kubelet give a bound placeholder this phase, and return whether one was Pending."""
        pod = self.placeholder(
            lambda p: (
                "nodeName" in p["spec"] and p["status"]["phase"] == "Pending" and not _pulls(p)
            )
        )
        if pod is None:
            return False
        pod["status"]["phase"] = phase
        self.cluster.touch(pod)
        return True

    def _free(self) -> list[str]:
        """Nodes that nobody lives on, to which a Pod may go."""
        lived_on = {
            pod["spec"].get("nodeName")
            for pod in self.cluster.objects[POD].values()
            if pod["metadata"]["namespace"] != names.NAMESPACE and not _of_daemon(pod)
        }
        return [
            name
            for name, host in sorted(self.cluster.objects[NODE].items())
            if name not in lived_on
            and name.startswith("node-new")
            and not host["spec"].get("unschedulable")
            and not host["spec"].get("taints")
        ]

    def _open_to(self, pod: Json) -> list[str]:
        """The placeholder of one of several lanes keeps off the others' Nodes."""
        if "podAntiAffinity" not in pod["spec"].get("affinity", {}):
            return self._free()
        notes, nodes = self.cluster.notes, self.cluster.objects[NODE]
        own = {None, notes(pod)[names.SURGE_FOR]}
        return [
            n
            for n in self._free()
            if not self._living(n) and notes(nodes[n]).get(names.SURGE_FOR) in own
        ]

    def _bind(self) -> bool:
        pod = self.placeholder(lambda p: "nodeName" not in p["spec"])
        free = [] if pod is None else self._open_to(pod)
        if pod is None or not free:
            return False
        self.bind(pod, free[0])
        return True

    def bind(self, pod: Json, where: str) -> None:
        """Let the scheduler put the Pod on the Node."""
        pod["spec"]["nodeName"] = where
        pod["status"]["conditions"] = [{"type": "PodScheduled", "status": "True"}]
        self.cluster.touch(pod)

    def _bring(self) -> bool:
        waiting = self.placeholder(lambda p: "nodeName" not in p["spec"])
        if not self.brings or waiting is None or self._open_to(waiting):
            return False
        # Later than the attempt began, which may have been in this very second.
        now = later(self.cluster.now, 1)
        self.register(self.launch(now), now, ready=self.ready)
        return True

    def launch(self, now: str) -> Json:
        """Let Karpenter create a NodeClaim from the NodePool's template, and return the NodeClaim."""
        self.born += 1
        name = f"new-{self.born}"
        claim = nodeclaim(name, created=now, registered=False)
        template = names.NODEPOOL_HASH_ANNOTATION
        self.cluster.notes(claim)[template] = self.cluster.notes()[template]
        self.cluster.touch(claim)
        self.cluster.objects[CLAIM][name] = claim
        return claim

    def register(self, claim: Json, now: str, *, ready: bool = True) -> None:
        """Let the Node of a launched NodeClaim join the cluster."""
        name = claim["metadata"]["name"]
        claim["status"] = nodeclaim(name)["status"]
        set_drifted(claim, now if self.born_drifted else None)
        self.cluster.touch(claim)
        host = node(name, created=now, ready=ready)
        self.cluster.touch(host)
        self.cluster.objects[NODE][f"node-{name}"] = host

    def _leaving(self) -> list[Json]:
        claims = self.cluster.objects[CLAIM].values()
        return [c for c in claims if "deletionTimestamp" in c["metadata"]]

    def _finish(self) -> bool:
        """A drained claim is gone, with its Node."""
        for claim in self._leaving():
            if self.drains and not self._living(claim["status"]["nodeName"]):
                vanish(self.cluster, claim["metadata"]["name"])
                return True
        return False

    def _living(self, where: str) -> list[Json]:
        pods = self.cluster.objects[POD].values()
        return [pod for pod in pods if pod["spec"].get("nodeName") == where and not _of_daemon(pod)]

    def _move(self) -> bool:
        """The Pods of a draining Node go."""
        places = [claim["status"]["nodeName"] for claim in self._leaving()]
        return self.drains and any(self.move(place) for place in places)

    def move(self, where: str) -> bool:
        """The Pods of a Node go where there is room, or are made anew elsewhere."""
        moving = [pod for pod in self._living(where) if app_of(pod) not in self.blocked]
        for pod in moving:
            if pod["metadata"]["namespace"] == names.NAMESPACE:
                self.cluster.remove_pod(PREFIX + pod["metadata"]["name"])
            else:
                pod["spec"]["nodeName"] = next(iter(self._free()), "node-young")
                if app_of(pod):
                    recreate(pod, pod["spec"]["nodeName"], self.cluster.now)
                self.cluster.touch(pod)
        return bool(moving)

    def _start(self) -> bool:
        """Make a moved Pod Ready, ten seconds after the NodePool's latest rotation has ended."""
        notes, pods = self.cluster.notes(), self.cluster.objects[POD].values()
        able = (pod for pod in pods if app_of(pod) not in {None, *self.failing})
        pod = next((pod for pod in able if not is_ready(pod)), None)
        if pod is None or not self.pods_start:
            return False
        ends = [later(at, 10) for key, at in notes.items() if key.endswith(names.LAST_ROTATION_AT)]
        draining = any(key.endswith(names.ACTIVE_ROTATION_STATE) for key in notes)
        if (draining and not self.blocked) or self.cluster.now < max(ends, default=""):
            return False
        set_ready(pod, self.cluster.now)
        self.cluster.touch(pod)
        return True

    def _pool_goes(self) -> None:
        """A NodePool that is deleted goes once its Nodes bear no marks, with what it owns."""
        pool = self.cluster.pool
        marked = any({names.SURGE_FOR, names.CLOSED_FOR} & self.cluster.notes(n).keys()
                     for n in self.cluster.objects[NODE].values())  # fmt: skip
        if not pool or "deletionTimestamp" not in pool["metadata"] or marked:
            return
        del self.cluster.objects[POOL]["api"]
        for name in [n for n in self.cluster.objects[POD] if n.startswith(PREFIX)]:
            del self.cluster.objects[POD][name]


def later(now: str, seconds: float) -> str:
    """So many whole seconds after a stamp, at least one."""
    moment = datetime.fromisoformat(now) + timedelta(seconds=max(int(seconds), 1))
    return moment.strftime("%Y-%m-%dT%H:%M:%SZ")


def edit_template(cluster: Cluster) -> None:
    """Change the NodePool's template hash, and mark every NodeClaim as Drifted, as Karpenter does."""
    cluster.notes()[names.NODEPOOL_HASH_ANNOTATION] += "1"
    cluster.touch(cluster.pool)
    for claim in cluster.objects[CLAIM].values():
        set_drifted(claim, cluster.now)
        cluster.touch(claim)


def vanish(cluster: Cluster, name: str, *, placeholder_is_stuck: bool = False) -> None:
    """Take a claim away, with its Node and the Pods there. A stuck placeholder stays in Terminating."""
    claim = cluster.objects[CLAIM].pop(name)
    where = claim["status"]["nodeName"]
    cluster.objects[NODE].pop(where, None)
    pods = cluster.objects[POD]
    for key in [n for n, p in pods.items() if p["spec"].get("nodeName") == where]:
        if placeholder_is_stuck and key.startswith(PREFIX):
            cluster.remove_pod(key)
        else:
            del pods[key]


def _pulls(pod: Json) -> bool:
    return str(pod["metadata"]["name"]).startswith(names.PRE_PULL_PREFIX)


def _of_daemon(pod: Json) -> bool:
    owners = pod["metadata"].get("ownerReferences", ())
    return any(owner["kind"] == "DaemonSet" for owner in owners)
