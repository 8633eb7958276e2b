"""A move outlasts the loss of Metacontroller's leader, with the chart's own probes on real kubelets.

Only ``make e2e-install`` collects this file, because it needs the real Metacontroller.
"""

import json
import os
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest
import requests

from hooks import names
from noderotation.simulator.verdict.queries import is_leaving, is_ready, label
from tests.support.checkout import ROOT
from tests.support.real.e2e.api import Api, Object
from tests.support.real.e2e.audit import refused_by_own_policies
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.invariants import violations
from tests.support.real.node import needs
from tests.support.real.node.metacontroller_image import push_metacontroller
from tests.support.real.node.pool import PATIENCE, Pool
from tests.support.real.node.registry import Registry
from tests.support.real.shipped.shell import output
from tests.support.real.shipped.single_replicas import outages
from tests.support.repository.manifest_files import HOOKS, SYSTEM
from tests.support.waiting import wait_until

SYNCS = f'noderotation_hook_duration_seconds_count{{hook="{names.SYNC_NODEPOOL}",status="200"}} '


@pytest.fixture(scope="module")
def history(plane: ControlPlane, registry: Registry) -> Iterator[Recorder]:
    """Install the chart with its defaults, and record every change from then on."""
    helm = (str(needs.helm()), f"--kubeconfig={plane.kubeconfig}", "--namespace=kube-system")
    output(
        *(*helm, "install", "noderotation", ROOT / "charts" / "noderotation", "--wait"),
        f"--set=image.repository={registry.fast}/{HOOKS},placeholderImage={registry.fast}/pause:1",
        f"--set=metacontroller.image={push_metacontroller(registry)}",
        "--set-string=image.tag=1",
    )
    with Recorder(plane.api) as recorder:
        yield recorder
    output(*helm, "uninstall", "noderotation", "--wait")
    assert refused_by_own_policies(plane.audit_log) == []


def servers(api: Api) -> list[Object]:
    pods = api.find("Pod", labelSelector="app.kubernetes.io/component=hooks")
    return [pod for pod in pods if not is_leaving(pod)]


def leader(api: Api) -> str:
    """Return the name of the Pod whose Metacontroller has the Lease."""
    field = "--output=jsonpath={.spec.holderIdentity}"
    return api.kubectl("get", "lease", HOOKS, f"--namespace={SYSTEM}", field).partition("_")[0]


def syncs_of(pod: Object) -> int:
    """Return how many NodePool syncs the Pod's hook server has answered, or 0 if it does not answer."""
    with suppress(requests.RequestException, KeyError):
        text = requests.get(f"http://{pod['status']['podIP']}:8080/metrics", timeout=0.5).text
        return int(float(text.partition(SYNCS)[2].partition("\n")[0] or 0))
    return 0


def freeze_hook_server(pod: str) -> None:
    """Stop the hook server's processes in a Pod, which leaves their sockets open."""
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            variables = (process / "environ").read_bytes()
            if (
                f"HOSTNAME={pod}\0".encode() in variables
                and b"NODEROTATION_LOCAL_PORT" in variables
            ):
                os.kill(int(process.name), signal.SIGSTOP)


def delete_the_pod(api: Api, pod: str) -> None:
    api.delete("Pod", pod, SYSTEM)


def hang_once(_api: Api, pod: str) -> None:
    freeze_hook_server(pod)


def hang_after_every_restart(api: Api, pod: str) -> None:
    def has_given_way() -> bool:
        freeze_hook_server(pod)
        return leader(api) != pod

    wait_until("the other Pod leads", has_given_way, 2 * PATIENCE)
    statuses = api.get("Pod", pod, SYSTEM)["status"]["containerStatuses"]
    print("\nrestarts:", {each["name"]: each["restartCount"] for each in statuses})
    delete_the_pod(api, pod)


def await_both_servers(api: Api) -> None:
    api.kubectl("rollout", "status", f"deployment/{HOOKS}", f"--namespace={SYSTEM}")
    wait_until(
        "two Ready Pods", lambda: list(map(is_ready, servers(api))) == [True, True], PATIENCE
    )


def begin_a_move(pool: Pool, registry: Registry) -> None:
    """Return when the Deployment's only Pod has been detached."""
    pool.create(f"{registry.fast}/pause:1")
    pool.rotate(strategy="MoveFirst", safety={"canarySoak": "5s", "detachPods": True})
    pool.wait_for("the Pod is detached", lambda one: bool(label(one.object, names.DETACHED)))


def finish_without_an_outage(pool: Pool, history: Recorder, since: int) -> None:
    pool.await_rotation()
    history.catch_up()
    assert outages(each for each in history.changes[since:] if pool.is_workload(each)) == set()
    assert len(pool.claims()) == 1


@pytest.mark.parametrize("fault", [delete_the_pod, hang_once, hang_after_every_restart])
def test_a_move_finishes_after_a_fault_of_the_leader(
    pool: Pool, registry: Registry, history: Recorder, fault: Callable[[Api, str], None]
) -> None:
    api, since = pool.api, len(history.changes)
    await_both_servers(api)
    begin_a_move(pool, registry)
    struck = leader(api)
    # A restarted server counts from zero, and one that hangs does not answer.
    before = {pod["metadata"]["name"]: syncs_of(pod) for pod in servers(api)} | {struck: 0}
    began = time.monotonic()
    fault(api, struck)

    def has_synced() -> bool:
        return any(syncs_of(e) > before.get(e["metadata"]["name"], 0) for e in servers(api))

    wait_until("the next sync", has_synced, PATIENCE)
    print(f"\n{fault.__name__}: {time.monotonic() - began:.0f} s until the next sync")
    finish_without_an_outage(pool, history, since)


def test_two_leaders_break_no_promise(pool: Pool, registry: Registry, history: Recorder) -> None:
    """Without the election, both Pods lead for the whole move."""
    api = pool.api
    path = "/spec/template/spec/containers/1/args/-"
    patch = json.dumps([{"op": "add", "path": path, "value": "--leader-election=false"}])
    api.kubectl(
        "patch", f"deployment/{HOOKS}", f"--namespace={SYSTEM}", "--type=json", f"--patch={patch}"
    )
    await_both_servers(api)
    history.catch_up()
    since = len(history.changes)
    begin_a_move(pool, registry)
    finish_without_an_outage(pool, history, since)
    assert min(map(syncs_of, servers(api))) > 5
    assert violations(history.changes[since:]) == []
