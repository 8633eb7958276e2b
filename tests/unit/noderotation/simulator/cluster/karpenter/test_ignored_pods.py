"""Karpenter ignores some Pending Pods. It must not ignore the Pods that noderotation ships."""

from datetime import timedelta
from typing import Any

import pytest

from noderotation.simulator.cluster.karpenter.names import POOL
from noderotation.simulator.cluster.scheduling.nodeaffinity import matches_node, preferred_terms
from tests.support.repository.manifest_files import EVICTION, HOOKS, metacontroller_affinity, pod
from tests.support.simulator.cluster.karpenter.cluster import Cluster, within

UNMANAGED = {"key": POOL, "operator": "DoesNotExist"}


def preferring(*terms: tuple[int, dict[str, Any]]) -> dict[str, Any]:
    preferred = [
        {"weight": weight, "preference": {"matchExpressions": [rule]}} for weight, rule in terms
    ]
    return {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preferred}}


def gets_a_node(**spec: object) -> bool:
    cluster = Cluster()
    cluster.add_pool()
    cluster.add_pod("pending", cpu="100m", **spec)
    cluster.run(timedelta(minutes=2))
    return cluster.is_calm(1)


def test_only_the_heaviest_preference_makes_karpenter_ignore_a_pod() -> None:
    other = within("kubernetes.io/arch", "amd64")
    assert not gets_a_node(affinity=preferring((1, UNMANAGED)))
    assert not gets_a_node(affinity=preferring((1, other), (2, UNMANAGED)))
    assert gets_a_node(affinity=preferring((1, UNMANAGED), (2, other)))


def test_a_pod_that_prefers_another_nodepool_than_it_requires_is_ignored() -> None:
    selector = {POOL: "api"}
    assert gets_a_node(nodeSelector=selector, affinity=preferring((1, within(POOL, "api"))))
    assert not gets_a_node(nodeSelector=selector, affinity=preferring((1, within(POOL, "batch"))))


@pytest.mark.parametrize("server", [HOOKS, EVICTION])
def test_the_servers_get_a_node(server: str) -> None:
    assert gets_a_node(affinity=pod(server)["affinity"])


def test_the_metacontroller_of_the_chart_gets_a_node() -> None:
    assert gets_a_node(affinity=metacontroller_affinity())


def test_the_metacontroller_of_the_chart_scores_only_on_nodes_without_a_nodepool() -> None:
    terms = preferred_terms({"spec": {"affinity": metacontroller_affinity()}})

    def score(labels: dict[str, str]) -> int:
        return sum(weight for weight, term in terms if matches_node([term], labels, "node"))

    linux = {"kubernetes.io/os": "linux"}
    assert score(linux) > 0
    assert score(linux | {POOL: "api"}) == 0
