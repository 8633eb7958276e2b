"""A Deployment whose PDB allows no eviction moves and returns, with Kubernetes' own ReplicaSets and PDBs.

The nights run at the same time, each in its own NodePool.
"""

from collections.abc import Iterator
from functools import partial

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import REJECTED_IMAGES
from noderotation.simulator.cluster.objects import controller_ref, name_of, uid_of
from noderotation.simulator.verdict.queries import is_leaving, is_ready, label
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.bad_night import IMAGE, BadNight
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.nights import Night, playing_nights
from tests.support.real.e2e.plays import Plays
from tests.support.real.e2e.stage import HookServer
from tests.support.scenarios.apps import budget_over
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.signals.scraping import scraped

REPLICAS = 2
PDBS: dict[str, Object] = {
    "count": {"minAvailable": REPLICAS},
    "percentage": {"minAvailable": "100%"},
    "none-unavailable": {"maxUnavailable": 0},
}


def moves(night: BadNight, limit: Object) -> None:
    """The node is replaced, at the cost of one new Pod for each old one."""
    start = _add_web(night, limit)
    night.request_rotation()
    night.await_rotation()
    _check_the_end(night, start, created=REPLICAS)


def returns(night: BadNight, limit: Object) -> None:
    """The extra Pod fails on a bad image, both original Pods stay, and that pages."""
    start = _add_web(night, limit)
    night.release_image({REJECTED_IMAGES: IMAGE})
    night.move_until_a_pod_fails(recovery_timeout="30s")
    night.await_the_end()
    _check_the_end(night, start, created=1)
    assert night.stopped() == []
    _await_the_page(night)


def only_pod_returns(night: BadNight) -> None:
    """A Deployment's only Pod serves while its replacement fails on a bad image."""
    night.create_pool(pauses_consolidation=True)
    night.add_node(night.deployment("web", "600m"))
    night.release_image({REJECTED_IMAGES: IMAGE})
    night.move_until_a_pod_fails(recovery_timeout="30s")
    assert sum(bool(label(pod, names.DETACHED)) for pod in night.world.pods()) == 1
    night.await_the_end()
    night.wait_until("only the old Pod is left", lambda: len(night.world.pods()) == 1)
    assert all(map(_is_ordinary, night.world.pods()))
    assert night.stopped() == []
    _await_the_page(night)


def _await_the_page(night: BadNight) -> None:
    """Wait for the series on which the critical alert blames the image."""
    wanted = (
        "noderotation_failed_workload_urgent{",
        f'nodepool="{night.stage.name}"',
        'urgency="RevisionAtFault"',
    )

    def pages() -> bool:
        samples = scraped(night.stage.server.url).items()
        return any(value and all(each in series for each in wanted) for series, value in samples)

    night.wait_until("the image is blamed", pages)


def aborts(night: BadNight) -> None:
    """An abort gives the detached Pod back without waiting for ``recoveryTimeout``."""
    start = _fail_in_mid_move(night)
    night.command("abort")
    night.await_the_end()
    _check_the_end(night, start, created=1)
    assert night.stopped() == []


def is_deleted(night: BadNight) -> None:
    """The garbage collector deletes the detached Pod with its Deployment."""
    _fail_in_mid_move(night)
    night.stage.api.delete("Deployment", f"{night.stage.name}-web", NAMESPACE)
    night.stage.wait_until("no Pod is left", lambda: not night.world.pods())


def _add_web(night: BadNight, limit: Object) -> int:
    """Run the Deployment and its PDB, and return the revision from which all its Pods must be Ready."""
    night.create_pool(pauses_consolidation=True)
    web = night.deployment("web", "600m", replicas=REPLICAS)
    budget = budget_over(name_of(web))
    budget["spec"] = {"selector": budget["spec"]["selector"], **limit}
    night.stage.api.apply_objects(budget)
    night.add_node(web)
    return max(int(pod["metadata"]["resourceVersion"]) for pod in night.world.pods())


def _fail_in_mid_move(night: BadNight) -> int:
    start = _add_web(night, PDBS["count"])
    night.release_image({REJECTED_IMAGES: IMAGE})
    night.move_until_a_pod_fails()
    assert sum(bool(label(pod, names.DETACHED)) for pod in night.world.pods()) == 1
    return start


def _check_the_end(night: BadNight, start: int, *, created: int) -> None:
    def is_as_before() -> bool:
        pods = night.world.pods()
        return len(pods) == REPLICAS and all(map(_is_ordinary, pods))

    night.stage.wait_until("the ReplicaSet owns exactly its Pods", is_as_before)
    # The history comes from a watch of the test's own, in the order of etcd's revisions.
    changes = [e for e in night.stage.changes if e.kind == "Pod" and label(e.object, "app")]
    ready: dict[str, bool] = {}
    counts = []
    for change in sorted(changes, key=lambda each: each.revision):
        pod = change.object
        ready[uid_of(pod)] = change.type != "DELETED" and is_ready(pod) and not is_leaving(pod)
        if change.revision >= start:
            counts.append(sum(ready.values()))
    assert min(counts) == REPLICAS
    assert sum(each.type == "ADDED" and each.revision > start for each in changes) == created
    assert len({each.name for each in changes if label(each.object, names.DETACHED)}) == 1


def _is_ordinary(pod: Object) -> bool:
    has_one_owner = pod["metadata"].get("ownerReferences") == [controller_ref(pod)]
    return has_one_owner and is_ready(pod) and not label(pod, names.DETACHED)


NIGHTS: dict[str, Night] = {
    **{f"{name}-moves": partial(moves, limit=limit) for name, limit in PDBS.items()},
    **{f"{name}-returns": partial(returns, limit=limit) for name, limit in PDBS.items()},
    "only-pod-returns": only_pod_returns,
    "detach-aborted": aborts,
    "detached-and-deleted": is_deleted,
}


@pytest.fixture(scope="module")
def nights(
    request: pytest.FixtureRequest,
    plane: ControlPlane,
    installation: Installation,
    history: Recorder,
    server: HookServer,
) -> Iterator[Plays]:
    """Start the selected nights, with the graceful drain."""
    tests = {item.name for item in request.session.items}
    selected = {k: v for k, v in NIGHTS.items() if f"{test_a_closed_pdb.__name__}[{k}]" in tests}
    with playing_nights(selected, plane, installation, history, server) as plays:
        yield plays


@pytest.mark.parametrize("night", NIGHTS)
def test_a_closed_pdb(night: str, nights: Plays) -> None:
    nights.outcome(night)
