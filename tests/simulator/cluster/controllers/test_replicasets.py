"""Which Pods a ReplicaSet gives up first."""

from __future__ import annotations

from noderotation.simulator.cluster.controllers.replicasets import by_worth
from noderotation.simulator.cluster.objects import Obj, name_of
from tests.simulator.cluster.controllers.worlds import at


def pod(name: str, node: str = "n", ready: int | None = 0, **more: Obj) -> Obj:
    conditions = []
    if ready is not None:
        conditions = [{"type": "Ready", "status": "True", "lastTransitionTime": at(ready)}]
    return {
        "metadata": {"name": name, "creationTimestamp": at(0), **more},
        "spec": {"nodeName": node},
        "status": {"phase": "Pending" if ready is None else "Running", "conditions": conditions},
    }


def test_who_is_worth_least_is_given_up_first() -> None:
    cheap = {"controller.kubernetes.io/pod-deletion-cost": "-1"}
    pods = [
        pod("old"),
        pod("young", "o", ready=9),
        pod("crowded", "m"),
        pod("beside", "m", ready=None),
        pod("cheap", "p", annotations=cheap),
        pod("pending", "q", ready=None),
        pod("homeless", "", ready=None),
    ]
    found = [name_of(one) for one in by_worth(pods)]
    assert found == ["homeless", "beside", "pending", "cheap", "crowded", "young", "old"]
