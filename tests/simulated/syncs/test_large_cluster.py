"""The lanes of a sync share their lists, and a list that reaches its limit has a safe outcome."""

import copy
import json
from collections.abc import Callable
from dataclasses import replace
from datetime import datetime
from typing import Any, override

import pytest
from structlog.testing import capture_logs

from hooks import names
from hooks.cluster import reader
from hooks.cluster.errors import ClusterError, OutOfTime, Refused
from hooks.cluster.lists import SharedLists
from hooks.cluster.reader import ApiReader
from hooks.cluster.verbs import ApiClient
from hooks.protocol.core import parse_pod_leniently
from hooks.rotation.health.controllers import workload_of
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.holds import RunQueries
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.selectors import Selector
from hooks.rotation.state.workloads import workloads_of
from hooks.sync import deciding, nodepool
from noderotation.simulator.cluster.controller import Pace
from tests.support.api.live import BUDGET, POD, Json, Live
from tests.support.hook_calls.calls import Watched, live_of, settings_from
from tests.support.hook_calls.fixtures import NODEPOOL, load
from tests.support.scenarios.apps import budget_over
from tests.support.scenarios.hard_pools import Pools


class Case:
    """One fixture's sync, on an API server that the test may change first."""

    def __init__(self, name: str) -> None:
        self.fixture = load(NODEPOOL, name)
        self.live = live_of(self.fixture)
        pods = self.live.objects[POD].values()
        self.pod = next(
            pod
            for pod in pods
            if pod["spec"].get("nodeName") == "node-old"
            and [owner["kind"] for owner in pod["metadata"].get("ownerReferences", ())]
            == ["ReplicaSet"]
        )
        self.pod["metadata"].setdefault("labels", {})["app"] = "web"
        self.namespace: str = self.pod["metadata"]["namespace"]
        self.shared = SharedLists()

    def sync(self, before: Callable[[], object] = lambda: None) -> Decision:
        """Run the sync. ``before`` stands for an earlier lane, and can use ``self.shared``."""
        case = self

        class Hook(Watched):
            @override
            def decide_and_apply(
                self,
                obs: Observation,
                api: ApiClient,
                request_id: str,
                shared: SharedLists,
                run_queries: RunQueries,
            ) -> Decision:
                case.shared = shared
                before()
                return super().decide_and_apply(obs, api, request_id, shared, run_queries)

        now = datetime.fromisoformat(self.fixture.now)
        hook = Hook(settings_from(self.fixture.settings), self.live.within, lambda: now)
        hook(self.fixture.body, deadline=0.0)
        return hook.decided[0]

    def read_budgets(self) -> list[str]:
        lane = ApiReader(self.live.api, names.NAMESPACE, shared=self.shared)
        return [budget.name for budget in lane.budgets(self.namespace)]

    def forbid_evictions(self) -> None:
        self.live.objects[BUDGET][f"{self.namespace}/strict"] = {
            "metadata": {"name": "strict", "namespace": self.namespace},
            "spec": {"maxUnavailable": 0, "selector": {}},
        }

    def enqueue(self, count: int, **metadata: object) -> None:
        """Add unscheduled copies of the old node's Pod, after those that are there."""
        pods = self.live.objects[POD]
        for name in (f"queued-{n}" for n in range(len(pods), len(pods) + count)):
            pod: Json = copy.deepcopy(self.pod) | {"status": {"phase": "Pending"}}
            pod["metadata"] |= {"name": name, **metadata}
            del pod["spec"]["nodeName"]
            pods[f"{self.namespace}/{name}"] = pod

    @property
    def deleted(self) -> bool:
        return any("delete" in write for write in self.live.writes)


BATCH = [{"apiVersion": "batch/v1", "kind": "Job", "name": "batch", "uid": "1", "controller": True}]


def test_the_lanes_of_a_sync_list_the_daemon_sets_and_the_pdbs_once() -> None:
    lists: list[list[str]] = []
    placeholders: list[int] = []

    class Counting(Pools):
        @override
        def call_hook(self, path: str, body: bytes) -> Any:
            lists.append([])
            reply = super().call_hook(path, body)
            placeholders.append(len(json.loads(reply.body).get("attachments", ())))
            return reply

        @override
        def call_api(self, request: Any) -> Any:
            if lists:
                lists[-1].append(request.url.partition("?")[0].rpartition("/")[2])
                lists[-1] += [request.method] * (request.method == "DELETE")
            return super().call_api(request)

    with Counting("p") as stage:
        stage.pool()
        for name in "abc":
            stage.app(name, "3")
            stage.api.apply_objects(budget_over(f"pa-{name}"))
        stage.renew(surge={"parallelism": 3})
        stage.pause(120)
        assert len(stage.told("RotationCompleted")) == max(placeholders) == 3
    for resource in ("daemonsets", BUDGET):
        assert max(calls.count(resource) for calls in lists if "DELETE" not in calls) == 1


@pytest.mark.parametrize("name", ["recreate-deletes", "delete-ends-the-pass"])
@pytest.mark.parametrize("moment", ["after an earlier lane's read", "after the decision"])
def test_the_delete_guard_sees_a_pdb_that_no_shared_list_has(name: str, moment: str) -> None:
    undisturbed, case = Case(name), Case(name)
    undisturbed.sync()
    assert undisturbed.deleted

    def earlier_lane() -> None:
        case.read_budgets()
        if moment == "after an earlier lane's read":
            case.forbid_evictions()

    case.live.fault = lambda verb, _: case.forbid_evictions() if "patch" in verb else None
    case.sync(earlier_lane)
    assert not case.deleted


@pytest.mark.parametrize(
    ("name", "deletes"), [("recreate-deletes", True), ("recreate-starts", False)]
)
def test_a_later_lane_reads_again_only_after_a_delete(name: str, deletes: bool) -> None:
    case = Case(name)
    case.sync(case.read_budgets)
    case.forbid_evictions()
    assert (case.deleted, "strict" in case.read_budgets()) == (deletes, deletes)


def test_a_later_lane_sees_the_nodes_that_an_earlier_lane_has_patched() -> None:
    live = Live({"nodes": {"a": {"metadata": {"name": "a"}, "spec": {}}}})
    lane = ApiReader(live.api, names.NAMESPACE, shared=SharedLists())
    assert not lane.some_nodes(Selector(), 5)[0].unschedulable
    live.api.patch_node("a", [{"op": "add", "path": "/spec/unschedulable", "value": True}])
    assert lane.some_nodes(Selector(), 5)[0].unschedulable


def test_a_batch_queue_does_not_block_recreate_and_is_logged() -> None:
    case = Case("recreate-starts")
    case.enqueue(600, labels={"app": "batch"}, ownerReferences=BATCH)
    with capture_logs() as lines:
        assert case.sync().step is Step.START
    (line,) = (line for line in lines if line["event"] == "list limit reached")
    assert (line["resource"], line["limit"]) == ("pods", 20)


@pytest.mark.parametrize("labels", ["other labels", "the same labels"])
def test_recreate_finds_the_unscheduled_pod_of_a_workload_behind_a_queue(labels: str) -> None:
    case = Case("recreate-starts")
    other = {"labels": {"app": "batch"}} if labels == "other labels" else {}
    case.enqueue(100, ownerReferences=BATCH, **other)
    case.enqueue(1)
    assert case.sync().reason is Reason.AWAITING_REPLACEMENT


def test_recreate_finds_an_unscheduled_pod_of_the_previous_rotation_behind_a_queue() -> None:
    case = Case("recreate-starts")
    case.enqueue(100, labels={"app": "batch"}, ownerReferences=BATCH)
    case.enqueue(1, labels={"app": "evicted"}, ownerReferences=[BATCH[0] | {"name": "evicted"}])
    *_, evicted = case.live.objects[POD].values()
    (workload,) = workloads_of([parse_pod_leniently(evicted)], ())
    request = copy.deepcopy(case.fixture.request)
    request["object"]["metadata"]["annotations"][names.LAST_WORKLOADS] = workload
    case.fixture = replace(case.fixture, request=request)
    assert case.sync().reason is Reason.AWAITING_REPLACEMENT


def test_recreate_skips_a_node_whose_unscheduled_pods_cannot_be_told_from_a_queue() -> None:
    case = Case("recreate-starts")
    case.enqueue(500, ownerReferences=BATCH)
    decision = case.sync()
    assert decision.reason is Reason.HEALTH_UNKNOWN
    assert "500 or more unscheduled Pods" in decision.events[0].note


@pytest.mark.parametrize("error", [OutOfTime("late"), Refused(403, "forbidden", ())])
def test_recreate_starts_nothing_if_a_workload_behind_a_queue_cannot_be_read(
    error: ClusterError,
) -> None:
    case = Case("recreate-starts")
    case.enqueue(20, labels={"app": "batch"}, ownerReferences=BATCH)

    def fail(verb: str, _name: str) -> None:
        if verb in {"get deployments", "get replicasets"}:
            raise error

    case.live.fault = fail
    if isinstance(error, OutOfTime):
        with pytest.raises(OutOfTime):
            case.sync()
    else:
        assert case.sync().reason is Reason.HEALTH_UNKNOWN


def test_recreate_starts_nothing_if_time_runs_out_in_the_search_behind_a_queue(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    case = Case("recreate-starts")
    case.enqueue(20, labels={"app": "batch"}, ownerReferences=BATCH)
    read = ApiReader.unscheduled_pods

    def late(reader: ApiReader, namespace: str | None, selector: Selector, most: int) -> object:
        if namespace is not None:
            raise OutOfTime(namespace)
        return read(reader, namespace, selector, most)

    monkeypatch.setattr(ApiReader, "unscheduled_pods", late)
    with pytest.raises(OutOfTime):
        case.sync()


def test_recreate_finds_an_unscheduled_pod_by_the_selector_of_its_controller() -> None:
    case = Case("recreate-starts")
    workload = workload_of(parse_pod_leniently(case.pod))
    assert workload is not None
    case.live.objects[f"{workload.kind.lower()}s"][f"{case.namespace}/{workload.name}"] = {
        "metadata": {"name": workload.name, "namespace": case.namespace},
        "spec": {"selector": {"matchLabels": {"tier": "gold"}}},
    }
    case.enqueue(20, labels={"app": "batch"}, ownerReferences=BATCH)
    case.enqueue(1, labels=case.pod["metadata"]["labels"] | {"app": "other", "tier": "gold"})
    assert case.sync().reason is Reason.AWAITING_REPLACEMENT


def test_too_many_pdbs_fail_the_sync_and_delete_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reader, "WHOLE_LIST_LIMIT", 2)
    case = Case("recreate-deletes")
    for name in "ab":
        pdb = {"metadata": {"name": name, "namespace": case.namespace}}
        case.live.objects[BUDGET][f"{case.namespace}/{name}"] = pdb
    with pytest.raises(ClusterError, match=f"too many {BUDGET} .* in namespace {case.namespace}"):
        case.sync()
    assert not case.deleted


def test_lanes_beyond_the_limit_of_delete_decisions_finish_in_later_syncs(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(deciding, "MAX_DELETE_DECISIONS", 2)
    decided: list[int] = []
    render = nodepool.render

    def counting(*decisions: Decision) -> bytes:
        decided.append(sum(each.step is Step.DECIDE_DELETE for each in decisions))
        return render(*decisions)

    monkeypatch.setattr(nodepool, "render", counting)
    with Pools("p", pace=Pace(spread=0)) as stage:
        stage.pool()
        for name in "abc":
            stage.app(name, "3")
        stage.renew(surge={"parallelism": 3})
        stage.pause(180)
        assert len(stage.told("RotationCompleted")) == 3
    assert [count for count in decided if count] == [2, 1]
