"""What the verdict says of several rotations at once, of recreated and of drifted nodes."""

import pytest

from noderotation.simulator.demo.progress import Progress
from noderotation.simulator.verdict.case import Case, Check
from noderotation.simulator.verdict.lifecycle import (
    marks_go_with_the_anchor,
    nothing_left,
    one_at_a_time,
    one_new_node_each,
    successor_first,
)
from noderotation.simulator.verdict.order import cooldown_kept, earliest_first
from noderotation.simulator.verdict.queries import (
    ANCHOR,
    CLOSED,
    DO_NOT_DISRUPT,
    DO_NOT_DISRUPT_OWNED,
    FOR_DRIFT,
    MODE,
    POOL_LABEL,
    REPAIR,
    lane_key,
)
from noderotation.simulator.verdict.rotations import most_at_once, rotations
from noderotation.simulator.verdict.windows import inside_the_windows
from noderotation.simulator.verdict.workloads import one_rotation_per_workload, replacement_first
from tests.support.simulator.verdict.breaches import long_gone_night, older_one
from tests.support.simulator.verdict.histories import (
    BEGIN,
    POOL,
    HistoryBuilder,
    beginning,
    condition,
    machine,
)
from tests.support.simulator.verdict.safety_histories import Story


class Lanes(HistoryBuilder):
    """A pool with the nodes a, b and c under a policy for two lanes."""

    def __init__(self, **spec: object) -> None:
        super().__init__()
        for name in "abc":
            machine(self, name)
        beginning(self)
        usual = self.objects["RotationPolicy", "weekend"]["spec"]
        surge = {"surge": usual["surge"] | {"parallelism": 2}}
        self.put("RotationPolicy", "weekend", spec=usual | surge | spec)

    def lane(self, lane: int, value: str | None, key: str = ANCHOR) -> None:
        before = self.objects["NodePool", POOL]["metadata"].get("annotations", {})
        after = {k: v for k, v in (before | {lane_key(lane, key): value}).items() if v}
        self.put("NodePool", POOL, metadata={"annotations": after})

    def pod(self, node: str, owner: str, app: str = "") -> None:
        kind, name = owner.split()
        metadata = {
            "namespace": "default",
            "labels": {"app": app, "pod-template-hash": name.partition("-")[2]},
            "ownerReferences": [{"kind": kind, "name": name, "controller": True}],
        }
        status = {"phase": "Running" if node else "Pending"}
        self.put("Pod", name + node, metadata=metadata, spec={"nodeName": node}, status=status)

    def drain(self, lane: int, claim: str) -> None:
        self.lane(lane, claim)
        self.annotate("NodeClaim", claim, state="draining")
        self.leave("NodeClaim", claim)

    def end(self, lane: int, claim: str) -> None:
        self.gone("NodeClaim", claim)
        self.lane(lane, None)

    def said(self, check: Check) -> list[str]:
        return check(Case(self.changes, POOL))


@pytest.mark.parametrize(
    ("one", "other", "app", "shared"),
    [
        ("ReplicaSet web-1", "ReplicaSet web-2", "", ["Deployment default/web"]),
        ("StatefulSet db", "StatefulSet db", "", ["StatefulSet default/db"]),
        ("StatefulSet db", "ReplicaSet web-1", "work", ["budget default/alpha"]),
        ("ReplicaSet api-1", "ReplicaSet web-1", "", []),
        ("DaemonSet agent", "DaemonSet agent", "", []),
    ],
)
def test_two_drains_share_no_workload(one: str, other: str, app: str, shared: list[str]) -> None:
    pool = Lanes()
    pool.pod("a", one, app)
    pool.pod("b", other, app)
    pool.drain(1, "a")
    pool.drain(2, "b")
    assert pool.said(one_at_a_time) == []
    assert pool.said(one_rotation_per_workload) == [
        f"b and a both evicted Pods of {name} at once" for name in shared
    ]


def test_a_drain_of_another_pool_counts() -> None:
    pool = Lanes()
    pool.put("NodeClaim", "a", metadata={"labels": {"karpenter.sh/nodepool": "beta"}})
    for lane, node in enumerate("ab", 1):
        pool.pod(node, "Job x")
        pool.drain(lane, node)
    assert pool.said(one_rotation_per_workload) == [
        "b and a both evicted Pods of Job default/x at once"
    ]


def test_a_cooldown_is_for_its_lane_and_its_workloads() -> None:
    pool = Lanes()
    for lane, node in enumerate("ab", 1):
        pool.pod(node, "Job x")
        pool.drain(lane, node)
        pool.end(lane, node)
    assert pool.said(one_rotation_per_workload) == [
        "b and a both evicted Pods of Job default/x within 0 s"
    ]
    assert pool.said(cooldown_kept) == []
    pool.lane(1, "c")
    assert pool.said(cooldown_kept) == [
        "the rotation of c began 1 s after the rotation of a ended, instead of waiting 0:01:00"
    ]


@pytest.mark.parametrize(
    ("strategy", "claims"), [("Surge", "abc"), ("Surge", "aa"), ("Recreate", "ab")]
)
def test_one_lane_too_many(strategy: str, claims: str) -> None:
    pool = Lanes(strategy=strategy)
    for lane, claim in enumerate(claims, 1):
        pool.lane(lane, claim)
    assert pool.said(one_at_a_time) == [
        f"{', '.join(claims)} are recorded as being rotated at the same time"
    ]
    assert most_at_once(rotations(pool.changes, POOL)) == len(claims)


def test_each_lane_answers_for_its_marks_and_one_new_node() -> None:
    pool = Lanes()
    for lane, claim in enumerate("ab", 1):
        pool.lane(lane, claim)
        pool.lane(lane, "draining", f"{ANCHOR}-state")
        pool.annotate("Node", claim, surge_for=claim)
    for name in "xy":
        machine(pool, name)
    assert pool.said(one_new_node_each) == []
    machine(pool, "z")
    assert pool.said(one_new_node_each) == ["the rotation of a, b created too many nodes: x, y, z"]
    pool.lane(2, None)
    assert pool.said(marks_go_with_the_anchor) == [
        "after b: lane-2.noderotation.io/active-rotation-state on NodePool alpha",
        "after b: noderotation.io/surge-for on Node b",
    ]


def test_the_window_holds_for_every_lane() -> None:
    pool = Lanes()
    long_gone_night(pool)
    pool.lane(2, "b")
    assert len(pool.said(inside_the_windows)) == 1


@pytest.mark.parametrize(("strategy", "wanted"), [("Recreate", True), ("Surge", False)])
def test_only_the_policy_lets_a_node_go_without_a_successor(strategy: str, *, wanted: bool) -> None:
    pool = Lanes(strategy=strategy)
    pool.lane(1, "recreate", MODE)
    pool.drain(1, "a")
    assert (pool.said(successor_first) == []) is wanted


def test_the_next_is_recreated_when_the_last_ones_pods_run() -> None:
    pool = Lanes(strategy="Recreate")
    pool.pod("a", "Job moved")
    pool.lane(1, "recreate", MODE)
    pool.drain(1, "a")
    pool.pod("", "Job moved")
    pool.pod("", "Job other")
    pool.end(1, "a")
    pool.drain(1, "b")
    assert pool.said(replacement_first) == ["b was deleted although Pod moved was not running yet"]


@pytest.mark.parametrize(("replicas", "breaches"), [(1, 0), (2, 1)])
def test_the_extra_pod_of_a_rollout_need_not_run(replicas: int, breaches: int) -> None:
    pool = Lanes(strategy="Recreate")
    pool.put("Deployment", "web", metadata={"namespace": "default"}, spec={"replicas": replicas})
    pool.pod("a", "ReplicaSet web-1")
    pool.lane(1, "recreate", MODE)
    pool.drain(1, "a")
    pool.pod("c", "ReplicaSet web-1")
    pool.put("Pod", "web-1c", status={"conditions": [{"type": "Ready", "status": "True"}]})
    pool.pod("", "ReplicaSet web-2")
    pool.end(1, "a")
    pool.drain(1, "b")
    assert len(pool.said(replacement_first)) == breaches


@pytest.mark.parametrize(("owner", "breaches"), [("Job x", 0), ("Job y", 1)])
def test_who_waits_for_a_workload_may_be_overtaken(owner: str, breaches: int) -> None:
    pool = Lanes()
    pool.pod("a", "Job x")
    pool.pod("older", owner)
    pool.lane(1, "a")
    older_one(pool)
    pool.lane(2, "b")
    assert len(pool.said(earliest_first)) == breaches


@pytest.mark.parametrize("wanted", [True, False])
def test_a_drifted_node_may_go_before_an_older_one(*, wanted: bool) -> None:
    pool = Lanes(rotateDrifted=wanted)
    older_one(pool)
    pool.put("NodeClaim", "a", status=condition("Drifted"))
    pool.lane(1, "a")
    assert (pool.said(earliest_first) == []) is wanted


@pytest.mark.parametrize(
    ("lanes", "for_drift", "breaches"), [(2, "a", 0), (2, None, 1), (1, "a", 1)]
)
def test_only_parallel_rotations_for_drift_have_no_fixed_order(
    lanes: int, for_drift: str | None, breaches: int
) -> None:
    pool = Lanes(rotateDrifted=True, surge={"parallelism": lanes})
    older_one(pool)
    for name in ("a", "older"):
        pool.put("NodeClaim", name, status=condition("Drifted") | {"nodeName": name})
    pool.lane(1, for_drift, FOR_DRIFT)
    pool.lane(1, "a")
    assert len(pool.said(earliest_first)) == breaches


def test_the_record_of_a_repair_lets_no_good_node_go_before_an_older_one() -> None:
    pool = Lanes()
    older_one(pool)
    pool.lane(1, '{"claims":["a"]}', REPAIR)
    pool.lane(1, "a")
    assert len(pool.said(earliest_first)) == 1


@pytest.mark.parametrize("enabled", [True, False])
def test_a_node_that_waits_for_a_job_may_be_overtaken(*, enabled: bool) -> None:
    pool = Lanes(jobs={"enabled": enabled})
    older_one(pool)
    pool.put("Pod", "job", spec={"nodeName": "older", "restartPolicy": "Never"})
    pool.lane(1, "a")
    assert (pool.said(earliest_first) == []) is enabled


def test_a_closed_node_may_outlast_another_rotation_but_not_the_last_one() -> None:
    pool = Lanes()
    protection = dict.fromkeys((DO_NOT_DISRUPT, DO_NOT_DISRUPT_OWNED), "true")
    labels = {POOL_LABEL: POOL, CLOSED: "true"}
    pool.put("Node", "b", metadata={"labels": labels, "annotations": protection})
    pool.drain(1, "a")
    pool.end(1, "a")
    assert pool.said(marks_go_with_the_anchor) == []
    assert pool.said(nothing_left) == [f"at the end: {CLOSED} on Node b"]


@pytest.mark.parametrize(
    ("seconds", "app", "recovered", "breaches"),
    [
        (120, "web", True, (0, 0)),
        (60, "web", True, (1, 0)),
        (120, "db", True, (0, 1)),
        (120, "web", False, (0, 1)),
    ],
)
def test_a_waiting_drain_gives_up_its_lane_and_its_recovered_workloads(
    seconds: int, app: str, breaches: tuple[int, int], *, recovered: bool
) -> None:
    story = Story()
    story.single("db", "a")
    story.scale("web", 2)
    story.pod("web-1", "a")
    story.node("b")
    story.pod(f"{app}-3", "b")
    story.node("new")
    story.begin_drain("a", "new")
    story.gone("Pod", "web-1")
    story.pod("web-2", "new", ready=recovered)
    story.wait(seconds)
    story.annotate("NodePool", POOL, waiting="hash")
    recorded = story.objects["NodePool", POOL]["metadata"]["annotations"]
    story.put("NodePool", POOL, metadata={"annotations": recorded | {lane_key(2, ANCHOR): "b"}})
    story.annotate("NodeClaim", "b", state="draining")
    story.leave("NodeClaim", "b")
    case = story.case()
    assert (len(one_at_a_time(case)), len(one_rotation_per_workload(case))) == breaches


def test_the_demo_shows_and_tells_each_lane() -> None:
    pool = Lanes(strategy="Recreate")
    pool.put("NodeClaim", "b", status=condition("Drifted"))
    pool.lane(1, "a")
    pool.lane(3, "c")
    pool.lane(2, "recreate", MODE)
    pool.drain(2, "b")
    pool.lane(3, None)
    shown = Progress(POOL, (), BEGIN)
    for change in pool.changes:
        shown.see(change)
    assert {row.claim: row.state for row in shown.under_way} == {
        "a": "rotation started",
        "b": "draining",
    }
    assert [message.text for message in shown.messages[-3:]] == [
        "noderotation starts to rotate node b, which has drifted.",
        "Karpenter drains node b. The policy specifies that the replacement is launched afterwards.",
        "The rotation of node c ended without replacing the node.",
    ]
