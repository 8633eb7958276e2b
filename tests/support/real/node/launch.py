"""Runs tests of this folder in namespaces of their own, for ``make e2e-node`` and ``make e2e-requests``.

The script first builds everything that needs the network. It then starts pytest without a route out,
and finally removes the processes, cgroups and files of the run. Its arguments are passed to pytest.
"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

# The checkout comes last, so that `hooks` is still the installed wheel.
sys.path.append(str(Path(__file__).absolute().parents[4]))

from tests.support.checkout import ROOT
from tests.support.real.e2e.programs import (
    NODE_PROGRAMS,
    PROGRAMS,
    ProgramError,
    karpenter_source,
    programs,
)
from tests.support.real.node import layout, needs
from tests.support.real.node.cgroups import child_cgroups
from tests.support.real.shipped.image import build_in_store
from tests.support.real.shipped.shell import Failed, output

LOGS = ROOT / "build" / "e2e-node"
JOIN = 'while [ "$1" != -- ]; do echo $$ >"$1/cgroup.procs"; shift; done; shift; exec "$@"'
"""Moves the shell into the cgroups before ``--``, and then runs the command after it."""
UNSHARE = "unshare --net --mount --pid --uts --ipc --cgroup --propagation=private --kill-child"


def main() -> int:
    if messages := needs.missing():
        print("make e2e-node cannot run here:", *messages, sep="\n- ", file=sys.stderr)
        return 2
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    with tempfile.TemporaryDirectory(prefix="noderotation-node-") as name:
        folder = Path(name).resolve()
        try:
            variables = _build_programs(folder)
            _build_image(folder)
        except (ProgramError, Failed) as error:
            print(error, file=sys.stderr)
            return 2
        status = None
        try:
            status = _run_tests(folder, variables)
        finally:
            _keep_results(folder)
            if status != 0:
                _keep_logs(folder)
        return status


def _build_programs(folder: Path) -> dict[str, str]:
    """Build the Go programs, and return the variables by which the tests find them."""
    needed = (*PROGRAMS, *NODE_PROGRAMS)
    built = programs(needed=needed)
    # The control plane reads Karpenter's CRDs from the module cache.
    karpenter_source()
    build = ("env", "CGO_ENABLED=0", "go", "build", "-trimpath", "-ldflags=-s -w")
    output(*build, "-o", folder / layout.SLEEPER, layout.HERE / "sleeper.go")
    output(*build, "-o", folder / layout.SERVER, layout.HERE / "traffic" / "server.go")
    return {program.override: str(built[program.name].absolute()) for program in needed}


def _build_image(folder: Path) -> None:
    target = folder / layout.HOOKS_IMAGE
    if given := os.environ.get("HOOKS_IMAGE"):
        if not (Path(given) / "index.json").exists():
            raise Failed(f"HOOKS_IMAGE={given} is not a folder with an OCI image layout.")
        target.symlink_to(Path(given).absolute())
        return
    print("building the image ...", flush=True)
    with tempfile.TemporaryDirectory(dir=folder) as store:
        buildah, name = build_in_store(Path(store))
        output(*buildah, "push", "--disable-compression", name, f"oci:{target}")


def _run_tests(folder: Path, variables: dict[str, str]) -> int:
    environment = {
        **os.environ,
        **variables,
        layout.FOLDER_VARIABLE: str(folder),
        "TMPDIR": str(folder),
        "KUBECONFIG": str(folder / "no-cluster"),
        "KUBECACHEDIR": str(folder / "kubectl"),
        "HYPOTHESIS_STORAGE_DIRECTORY": str(folder / "hypothesis"),
    }
    network = (layout.BRIDGE, f"{layout.ADDRESS}/16", layout.SERVICES)
    pytest = (sys.executable, "-P", "-m", "pytest", "-p", "no:cacheprovider", "-s")
    with child_cgroups(folder.name) as cgroups:
        command = [
            *("sh", "-ec", JOIN, "sh", *cgroups, "--"),
            # When the first process of a PID namespace dies, the kernel kills all the others.
            *("setpriv", "--pdeathsig=KILL", *UNSHARE.split()),
            *("sh", layout.HERE / "contain.sh", folder, *network),
            *pytest,
            *sys.argv[1:],
        ]
        with subprocess.Popen([str(part) for part in command], env=environment) as tests:
            try:
                return tests.wait()
            finally:
                tests.kill()


def _keep_results(folder: Path) -> None:
    """Add the results of this run to those of earlier runs."""
    if (folder / layout.RESULTS).exists():
        shutil.copytree(folder / layout.RESULTS, layout.KEPT_RESULTS, dirs_exist_ok=True)


def _keep_logs(folder: Path) -> None:
    shutil.rmtree(LOGS, ignore_errors=True)
    patterns = ("*.log", "*.jsonl", "*/*.log", "machines/*/*.log", "machines/*/log/pods/*/*/*.log")
    for file in (one for pattern in patterns for one in folder.glob(pattern)):
        copy = LOGS / file.relative_to(folder)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, copy)
    print(f"The logs of this run are in {LOGS}", file=sys.stderr)


if __name__ == "__main__":
    sys.exit(main())
