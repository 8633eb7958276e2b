"""A bad node may go first in the queue, but its rotation needs a window and a cooldown like any other."""

import pytest

from noderotation.simulator.cluster.controllers.kubelets import (
    OOM_AFTER,
    READY_AFTER,
    REJECTED_IMAGES,
)
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.order import cooldown_kept, earliest_first
from noderotation.simulator.verdict.repairs import fails_because_of
from noderotation.simulator.verdict.windows import inside_the_windows
from noderotation.simulator.verdict.workloads import one_rotation_per_workload
from tests.support.simulator.verdict import histories
from tests.support.simulator.verdict.histories import GOOD, POOL, HistoryBuilder, Step, history_of
from tests.support.simulator.verdict.safety_histories import Story
from tests.support.simulator.verdict.sequences import cools_for, next_one, older, waits

OWNED: Object = {"ownerReferences": [{"kind": "ReplicaSet", "name": "web", "uid": "web"}]}


def bad(history: HistoryBuilder) -> None:
    history.put("Node", "new", metadata={"annotations": {READY_AFTER: "never"}})


def drifted(history: HistoryBuilder) -> None:
    history.put("NodeClaim", "new", status={"nodeName": "new"} | histories.condition("Drifted"))


def pod_fails(history: HistoryBuilder) -> None:
    history.put("Pod", "web", metadata=OWNED, spec={"nodeName": "new"}, status={"phase": "Running"})


def window_closes(history: HistoryBuilder) -> None:
    spec = history.objects["RotationPolicy", "weekend"]["spec"]
    window = spec["maintenanceWindows"][0] | {"days": ["Wed"]}
    # Otherwise its drift alone would let the node go first.
    changes = {"maintenanceWindows": [window], "rotateDrifted": False}
    history.put("RotationPolicy", "weekend", spec=spec | changes)


@pytest.mark.parametrize("missing", [None, bad, drifted, pod_fails])
def test_only_a_bad_drifted_node_on_which_a_pod_has_failed_goes_first(missing: Step | None) -> None:
    facts = (step for step in (pod_fails, bad, drifted) if step is not missing)
    obstacles = (older, cools_for("1h"), window_closes, waits)
    case = Case(history_of(*GOOD, *obstacles, *facts, next_one), POOL)
    found = [len(check(case)) for check in (inside_the_windows, cooldown_kept, earliest_first)]
    assert found == [1, 1, 0 if missing is None else 1]


@pytest.mark.parametrize(
    ("fault", "status", "fails"),
    [
        ({READY_AFTER: "never"}, {"phase": "Pending"}, False),
        ({READY_AFTER: "20s"}, {"phase": "Running"}, False),
        ({OOM_AFTER: "8m"}, {"phase": "Running"}, False),
        (
            {OOM_AFTER: "8m"},
            {"containerStatuses": [{"state": {"waiting": {"reason": "CrashLoopBackOff"}}}]},
            True,
        ),
        ({REJECTED_IMAGES: "other,web"}, {"phase": "Pending"}, True),
        ({REJECTED_IMAGES: "other"}, {"phase": "Running"}, False),
    ],
)
def test_a_pod_must_show_the_symptom_of_its_nodes_fault(
    fault: Object, status: Object, *, fails: bool
) -> None:
    pod = {"metadata": OWNED, "spec": {"containers": [{"image": "web"}]}, "status": status}
    assert fails_because_of({"metadata": {"annotations": fault}}, pod) is fails


def test_not_even_pods_that_a_bad_image_has_killed_may_be_drained_from_two_nodes_at_once() -> None:
    story = Story()
    story.scale("web", 2)
    for name in ("a", "b"):
        story.node(name)
        story.pod(f"web-{name}", name, ready=False)
        status = story.objects["Pod", f"web-{name}"]["status"] | {"phase": "Running"}
        story.put("Pod", f"web-{name}", status=status)
        story.put("Node", name, metadata={"annotations": {READY_AFTER: "never"}})
        story.put("NodeClaim", name, status={"nodeName": name} | histories.condition("Drifted"))
    for name in ("a", "b"):
        story.annotate("NodeClaim", name, state="draining")
        story.leave("NodeClaim", name)
    assert len(one_rotation_per_workload(story.case())) == 1
