"""What a Deployment tells about its rollout."""

from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.store.kinds import DEPLOYMENTS
from tests.support.simulator.cluster.controllers.worlds import restart, web_of


def told(status: Obj) -> tuple[Obj, list[tuple[str, str, str]]]:
    counts = {key: value for key, value in status.items() if key.endswith("Replicas")}
    conditions = status["conditions"]
    return (
        {**counts, "replicas": status["replicas"]},
        [(one["type"], one["status"], one["reason"]) for one in conditions],
    )


def test_a_rollout_tells_what_the_recorded_one_told() -> None:
    # The requests of step c-rolling-sync of the recording deployment-rollout, in their order.
    available = ("Available", "True", "MinimumReplicasAvailable")
    recorded: list[tuple[dict[str, int], str]] = [
        ({"replicas": 1, "updatedReplicas": 1, "readyReplicas": 1}, "NewReplicaSetCreated"),
        ({"replicas": 2, "updatedReplicas": 1, "readyReplicas": 1}, "ReplicaSetUpdated"),
        ({"replicas": 2, "updatedReplicas": 1, "readyReplicas": 2}, "ReplicaSetUpdated"),
        ({"replicas": 1, "updatedReplicas": 1, "readyReplicas": 1}, "NewReplicaSetAvailable"),
    ]
    more: list[dict[str, int]] = [
        {"availableReplicas": 1, "terminatingReplicas": 0},
        {"availableReplicas": 1, "terminatingReplicas": 0, "unavailableReplicas": 1},
        {"availableReplicas": 2, "terminatingReplicas": 0},
        {"availableReplicas": 1, "terminatingReplicas": 1},
    ]
    expected = [
        ({**counts, **rest}, [available, ("Progressing", "True", reason)])
        for (counts, reason), rest in zip(recorded, more, strict=True)
    ]
    rolling = {"maxSurge": 1, "maxUnavailable": 0}
    world = web_of(1, strategy={"type": "RollingUpdate", "rollingUpdate": rolling})
    before = world.store.revision
    restart(world)
    world.run(60)
    ours = [
        told(event.obj["status"])
        for event in world.store.events_after(before)
        if event.resource == DEPLOYMENTS
    ]
    assert [one for one in ours if one in expected] == expected
