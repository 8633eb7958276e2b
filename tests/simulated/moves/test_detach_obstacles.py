"""Where a detach cannot help, the node is blocked before any attempt, and ``status`` says why."""

import json
from collections.abc import Callable
from dataclasses import replace
from typing import override

import pytest

from hooks import names
from hooks.cluster import transport
from noderotation.simulator.cluster.objects import annotations_of, labels_of
from tests.support.moves.closed_pdbs import (
    BOTH_PODS,
    DETACHING,
    WEB,
    ever_detached,
    is_patch_of_pod,
    printed_by,
)
from tests.support.moves.nights import (
    MOVE_FIRST,
    ZERO,
    at_the_end,
    events,
    fewest_ready,
    night,
    remaining_old_nodes,
    service,
    with_features,
)
from tests.support.scenarios.manifests import ZONES
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import HOUR, MINUTE, MONDAY, POOL, Arrival, Cluster
from tests.support.twin.playing import TwinStage

pytestmark = pytest.mark.long

HASH = names.POD_TEMPLATE_HASH_LABEL
ZONE = "topology.kubernetes.io/zone"
NO_PERMISSION = (
    'pods "web" is forbidden: User "system:serviceaccount:node-rotation-system:noderotation-hooks"'
    ' cannot patch resource "pods" in API group "" in the namespace "web"'
)
DENIAL = 'admission webhook "labels.example.com" denied the request: labels are fixed'


def status_of_blocked_night(
    *arrivals: Arrival, stage: Callable[[Cluster], TwinStage] = TwinStage
) -> str:
    """Return what ``status`` prints after an hour of the window, in which nothing may have happened."""
    printed = []
    reading = Arrival("status", lambda it: printed.append(printed_by(it, "status")), 2 * HOUR)
    run = night(*arrivals, reading, like=DETACHING, until=2 * HOUR + MINUTE, stage=stage)
    assert (ever_detached(run), run.moves, events(run, "RotationFailed")) == ([], [], [])
    assert remaining_old_nodes(run)
    return printed[0]


def refusing(status: int, message: str, hours: int = 100) -> type[TwinStage]:
    """Return a stage whose API server refuses all patches of Pods for so many hours."""

    class Refusing(TwinStage):
        @override
        def call_api(self, request: transport.Request) -> transport.Response:
            if is_patch_of_pod(request) and self.now() < MONDAY + hours * HOUR:
                return transport.Response(status, {}, json.dumps({"message": message}).encode())
            return super().call_api(request)

    return Refusing


@pytest.mark.parametrize(
    ("status", "message", "said"),
    [(403, NO_PERMISSION, "set detachPods.enabled=true"), (400, DENIAL, DENIAL)],
    ids=["permission", "admission"],
)
def test_a_refused_patch_blocks_the_node(status: int, message: str, said: str) -> None:
    assert said in status_of_blocked_night(WEB, stage=refusing(status, message))


@pytest.mark.parametrize(
    ("status", "message"), [(403, NO_PERMISSION), (400, DENIAL)], ids=["permission", "admission"]
)
def test_the_node_moves_once_the_patch_is_allowed(status: int, message: str) -> None:
    run = night(WEB, like=DETACHING, until=5 * HOUR, stage=refusing(status, message, hours=2))
    assert (remaining_old_nodes(run), fewest_ready(run, "web")) == ([], 2)
    (pool,) = at_the_end(run, "NodePool")
    assert annotations_of(pool)[names.DETACH_CHECK] == "passed"


def _select_the_hash(it: App, kind: str) -> None:
    labels = {"app": it.name, HASH: labels_of(it.pods()[0])[HASH]}
    if kind == "Service":
        it.create("v1", kind, {"selector": labels, "ports": [{"port": 80}]})
    else:
        it.change(kind, selector={"matchLabels": labels})


OBSTACLES: dict[str, Callable[[App], None]] = {
    "ResourceQuota web has too little of pods left": lambda it: it.create(
        "v1", "ResourceQuota", {"hard": {"pods": "2"}}
    ),
    "ResourceQuota web has too little of requests.cpu left": lambda it: it.create(
        "v1", "ResourceQuota", {"hard": {"requests.cpu": "1"}}
    ),
    "Recreate": lambda it: it.change(
        "Deployment", strategy={"type": "Recreate", "rollingUpdate": None}
    ),
    "maxSurge": lambda it: it.change(
        "Deployment", strategy={"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    ),
    "paused": lambda it: it.change("Deployment", paused=True),
    f"Service web selects the label {HASH}": lambda it: _select_the_hash(it, "Service"),
    f"the PodDisruptionBudget selects the label {HASH}": lambda it: _select_the_hash(
        it, "PodDisruptionBudget"
    ),
}


@pytest.mark.parametrize("said", OBSTACLES)
def test_an_obstacle_is_noticed_beforehand(said: str) -> None:
    printed = status_of_blocked_night(WEB, Arrival("web", OBSTACLES[said], 10 * MINUTE))
    assert said in printed.partition("cannot be detached, because")[2]


def _with_volume(mode: str) -> tuple[Arrival, Arrival]:
    def claim(it: App) -> None:
        spec = {"accessModes": [mode], "resources": {"requests": {"storage": "1Gi"}}}
        it.create("v1", "PersistentVolumeClaim", spec)

    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "web"}}]
    return Arrival("web", claim, ZERO), service("web", 2, pdb=BOTH_PODS, volumes=volumes)


def test_only_a_volume_for_one_node_is_an_obstacle() -> None:
    assert "only one node can mount" in status_of_blocked_night(*_with_volume("ReadWriteOnce"))
    run = night(*_with_volume("ReadWriteMany"), like=DETACHING)
    assert (remaining_old_nodes(run), fewest_ready(run, "web")) == ([], 2)


def test_an_ordinary_service_and_one_pod_for_each_host_are_no_obstacles() -> None:
    def expose(it: App) -> None:
        it.create("v1", "Service", {"selector": {"app": it.name}, "ports": [{"port": 80}]})

    term = {"topologyKey": names.HOSTNAME_LABEL, "labelSelector": {"matchLabels": {"app": "web"}}}
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    web = service("web", 2, pdb=BOTH_PODS, affinity=apart)
    run = night(web, Arrival("web", expose, 10 * MINUTE), like=DETACHING)
    assert (remaining_old_nodes(run), fewest_ready(run, "web")) == ([], 2)


def test_a_quota_with_room_for_one_pod_is_enough() -> None:
    def limit(it: App) -> None:
        it.create("v1", "ResourceQuota", {"hard": {"pods": "3"}})

    run = night(WEB, Arrival("web", limit, 10 * MINUTE), like=DETACHING)
    assert (remaining_old_nodes(run), fewest_ready(run, "web")) == ([], 2)


def _two_deployments(pods: int) -> Arrival:
    def create(it: App) -> None:
        it.create("v1", "ResourceQuota", {"hard": {"pods": str(pods)}})
        for member in "ab":
            template = it.template(SMALL)
            template["metadata"]["labels"]["member"] = member
            it.deploy(2, template)
            selector = {"selector": {"matchLabels": {"member": member}}}
            it.create("policy/v1", "PodDisruptionBudget", selector | BOTH_PODS, name=member)

    return Arrival("web", create, ZERO)


def test_each_deployment_needs_its_own_room_in_a_quota() -> None:
    assert "left for 2 extra Pods" in status_of_blocked_night(_two_deployments(pods=5))
    run = night(_two_deployments(pods=6), like=DETACHING)
    assert (len(run.moves), remaining_old_nodes(run), fewest_ready(run, "web")) == (1, [], 4)


def test_with_another_strategy_status_names_that_strategy() -> None:
    printed = []

    def read(it: App) -> None:
        printed.append(printed_by(it, "status", "--all"))

    surge = with_features(DETACHING, strategy="Surge")
    run = night(WEB, Arrival("check", read, 110 * MINUTE), like=surge)
    assert (ever_detached(run), len(remaining_old_nodes(run))) == ([], 1)
    assert "strategy: Surge" in printed[0]


def _one_pod_in_each_zone(zones: int) -> Arrival:
    def create(it: App) -> None:
        pool = it.api.get("NodePool", POOL)["spec"]["template"]["spec"]
        own = {"key": ZONE, "operator": "In", "values": list(ZONES[:zones])}
        requirements = {"requirements": [*pool["requirements"], own]}
        it.api.patch("NodePool", POOL, {"spec": {"template": {"spec": requirements}}})
        term = {"topologyKey": ZONE, "labelSelector": {"matchLabels": {"app": it.name}}}
        apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
        it.deploy(2, it.template(SMALL, affinity=apart))
        it.budget(**BOTH_PODS)

    return Arrival("web", create, ZERO)


def test_a_required_pod_in_each_zone_is_noticed_beforehand() -> None:
    assert f"leaves no {ZONE} for an extra Pod" in status_of_blocked_night(_one_pod_in_each_zone(2))


def test_a_free_zone_takes_the_extra_pod() -> None:
    run = night(_one_pod_in_each_zone(3), like=DETACHING, until=4 * HOUR)
    assert (remaining_old_nodes(run), fewest_ready(run, "web")) == ([], 2)


@pytest.mark.parametrize(
    "workload",
    [
        service("web", 2, pdb={"minAvailable": 3}),
        service("web", 2, kind="StatefulSet", pdb=BOTH_PODS),
    ],
    ids=["one Pod is not enough", "StatefulSet"],
)
def test_only_a_deployment_that_lacks_one_pod_is_detached(workload: Arrival) -> None:
    assert "PodDisruptionBudget web" in status_of_blocked_night(workload)


def test_without_the_field_no_pod_is_patched_even_in_a_dry_run() -> None:
    class Watching(TwinStage):
        @override
        def call_api(self, request: transport.Request) -> transport.Response:
            patches.extend([request.url] * is_patch_of_pod(request))
            return super().call_api(request)

    patches: list[str] = []
    like = replace(DETACHING, features=MOVE_FIRST.features)
    run = night(WEB, like=like, stage=Watching)
    assert (patches, len(remaining_old_nodes(run))) == ([], 1)
