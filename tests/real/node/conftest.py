"""One cluster for all tests: a control plane, a registry, real nodes, and the chart installed with helm."""

import os
from collections.abc import Iterator, Sequence
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.checkout import ROOT
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.shapes import node
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import HERE as E2E
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.processes import Child, answers
from tests.support.real.e2e.programs import NODE_PROGRAMS, programs
from tests.support.real.node import layout, needs
from tests.support.real.node.machines import Machines
from tests.support.real.node.pool import Pool
from tests.support.real.node.registry import Registry, running_registry
from tests.support.real.node.starts import Starts
from tests.support.real.shipped.shell import output
from tests.support.repository.manifest_files import HOOKS, OVERLAYS, SYSTEM


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.path.is_relative_to(Path(__file__).parent):
            item.add_marker(pytest.mark.timeout(1200))


@pytest.fixture(scope="session", autouse=True)
def _contained() -> None:
    if layout.FOLDER_VARIABLE not in os.environ:
        pytest.exit("These tests need namespaces of their own. Run them with `make e2e-node`.", 2)


@pytest.fixture(scope="session")
def registry() -> Iterator[Registry]:
    with running_registry() as running:
        running.push_sleeper("pause")
        running.push_layout(HOOKS, layout.folder() / layout.HOOKS_IMAGE)
        yield running


@pytest.fixture(scope="session")
def plane(registry: Registry) -> Iterator[ControlPlane]:
    """A control plane with kube-proxy, on which every Node gets a real kubelet."""
    built = programs(needed=NODE_PROGRAMS)
    with ControlPlane(
        programs(), lambda _: None, address=layout.ADDRESS, services=layout.SERVICES, kwok=False
    ) as running:
        # The launcher removes the logs, or saves them if a test has failed.
        running.keep_logs()
        with Machines(running, built["kubelet"], f"{registry.fast}/pause:1").following_nodes():
            running.api.apply_objects(node("system", "system"))
            command = (
                str(built["kube-proxy"]),
                f"--kubeconfig={running.kubeconfig}",
                "--hostname-override=system",
                f"--bind-address={layout.ADDRESS}",
                "--proxy-mode=iptables",
                # Otherwise a Pod would answer another Pod directly, and not from the Service's address.
                "--masquerade-all",
                "--healthz-bind-address=127.0.0.1:10256",
                "--oom-score-adj=0",
                # With zeros, kube-proxy leaves the kernel's conntrack settings unchanged.
                "--conntrack-max-per-core=0",
                "--conntrack-tcp-timeout-established=0",
                "--conntrack-tcp-timeout-close-wait=0",
            )
            proxy = Child("kube-proxy", command, running.logs)
            try:
                proxy.await_healthy(answers("http://127.0.0.1:10256/healthz"))
                yield running
            finally:
                proxy.stop()


@pytest.fixture(scope="session")
def chart_values() -> Sequence[str]:
    """Further values of the chart, each as ``key=value``. A module can override this fixture."""
    # The tests of the pre-pull measure how long a single replica is down.
    return ("drain.enabled=false",)


@pytest.fixture(scope="session")
def history(
    plane: ControlPlane, registry: Registry, chart_values: Sequence[str]
) -> Iterator[Recorder]:
    """Install the chart, start Metacontroller, and record every change from then on."""
    plane.api.apply(E2E / "crds")
    plane.api.apply(ROOT / "manifests" / "hooks" / "namespace.yaml")
    plane.api.kubectl("apply", f"--kustomize={OVERLAYS / 'metacontroller-rights'}")
    output(
        *(str(needs.helm()), "install", "noderotation", ROOT / "charts" / "noderotation"),
        *(f"--kubeconfig={plane.kubeconfig}", f"--namespace={SYSTEM}", "--wait", "--timeout=3m"),
        f"--set=image.repository={registry.fast}/{HOOKS},replicas=1",
        "--set=metacontroller.install=false",
        f"--set=placeholderImage={registry.fast}/pause:1",
        "--set-string=image.tag=1",
        *(f"--set={value}" for value in chart_values),
    )
    # The cluster has no DNS. contain.sh has mounted this file over /etc/hosts.
    address = plane.api.get("Service", HOOKS, SYSTEM)["spec"]["clusterIP"]
    with Path("/run/hosts").open("a") as hosts:
        hosts.write(f"{address} {HOOKS}.{SYSTEM}.svc\n")
    with Installation(plane).controller(), Recorder(plane.api) as recorder:
        yield recorder
        recorder.write(layout.folder() / "history.jsonl")


@pytest.fixture
def starts() -> Iterator[Starts]:
    with closing(Starts()) as listener:
        yield listener


@pytest.fixture
def pool(plane: ControlPlane, history: Recorder) -> Iterator[Pool]:
    made = Pool(plane, history)
    yield made
    made.remove()
