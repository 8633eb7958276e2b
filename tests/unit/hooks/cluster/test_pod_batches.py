"""One list serves several workloads, and gives each the Pods that its own list would have."""

import pytest

from hooks import names
from hooks.cluster.errors import Unavailable
from hooks.cluster.lists import SharedLists
from hooks.cluster.pod_batches import list_pods_together
from hooks.cluster.reader import ApiReader
from hooks.rotation.model.records import Workload
from hooks.rotation.model.selectors import Selector
from tests.support.api.live import DEPLOYMENT, POD, Live


class Cluster:
    def __init__(self) -> None:
        self.live = Live({})
        self.shared = SharedLists()
        self.reader = ApiReader(self.live.api, names.NAMESPACE, shared=self.shared)
        self.selectors: dict[Workload, Selector] = {}

    def deploy(self, name: str, replicas: int, namespace: str = "default", **labels: str) -> None:
        self.live.objects[DEPLOYMENT][f"{namespace}/{name}"] = {
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"replicas": replicas, "selector": {"matchLabels": labels}},
        }
        selector = Selector(tuple(sorted(labels.items())))
        self.selectors[Workload(namespace, "Deployment", name)] = selector
        self.add_pods(name, replicas, namespace, **labels)

    def add_pods(self, name: str, count: int, namespace: str = "default", **labels: str) -> None:
        for pod in (f"{name}-{number}" for number in range(count)):
            self.live.objects[POD][f"{namespace}/{pod}"] = {
                "metadata": {"name": pod, "namespace": namespace, "uid": pod, "labels": labels},
                "spec": {"containers": []},
                "status": {"phase": "Running"},
            }

    def count_lists(self) -> int:
        """Return how many lists all workloads take, and verify the Pods that each of them gets."""
        list_pods_together(self.reader, self.shared, self.selectors)
        asked = [(each.namespace, selector) for each, selector in self.selectors.items()]
        found = [self.reader.active_pods(*each) for each in asked]
        count = self.live.reads.count("list pods")
        alone = ApiReader(self.live.api, names.NAMESPACE)
        assert all(found)
        assert found == [alone.active_pods(*each) for each in asked]
        return count


@pytest.fixture
def cluster() -> Cluster:
    cluster = Cluster()
    cluster.deploy("web", 3, app="web", tier="front")
    cluster.deploy("api", 2, app="api", tier="back")
    return cluster


def test_small_workloads_with_the_same_label_keys_share_a_list(cluster: Cluster) -> None:
    cluster.add_pods("other", 1, app="web", tier="back")
    assert cluster.count_lists() == 1


def test_another_namespace_other_keys_and_a_large_workload_get_their_own(cluster: Cluster) -> None:
    cluster.deploy("web", 1, "staging", app="web", tier="front")
    cluster.deploy("cron", 1, name_of_app="cron")
    cluster.deploy("worker", 11, app="worker", tier="back")
    assert cluster.count_lists() == 4


def test_a_list_that_matches_many_other_pods_is_not_used(cluster: Cluster) -> None:
    cluster.add_pods("other", 100, app="web", tier="back")
    assert cluster.count_lists() == 3


def test_a_failed_list_is_not_taken_for_an_empty_one(cluster: Cluster) -> None:
    def fail(verb: str, _name: str) -> None:
        if verb == "list pods":
            raise Unavailable("the connection was lost")

    cluster.live.fault = fail
    with pytest.raises(Unavailable):
        cluster.count_lists()
