"""Which Pods a ReplicaSet owns, and which it gives up first."""

from noderotation.simulator.cluster.controllers.replicasets import by_worth
from noderotation.simulator.cluster.objects import Obj, controller_ref, labels_of, name_of
from noderotation.simulator.cluster.store.kinds import PODS
from tests.support.simulator.cluster.controllers.worlds import at, web_of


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
    pods = [
        pod("old"),
        pod("young", "o", ready=9),
        pod("crowded", "m"),
        pod("beside", "m", ready=None),
        pod("pending", "q", ready=None),
        pod("homeless", "", ready=None),
    ]
    found = [name_of(one) for one in by_worth(pods)]
    assert found == ["homeless", "beside", "pending", "crowded", "young", "old"]


def test_a_pod_is_released_and_adopted_by_its_labels() -> None:
    world = web_of(2)
    name = world.names("web")[0]
    before = world.get(PODS, name)
    labels = {**labels_of(before)}

    world.change(PODS, name, lambda it: it["metadata"]["labels"].pop("pod-template-hash"))
    world.settle()
    assert (controller_ref(world.get(PODS, name)), len(world.pods("web"))) == (None, 3)

    world.change(PODS, name, lambda it: it["metadata"].update(labels=labels))
    world.run(60)
    assert controller_ref(world.get(PODS, name)) == controller_ref(before)
    assert len(world.pods("web")) == 2
