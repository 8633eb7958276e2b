"""What the eviction webhook stores on a Deployment, and which evictions today's webhook then denies."""

import copy
from datetime import datetime
from typing import Final

from hooks.drain.tracking import format_stamp
from tests.support.api.live import POD
from tests.support.compatibility.clusters import Cluster, Json
from tests.support.compatibility.drains import Drain
from tests.support.drain.replicas import Replicas

SECONDS_LATER: Final = (0, 9, 10, 30, 60, 499, 500, 600)
"""These times lie on both sides of the end of each wait."""


def evictions() -> dict[str, Cluster]:
    """Return a cluster for each form of ``kept-pod``, and for each end of a single replica's wait."""
    found: dict[str, Cluster] = {}

    app = Replicas("n1", "n1")
    app.cordon("n1")
    app.denied("ab")
    app.terminate("b")
    app.wait(100)
    found["the last replica waits"] = _snapshot(app)

    app.add("c", "n1")
    app.wait(3600)
    app.allows("c")
    found["the wait was abandoned"] = _snapshot(app)

    app = Replicas("n1", "n2")
    app.cordon("n1")
    app.allows("a")
    app.cordon("n2")
    found["the kept Pod has changed"] = _snapshot(app)

    app = Replicas("n1", "n1")
    app.cordon("n1")
    app.allows("a")
    app.wait(30)
    app.allows("a")
    found["the kept Pod has changed during the wait"] = _snapshot(app)

    app = Replicas("n1")
    app.cordon("n1")
    app.allows("a")
    found["a rollout is requested"] = _snapshot(app)

    app.deployment["spec"]["paused"] = True
    drain = Drain(_snapshot(app))
    drain.turn()
    del drain.deployment["spec"]["paused"]
    found["the request was withdrawn"] = Cluster(drain.stamp, drain.live.objects)
    return found


def _snapshot(app: Replicas) -> Cluster:
    return Cluster(format_stamp(app.now), copy.deepcopy(app.live.objects))


def denials(stored: Cluster) -> Json:
    """Return the Pods whose eviction is denied, if it is the first request after each of several pauses."""
    pods = [
        pod["metadata"]["name"]
        for pod in stored.objects[POD].values()
        if "deletionTimestamp" not in pod["metadata"]
    ]
    return {
        f"after {seconds}s": ", ".join(pod for pod in pods if not _allows(stored, seconds, pod))
        for seconds in SECONDS_LATER
    }


def _allows(stored: Cluster, seconds: int, pod: str) -> bool:
    app = Replicas()
    app.live.objects |= copy.deepcopy(stored.objects)
    app.now = datetime.fromisoformat(stored.now)
    app.wait(seconds)
    return app.allows(pod)
