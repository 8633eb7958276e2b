"""Tests which Pods of different controllers count as one workload."""

from typing import Any

import pytest

from hooks.rotation.health.groups import peers_of
from hooks.rotation.model.pods import PodTerm
from hooks.rotation.model.selectors import Selector
from hooks.rotation.state.workloads import workloads_on
from tests.support.rotation.health_objects import pod, reader_of

LABELLED = {"labels": {"noderotation.io/workload": "quorum"}}
APP = {"labels": {"app.kubernetes.io/name": "zookeeper", "app.kubernetes.io/instance": "main"}}
OTHER_INSTANCE = {"labels": APP["labels"] | {"app.kubernetes.io/instance": "test"}}
ROLE = {"labels": {"role": "zk"}}
TERM = PodTerm("kubernetes.io/hostname", Selector((("role", "zk"),)), ("shop",))
REPELLING = {**ROLE, "anti_affinity": (TERM,)}
STATELESS = {"controller_kind": "ReplicaSet"}


@pytest.mark.parametrize(
    ("one", "other", "grouped"),
    [
        pytest.param({}, {}, False, id="nothing in common"),
        pytest.param(LABELLED, {**LABELLED, **STATELESS}, True, id="the workload label"),
        pytest.param(LABELLED, {**LABELLED, "namespace": "bank"}, False, id="another namespace"),
        pytest.param(APP, APP, True, id="StatefulSets of one instance"),
        pytest.param(APP, {**APP, "controller_kind": "Cluster"}, True, id="a custom controller"),
        pytest.param(APP, {**APP, **STATELESS}, False, id="a Deployment of the same instance"),
        pytest.param(APP, OTHER_INSTANCE, False, id="another instance"),
        pytest.param(REPELLING, REPELLING, True, id="mutual anti-affinity"),
        pytest.param(REPELLING, ROLE, False, id="one-sided anti-affinity"),
    ],
)
def test_pods_of_two_controllers_are_peers_and_reserve_each_other(
    one: dict[str, Any], other: dict[str, Any], grouped: bool
) -> None:
    first, second = pod("a-0", "left", **one), pod("b-0", "right", **other)
    reader = reader_of(first, second)
    assert (second in peers_of(reader, first)) is grouped
    assert bool(workloads_on(reader, "left") & workloads_on(reader, "right")) is grouped


def test_a_group_of_a_hundred_pods_is_no_quorum() -> None:
    pods = [pod(f"member{n}-0", labels=LABELLED["labels"]) for n in range(100)]
    assert len(peers_of(reader_of(*pods[:99]), pods[0])) == 99
    assert peers_of(reader_of(*pods), pods[0]) == []
