"""Which of the places that fit a Pod is taken."""

import pytest

from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.scheduling.scoring import best
from noderotation.simulator.cluster.scheduling.snapshot import Snapshot
from tests.support.simulator.cluster.scheduling.places import (
    HOST,
    ZONE,
    expression,
    place,
    pod,
    web,
)


def preferring(key: str, operator: str, *values: str) -> Obj:
    term = {"weight": 1, "preference": expression(key, operator, *values)}
    return {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [term]}}


@pytest.mark.parametrize(
    ("request_", "there", "chosen"),
    [
        # Nothing tells them apart.
        (pod(), {}, ["m", "n", "t"]),
        (pod(affinity=preferring(ZONE, "In", "b")), {}, ["m"]),
        (pod(affinity=preferring(HOST, "NotIn", "m", "t")), {}, ["n"]),
        # The emptiest.
        (pod(), {"m": [pod()], "n": [pod()]}, ["t"]),
    ],
)
def test_of_the_nodes_that_fit_the_one_with_most_to_say_for_it_is_taken(
    request_: Obj, there: dict[str, list[Obj]], chosen: list[str]
) -> None:
    places = [place("m", zone="b"), place("n"), place("t")]
    found = best(request_, places, Snapshot(places, there))
    assert [one.name for one in found] == chosen


def test_a_node_whose_taint_says_rather_not_is_taken_last() -> None:
    places = [place("m", taints=({"key": "k", "effect": "PreferNoSchedule"},)), place("n")]
    assert [one.name for one in best(pod(), places, Snapshot(places))] == ["n"]


def test_pods_of_a_workload_are_spread_without_asking_for_it() -> None:
    mine = pod(cpu="0")
    mine["metadata"]["ownerReferences"] = [{"controller": True, "uid": "rs"}]
    places = [place("m"), place("n", zone="b"), place("t")]
    assert [one.name for one in best(mine, places, Snapshot(places, {"m": [mine]}))] == ["n"]


def test_preferred_anti_affinity_outweighs_free_room() -> None:
    weighted = {"weight": 1, "podAffinityTerm": web()}
    preferred = {"preferredDuringSchedulingIgnoredDuringExecution": [weighted]}
    mine = pod(cpu="0", affinity={"podAntiAffinity": preferred})
    stranger = pod()
    stranger["metadata"]["labels"] = {}
    places = [place("m"), place("n", zone="b"), place("t")]
    snapshot = Snapshot(places, {"m": [mine], "n": [stranger]})
    assert [one.name for one in best(mine, places, snapshot)] == ["n"]


def test_a_spread_that_may_be_broken_is_kept_where_it_can_be() -> None:
    constraint = web(maxSkew=1, whenUnsatisfiable="ScheduleAnyway")
    mine = pod(cpu="0", topologySpreadConstraints=[constraint])
    places = [place("m"), place("n", zone="b"), place("t")]
    assert [one.name for one in best(mine, places, Snapshot(places, {"m": [mine]}))] == ["n"]
