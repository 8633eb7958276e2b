"""No crash and no removal leaves a detached Pod behind, and no forgery makes noderotation patch a Pod."""

import json
from collections.abc import Callable
from copy import deepcopy
from functools import partial
from itertools import count
from typing import override

import pytest

from hooks import names
from hooks.cluster import transport
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from noderotation.simulator.cluster.objects import controller_ref, labels_of, name_of
from tests.support.moves.closed_pdbs import (
    DETACHING,
    WEB,
    ever_detached,
    first_pods,
    in_mid_move,
    is_patch_of_pod,
    strays,
)
from tests.support.moves.nights import (
    BAD_IMAGE,
    NEW_IMAGE,
    annotate_pool,
    at_the_end,
    events,
    fewest_ready,
    night,
    remaining_old_nodes,
    service,
)
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.soak.lanes.direct import Replica
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, MINUTE, MONDAY, Arrival, Cluster
from tests.support.twin.detach_rules import is_detached
from tests.support.twin.playing import TwinStage
from tests.support.twin.timeline import Timeline

HASH = names.POD_TEMPLATE_HASH_LABEL


class _Killed(BaseException):
    """No handler of the hook server catches this."""


class Crashing(TwinStage):
    """A stage whose hook server dies after one of the writes that it counts, and then starts again."""

    def __init__(
        self, cluster: Cluster, counts: Callable[[transport.Request], bool], left: list[int]
    ) -> None:
        super().__init__(cluster)
        self._counts, self._left = counts, left

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        response = super().call_api(request)
        if request.method != "GET" and "dryRun" not in request.url and self._counts(request):
            self._left[0] -= 1
            if not self._left[0]:
                raise _Killed
        return response

    @override
    def call_hook(self, path: str, body: bytes) -> Reply:
        try:
            return super().call_hook(path, body)
        except _Killed:
            self.replicas[0] = Replica(self)
            return Reply(502, b"")


def _stops_a_pod(request: transport.Request) -> bool:
    return is_patch_of_pod(request) or "/eviction" in request.url


def _is_no_event(request: transport.Request) -> bool:
    return "/events" not in request.url


@pytest.mark.parametrize(
    "counts",
    [
        pytest.param(_stops_a_pod, marks=pytest.mark.long, id="Pods"),
        pytest.param(_is_no_event, marks=pytest.mark.slow, id="any"),
    ],
)
@pytest.mark.parametrize("image", [NEW_IMAGE, BAD_IMAGE], ids=["move", "return"])
def test_a_crash_after_any_write_leaves_no_detached_pod(
    image: Arrival, counts: Callable[[transport.Request], bool]
) -> None:
    for fatal in count(1):
        left = [fatal]
        run = night(WEB, image, like=DETACHING, stage=partial(Crashing, counts=counts, left=left))
        assert (len(ever_detached(run)), strays(run, "web")) == (1, []), fatal
        assert (len(at_the_end(run, "Pod", "web")), fewest_ready(run, "web")) == (2, 2), fatal
        assert len(remaining_old_nodes(run)) == (image is BAD_IMAGE), fatal
        if left[0] > 0:
            break
    assert fatal > 2


class _RefusingToGiveBack(TwinStage):
    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        operations = json.loads(request.payload or "[]") if is_patch_of_pod(request) else []
        if any(each["op"] != "remove" and each["path"].endswith(f"/{HASH}") for each in operations):
            return transport.Response(403, {}, b'{"message": "labels are fixed"}')
        return super().call_api(request)


@pytest.mark.long
def test_a_pod_that_cannot_be_given_back_serves_until_it_is_replaced() -> None:
    run = night(service("web"), BAD_IMAGE, like=DETACHING, stage=_RefusingToGiveBack)
    assert events(run, "WriteRefused")
    assert (fewest_ready(run, "web"), strays(run, "web")) == (1, [])


# --- noderotation is removed in mid-move. ---


def _remove_noderotation(it: App) -> None:
    it.api.delete("DecoratorController", names.DECORATOR_CONTROLLER)


def _assert_all_is_as_before(run: Timeline) -> None:
    assert (len(ever_detached(run)), strays(run, "web")) == (1, [])
    assert set(map(name_of, at_the_end(run, "Pod", "web"))) == first_pods(run, "web")


def _verdict_of_doctor(it: App) -> Object | None:
    output = it.command("doctor", "--output=json", "--wait=0").output
    report, _ = json.JSONDecoder().raw_decode(output[output.index("{") :])
    return next((each for each in report["checks"] if each["check"] == "detached-pods"), None)


@pytest.mark.long
@pytest.mark.parametrize("label", names.DETACHED_LABELS)
def test_doctor_finds_the_detached_pod_and_sweep_gives_it_back(label: str) -> None:
    seen: list[Object | None] = []

    def uninstall(it: App) -> None:
        (pod,) = filter(is_detached, it.pods())
        # Cilium gives the Pod another identity if any other label changes.
        assert all(
            key.startswith(HASH) for key in labels_of(pod).keys() ^ labels_of(it.pods()[-1]).keys()
        )
        labels = {names.DETACHED: None, label: labels_of(pod)[names.DETACHED]}
        it.api.patch("Pod", name_of(pod), {"metadata": {"labels": labels}}, "web")
        seen.append(_verdict_of_doctor(it))
        _remove_noderotation(it)
        seen.append(_verdict_of_doctor(it))
        assert "would be given back" in " ".join(it.command("sweep", "--dry-run").output.split())
        assert any(map(is_detached, it.pods()))
        assert it.command("sweep", "--yes").status == 0
        seen.append(_verdict_of_doctor(it))

    run = night(WEB, BAD_IMAGE, in_mid_move(uninstall, 30), like=DETACHING)
    _assert_all_is_as_before(run)
    moving, left, swept = seen
    assert (moving and moving["status"], swept) == ("passed", None)
    assert left is not None
    assert left["status"] == "failed"
    assert ever_detached(run)[0] in json.dumps(left)
    assert "noderotation sweep" in json.dumps(left)


@pytest.mark.long
def test_a_new_hook_server_gives_back_a_pod_whose_nodepool_has_forgotten_it() -> None:
    stages: list[TwinStage] = []

    def make_stage(cluster: Cluster) -> TwinStage:
        stages.append(TwinStage(cluster))
        return stages[0]

    def forget(it: App) -> None:
        _remove_noderotation(it)
        annotate_pool(it, names.ACTIVE_ROTATION, None)
        Replica(stages[0])

    _assert_all_is_as_before(
        night(WEB, BAD_IMAGE, in_mid_move(forget, 30), like=DETACHING, stage=make_stage)
    )


# --- Forgeries. ---


class Replaying(TwinStage):
    """A stage that also sends each request of a night again, after that night's move has gone back."""

    def __init__(self, cluster: Cluster, patches: list[str]) -> None:
        super().__init__(cluster)
        self._requests: list[tuple[str, bytes]] = []
        self._patches = patches
        self._is_replaying = False

    @override
    def call_hook(self, path: str, body: bytes) -> Reply:
        if self.now() < MONDAY + 100 * MINUTE:
            self._requests.append((path, body))
        else:
            self._is_replaying = True
            while self._requests:
                super().call_hook(*self._requests.pop(0))
        return super().call_hook(path, body)

    @override
    def call_api(self, request: transport.Request) -> transport.Response:
        if self._is_replaying and _stops_a_pod(request) and "dryRun" not in request.url:
            self._patches.append(request.url)
        return super().call_api(request)


@pytest.mark.long
def test_a_request_that_claims_a_move_detaches_nothing() -> None:
    patches: list[str] = []
    run = night(WEB, BAD_IMAGE, like=DETACHING, stage=partial(Replaying, patches=patches))
    _assert_all_is_as_before(run)
    assert patches == []


def _disguise(it: App, *, owner: str, as_name: bool) -> None:
    """Create a Pod that claims to be detached from the Deployment ``owner``, beside that one's Pods."""
    victim = it.other(owner).pods()[0]
    deployment = it.api.get("Deployment", owner, owner)
    replica_set = controller_ref(victim)
    assert replica_set is not None
    reference = {"apiVersion": "apps/v1", "kind": "Deployment", "name": owner}
    it.create(
        "v1",
        "Pod",
        deepcopy(victim["spec"]),
        name=f"{replica_set['name']}-forged" if as_name else "forged",
        labels={"app": "forged", names.DETACHED: labels_of(victim)[HASH]},
        ownerReferences=[reference | {"uid": deployment["metadata"]["uid"]}],
    )


@pytest.mark.long
@pytest.mark.parametrize(
    ("namespace", "as_name"), [("web", False), ("tenant", True)], ids=["name", "namespace"]
)
def test_a_tenants_label_gets_no_pod_into_a_replicaset(namespace: str, *, as_name: bool) -> None:
    def sweep(it: App) -> None:
        annotate_pool(it, names.FREEZE, stamp(MONDAY + DAY))
        _remove_noderotation(it)
        it.command("sweep", "--yes")

    forgery = Arrival(namespace, partial(_disguise, owner="web", as_name=as_name), 10 * MINUTE)
    run = night(service("web", 2), forgery, Arrival("sweep", sweep, 90 * MINUTE), like=DETACHING)
    (life,) = (each for each in run.lives("Pod") if name_of(each[0].obj).endswith("forged"))
    for key in ("labels", "ownerReferences"):
        assert all(each.obj["metadata"][key] == life[0].obj["metadata"][key] for each in life)
