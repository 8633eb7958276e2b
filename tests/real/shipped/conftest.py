"""One image, one copy of the checkout, one installed package and one control plane for all tests."""

import os
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from tests.support.checkout import ROOT
from tests.support.real.e2e import replay
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.programs import programs
from tests.support.real.e2e.world import World
from tests.support.real.shipped.cluster import furnish
from tests.support.real.shipped.image import NAME, Image, build
from tests.support.real.shipped.kubelet import Kubelet
from tests.support.real.shipped.shell import VERSION, Shell, output
from tests.support.repository.manifest_files import kustomization

HERE = Path(__file__).parent
OUR_COPY = "https://git.example.com/noderotation"
"""Where the docs suppose the user's copy of this repository."""


def pytest_configure(config: pytest.Config) -> None:
    replay.register(config, "plane")


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.path.parent == HERE:
            # The first one may have to build the control plane's programs.
            item.add_marker(pytest.mark.timeout(3600))


@pytest.fixture(scope="session")
def image(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Image]:
    folder = tmp_path_factory.mktemp("image")
    yield build(folder)
    shutil.rmtree(folder)


def commit(folder: Path, tag: str) -> None:
    who = "-c user.name=test -c user.email=test@example.com"
    Shell(folder, ()).run(f"git init -q; git add -A; git {who} commit -qm all; git tag {tag}")


@pytest.fixture(scope="session")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Shell:
    """In a copy of the checkout, without a cluster. Git finds the docs' repositories on this disk."""
    copy, upstream, tools = map(tmp_path_factory.mktemp, ("checkout", "upstream", "bin"))
    files = "git ls-files -z --cached --others --exclude-standard ':!tests'"
    Shell(ROOT, ()).run(f"{files} | xargs -0 cp --parents --no-dereference -t '{copy}'")
    commit(copy, f"v{VERSION}")
    Shell(copy, ()).run(f"make chart IMAGE={NAME}")

    remote = kustomization(ROOT / "prerequisites" / "metacontroller")["resources"][0]
    address, _, rest = remote.rpartition("//")
    path, tag = rest.split("?ref=")
    folder = shutil.copytree(ROOT / "tests/support/real/e2e/crds", upstream / path)
    shutil.copy(HERE / "upstream.yaml", folder)
    listed = {"resources": [one.name for one in folder.iterdir()]}
    (folder / "kustomization.yaml").write_text(yaml.safe_dump(listed))
    commit(upstream, tag)

    (tools / "kubectl").symlink_to(programs()["kubectl"])
    return Shell(
        copy,
        (
            f"PATH={tools}:{Path(sys.executable).parent}:{os.environ['PATH']}",
            f"KUBECONFIG={tools / 'none'}",
            f"IMAGE={NAME}",
            "GIT_ALLOW_PROTOCOL=file",
            "GIT_CONFIG_COUNT=2",
            f"GIT_CONFIG_KEY_0=url.file://{copy}.insteadOf",
            f"GIT_CONFIG_VALUE_0={OUR_COPY}",
            f"GIT_CONFIG_KEY_1=url.file://{upstream}.insteadOf",
            f"GIT_CONFIG_VALUE_1={address}",
        ),
    )


@pytest.fixture(scope="session")
def from_git(shell: Shell, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The command, as pip installs it from a repository into a new environment."""
    folder = tmp_path_factory.mktemp("environment")
    output(sys.executable, "-m", "venv", "--without-pip", folder)
    # Our pins, or somebody else's release could fail this run.
    lines = (ROOT / "requirements" / "runtime.txt").read_text().splitlines()
    (folder / "pins").write_text("\n".join(line.split()[0] for line in lines if "==" in line))
    pip = f"python -m pip --python '{folder}/bin/python'"
    shell.run(f"{pip} install --no-compile -c '{folder}/pins' 'git+file://{shell.folder}'")
    return folder / "bin" / "noderotation"


@pytest.fixture(scope="module")
def plane(request: pytest.FixtureRequest) -> Iterator[ControlPlane]:
    with ControlPlane(programs()) as running:
        yield running
        if request.session.testsfailed:
            running.keep_logs()


@pytest.fixture(scope="module")
def world(plane: ControlPlane) -> World:
    return furnish(plane, nodes=1)


@pytest.fixture(scope="module")
def kubelet(image: Image, plane: ControlPlane) -> Iterator[Kubelet]:
    made = Kubelet(plane, image, programs()["kubectl"])
    with made.working():
        yield made


@pytest.fixture(scope="module")
def user(shell: Shell, plane: ControlPlane) -> Shell:
    """The same shell, as the cluster's administrator."""
    return Shell(shell.folder, (*shell.variables, f"KUBECONFIG={plane.kubeconfig}"))
