"""The Pods of one move do not take the room that the successor of another move has for its own Pods."""

from datetime import timedelta

import pytest

from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.queries import is_ready
from noderotation.simulator.verdict.rotations import most_at_once, rotations
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import policy
from tests.support.scenarios.wishes import CPU
from tests.support.soak.lanes.direct import DirectStage
from tests.support.soak.lanes.move_deeds import NodeFault

pytestmark = pytest.mark.long

POOL = "shop"


def test_followers_whose_scouts_are_ready_at_the_same_moment_need_no_further_node() -> None:
    with DirectStage(POOL, pace=Pace(spread=0)) as stage:
        api = stage.api
        api.apply_objects(node_class(POOL), node_pool(POOL, Shape(allowed={CPU: ["2", "8"]})))
        # The database's new Pod is created last, when the scheduler has placed the other lane's follower.
        database = lodgers(POOL, "database", "6500m") | {"kind": "StatefulSet"}
        small = lodgers(POOL, "a-scout", "700m"), lodgers(POOL, "b-follower", "1000m")
        for workloads in ((lodgers(POOL, "scout", "1000m"), database), small):
            api.apply_objects(*workloads)
            stage.pause(60)
        old = set(map(name_of, api.find("NodeClaim")))
        assert len(old) == 2

        until = stage.now() + timedelta(seconds=90)
        stage.cluster.add(NodeFault(stage, READY_AFTER, "never", until))
        for claim in old:
            api.patch(
                "NodeClaim", claim, {"metadata": {"annotations": {"noderotation.io/due": "true"}}}
            )
        api.apply_objects(policy(POOL, strategy="MoveFirst", surge={"parallelism": 2}))
        stage.pause(240)

        launched = {each.name for each in stage.changes if each.kind == "NodeClaim"} - old
        assert most_at_once(rotations(stage.changes, POOL)) == 2
        assert set(map(name_of, api.find("NodeClaim"))) == launched
        assert all(map(is_ready, api.find("Pod")))
        assert len(launched) == 2
