"""What happens on the way: each fault at its moment, on an object store of its own."""

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

import pytest

from hooks import names
from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.store.kinds import (
    NAMESPACES,
    NODECLAIMS,
    NODEPOOLS,
    NODES,
    PODDISRUPTIONBUDGETS,
    PODS,
    ROTATIONPOLICIES,
)
from noderotation.simulator.cluster.store.store import ObjectStore
from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.faults import MISSING, SILENCE
from noderotation.simulator.demo.scenario import (
    BLOCKADE,
    BLOCKED,
    CLOSED,
    FALTERING,
    HOSTED,
    KEPT,
    LET_GO,
    LOOKED_INTO,
    LOST,
    SUSPECT,
    UNDER_WAY,
    UNGOVERNED,
    Scenario,
)
from noderotation.simulator.verdict.case import CORDON, DO_NOT_DISRUPT, OperatorMark


@dataclass
class Stage:
    """A store with a pool of old nodes, and a list of what is to happen later."""

    clock: VirtualClock = field(default_factory=lambda: VirtualClock(schedule.BEGIN))
    said: list[str] = field(default_factory=list)
    plans: list[tuple[datetime, Callable[[], None]]] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.store = ObjectStore(self.clock.now)
        for namespace in (manifests.NAMESPACE, names.NAMESPACE):
            self.store.create(NAMESPACES, {"metadata": {"name": namespace}})
        self.store.create(NODEPOOLS, manifests.node_pool())
        for workload in manifests.WORKLOADS:
            self.store.create(PODDISRUPTIONBUDGETS, manifests.budget(workload))
        for number in range(1, 10):
            self.machine(f"old-{number}")
        self.clock.advance_to(schedule.INSTALLED)
        self.scenario = Scenario(self.store, self.later, self.said.append)
        self.store.listeners.append(self.scenario.on_event)

    def later(self, moment: datetime, action: Callable[[], None]) -> None:
        self.plans.append((moment, action))

    def run_to(self, moment: datetime) -> None:
        """Let everything happen that is planned until then."""
        while due := [plan for plan in self.plans if plan[0] <= moment]:
            plan = min(due, key=lambda one: one[0])
            self.plans.remove(plan)
            self.clock.advance_to(plan[0])
            plan[1]()
        self.clock.advance_to(moment)

    def machine(self, claim: str) -> None:
        labels = {names.NODEPOOL_LABEL: manifests.POOL}
        node = {"name": f"node-of-{claim}", "labels": labels}
        self.store.create(NODECLAIMS, {"metadata": {"name": claim, "labels": labels}})
        status = {"status": {"nodeName": node["name"]}}
        self.store.modify(NODECLAIMS, "", claim, lambda it: it.update(status), "status")
        self.store.create(NODES, {"metadata": node, "spec": {}})
        ready = {"conditions": [{"type": "Ready", "status": "True"}]}
        name = f"node-of-{claim}"
        self.store.modify(NODES, "", name, lambda it: it.update(status=ready), "status")

    def pod(self, name: str, namespace: str, node: str, labels: dict[str, str]) -> None:
        metadata = {"name": name, "namespace": namespace, "labels": labels}
        container = {"name": "c", "image": "c"}
        spec = {"nodeName": node, "containers": [container], "terminationGracePeriodSeconds": 0}
        self.store.create(PODS, {"metadata": metadata, "spec": spec})

    def annotate(self, kind: Any, name: str, **annotations: str) -> None:
        def change(it: Obj) -> None:
            it["metadata"]["annotations"] = {
                f"noderotation.io/{key.replace('_', '-')}": value
                for key, value in annotations.items()
            }

        self.store.modify(kind, "", name, change)

    def turns(self, count: int) -> str:
        """Let it be the turn of one node after the other; the last one's claim."""
        for number in range(1, count + 1):
            self.annotate(NODEPOOLS, manifests.POOL, active_rotation=f"old-{number}")
        return f"old-{count}"

    def ready(self, node: str) -> str:
        status: str = self.store.get(NODES, "", node)["status"]["conditions"][0]["status"]
        return status


@pytest.fixture
def stage() -> Stage:
    return Stage()


def test_the_first_nodes_kubelet_is_silent_for_a_while(stage: Stage) -> None:
    now = stage.clock.now()
    stage.turns(1)
    assert stage.ready("node-of-old-1") == "True"
    stage.run_to(now)
    assert stage.ready("node-of-old-1") == "Unknown"
    stage.run_to(now + SILENCE)
    assert stage.ready("node-of-old-1") == "True"
    assert stage.said == [
        "Injected fault: The kubelet of node old-1 stops reporting, so the node is NotReady.",
        "Fault ended: Node old-1 is Ready again.",
    ]


def test_a_kubelet_whose_node_is_gone_does_not_come_back(stage: Stage) -> None:
    stage.turns(1)
    stage.run_to(stage.clock.now())
    stage.store.delete(NODES, "", "node-of-old-1")
    stage.run_to(stage.clock.now() + SILENCE)
    assert len(stage.said) == 1


def test_a_placeholder_is_lost_once_between_the_two_writes(stage: Stage) -> None:
    claim = stage.turns(LOST)
    placeholder = f"noderotation-surge-{claim}"
    for _ in range(2):
        stage.pod(placeholder, names.NAMESPACE, "node-of-old-5", {})
        stage.annotate(NODECLAIMS, claim, state="pending")
        assert stage.store.find(PODS, names.NAMESPACE, placeholder) is not None
        stage.annotate(NODECLAIMS, claim, state="draining")
        if stage.store.find(PODS, names.NAMESPACE, placeholder) is not None:
            break
    assert stage.store.find(PODS, names.NAMESPACE, placeholder) is not None
    assert stage.said == [
        f"Injected fault: The placeholder Pod for node {claim} is deleted just before the drain."
    ]


def test_a_placeholder_that_is_not_there_is_not_lost(stage: Stage) -> None:
    stage.annotate(NODECLAIMS, stage.turns(LOST), state="draining")
    assert stage.said == []


def test_the_successors_kubelet_falls_silent_between_the_two_writes(stage: Stage) -> None:
    claim = stage.turns(FALTERING)
    stage.annotate(NODECLAIMS, f"old-{LOST}", state="draining")
    stage.machine("new-1")
    stage.pod(f"noderotation-surge-{claim}", names.NAMESPACE, "node-of-new-1", {})
    stage.annotate(NODECLAIMS, claim, state="draining")
    assert stage.ready("node-of-new-1") == "Unknown"
    stage.run_to(stage.clock.now() + SILENCE)
    assert stage.ready("node-of-new-1") == "True"
    assert stage.said[:1] == [
        "Injected fault: The kubelet of node new-1 stops reporting, so the node is NotReady."
    ]
    stage.annotate(NODECLAIMS, claim, state="pending")
    stage.annotate(NODECLAIMS, claim, state="draining")
    assert stage.ready("node-of-new-1") == "True"


def test_the_successor_is_cordoned_between_the_two_writes_of_another_one(stage: Stage) -> None:
    stage.store.create(ROTATIONPOLICIES, manifests.surge_policy())
    claim = stage.turns(CLOSED)
    stage.machine("new-1")
    node = "node-of-new-1"
    stage.pod(f"noderotation-surge-{claim}", names.NAMESPACE, node, {})
    stage.annotate(NODECLAIMS, claim, state="draining")
    assert stage.store.get(NODES, "", node)["spec"] == {"unschedulable": True}
    stage.run_to(stage.clock.now() + SILENCE)
    assert stage.store.get(NODES, "", node)["spec"] == {}
    assert [one for one in stage.said if "cordon" in one] == [
        (
            "Injected fault: The successor node new-1 is cordoned just before the old node "
            "would be drained."
        ),
        "Fault ended: Node new-1 is no longer cordoned.",
    ]


def test_a_policy_is_missing_for_a_while(stage: Stage) -> None:
    policy = stage.store.create(ROTATIONPOLICIES, manifests.surge_policy())
    stage.turns(UNGOVERNED)
    stage.run_to(stage.clock.now() + UNDER_WAY)
    assert stage.store.all(ROTATIONPOLICIES) == []
    stage.run_to(stage.clock.now() + MISSING)
    (again,) = stage.store.all(ROTATIONPOLICIES)
    assert again["spec"] == policy["spec"]
    assert [one for one in stage.said if "Policy" in one] == [
        "Injected fault: The RotationPolicy nightly is deleted in the middle of a rotation.",
        "Fault ended: The RotationPolicy nightly exists again.",
    ]


def test_a_budget_blocks_one_drain_and_is_then_as_before(stage: Stage) -> None:
    before = stage.store.get(PODDISRUPTIONBUDGETS, manifests.NAMESPACE, "cart")["spec"]
    node = f"node-of-old-{BLOCKED}"
    stage.pod("agent-1", manifests.NAMESPACE, node, {"app": manifests.AGENT})
    stage.pod("cart-1", manifests.NAMESPACE, node, {"app": "cart"})
    stage.turns(BLOCKED)
    stage.run_to(stage.clock.now())
    assert stage.store.get(PODDISRUPTIONBUDGETS, manifests.NAMESPACE, "cart")["spec"] == before
    finalizers = {"finalizers": ["karpenter.sh/termination"]}
    claim = f"old-{BLOCKED}"
    stage.store.modify(NODECLAIMS, "", claim, lambda it: it["metadata"].update(finalizers))
    stage.store.delete(NODECLAIMS, "", claim)
    during = stage.store.get(PODDISRUPTIONBUDGETS, manifests.NAMESPACE, "cart")["spec"]
    assert during == {"selector": before["selector"], "maxUnavailable": 0}
    begun = stage.clock.now()
    stage.run_to(begun + BLOCKADE - timedelta(seconds=1))
    assert stage.store.get(PODDISRUPTIONBUDGETS, manifests.NAMESPACE, "cart")["spec"] == during
    stage.run_to(begun + BLOCKADE)
    assert stage.store.get(PODDISRUPTIONBUDGETS, manifests.NAMESPACE, "cart")["spec"] == before
    assert [one for one in stage.said if "Budget" in one] == [
        (
            "Injected fault: The PodDisruptionBudget of cart now allows no eviction, which "
            "blocks the drain."
        ),
        "Fault ended: The PodDisruptionBudget of cart allows evictions again.",
    ]


def test_operators_mark_a_node_and_let_it_go_later(stage: Stage) -> None:
    stage.scenario.begin()
    stage.run_to(LOOKED_INTO)
    node = f"node-of-old-{SUSPECT}"
    revision = stage.store.revision
    found = stage.store.get(NODES, "", node)
    assert found["spec"] == {"unschedulable": True}
    assert found["metadata"]["annotations"] == {names.DO_NOT_DISRUPT: "true"}
    stage.run_to(LET_GO)
    found = stage.store.get(NODES, "", node)
    assert found["spec"] == {"unschedulable": True}
    assert found["metadata"].get("annotations", {}) == {}
    assert stage.scenario.marks[:2] == [
        OperatorMark(node, CORDON, revision - 1),
        OperatorMark(node, DO_NOT_DISRUPT, revision, until=stage.store.revision),
    ]
    assert stage.said == [
        (
            f"An administrator cordons node old-{SUSPECT} and annotates it with do-not-disrupt. "
            "noderotation must skip this node."
        ),
        (
            f"The administrator removes do-not-disrupt from node old-{SUSPECT}, "
            "so noderotation may rotate the node."
        ),
    ]


def test_operators_protect_a_new_node_for_good(stage: Stage) -> None:
    stage.scenario.begin()
    stage.turns(5)
    stage.run_to(LOOKED_INTO)
    stage.machine("new-1")
    stage.run_to(KEPT)
    mark = stage.scenario.marks[-1]
    assert (mark.node, mark.what, mark.until) == ("node-of-new-1", DO_NOT_DISRUPT, None)
    assert stage.said[-1] == "An administrator annotates the new node new-1 with do-not-disrupt."


def test_a_node_that_is_gone_cannot_be_let_go(stage: Stage) -> None:
    stage.scenario.begin()
    stage.run_to(LOOKED_INTO)
    stage.store.delete(NODES, "", f"node-of-old-{SUSPECT}")
    with pytest.raises(ApiError):
        stage.store.get(NODES, "", f"node-of-old-{SUSPECT}")
    said = len(stage.said)
    stage.run_to(LET_GO)
    assert stage.said[said:] == ["The node that the administrator protected no longer exists."]


def test_an_operator_protects_the_host_before_the_software_marks_it(stage: Stage) -> None:
    stage.turns(HOSTED)
    stage.machine("new-1")
    stage.machine("new-2")
    stage.run_to(stage.clock.now())
    (mark,) = stage.scenario.marks
    assert mark == OperatorMark("node-of-new-1", DO_NOT_DISRUPT, stage.store.revision)
    found = stage.store.get(NODES, "", mark.node)["metadata"]["annotations"]
    assert found == {names.DO_NOT_DISRUPT: "true"}
    assert stage.said[-1] == (
        "An administrator annotates the successor node with do-not-disrupt. noderotation "
        "must not remove that annotation."
    )
    drained = {"conditions": [{"type": "Drained", "status": "True"}]}
    for _ in range(2):
        claim = f"old-{HOSTED}"
        stage.store.modify(NODECLAIMS, "", claim, lambda it: it["status"].update(drained), "status")
        stage.annotate(NODECLAIMS, claim, state="draining")
    stage.run_to(stage.clock.now())
    assert (
        stage.said[-1]
        == "An administrator cordons the new node new-1. noderotation must not uncordon it."
    )
    assert stage.scenario.marks.pop().what == CORDON
    assert stage.store.get(NODES, "", mark.node)["spec"] == {"unschedulable": True}
    stage.scenario.begin()
    stage.run_to(LET_GO)
    assert (stage.scenario.marks[0].until, stage.scenario.marks[2].node) == (
        None,
        f"node-of-old-{SUSPECT}",
    )
