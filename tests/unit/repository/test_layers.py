"""The layers hold, the check of them can fail, and what is tested is the wheel."""

import ast
import os
import subprocess
import sys
import sysconfig
from importlib.metadata import files
from pathlib import Path

import pytest

import hooks
from noderotation import LANDMARK
from tests.support.checkout import ROOT

PACKAGES = ("hooks", "noderotation")
LAYERS = "Each layer imports only those below it"
PURE_FORECAST = "The forecast computes from values alone"
PACKAGE_LAYERS = "The hooks know nothing of the command line"
CORE_LAYERS = "Each part of the rotation core imports only the parts below it"
PURE = sorted(
    path.relative_to(ROOT)
    for core in ("hooks/rotation", "hooks/drain", "noderotation/forecast")
    for path in (ROOT / core).rglob("*.py")
)
CLOCKS = {"now", "utcnow", "today"}
IMPURE_BUILTINS = {"input", "open", "print"}
IMPURE_MODULES = {
    "http",
    "io",
    "os",
    "pathlib",
    "random",
    "secrets",
    "shutil",
    "socket",
    "subprocess",
    "tempfile",
    "threading",
    "time",
    "urllib",
    "uuid",
}
SEEDED = {Path("noderotation/forecast/model/engine/attempts.py"): ["random"]}
"""The forecast picks the attempts that fail with a generator of its own, from the user's seed."""


def test_the_tests_run_against_the_wheel() -> None:
    assert Path(hooks.__file__).is_relative_to(sysconfig.get_path("purelib"))


def test_the_wheel_says_that_it_is_typed() -> None:
    assert (Path(hooks.__file__).parent / "py.typed").is_file()


def lint_imports(checkout: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, str(Path(sys.executable).with_name("lint-imports"))],
        cwd=checkout,
        env={**os.environ, "COLUMNS": "300"},
        capture_output=True,
        text=True,
        check=False,
    )


def copy_of_the_package(folder: Path) -> Path:
    for path in [
        ROOT / "pyproject.toml",
        *(path for each in PACKAGES for path in (ROOT / each).rglob("*.py")),
    ]:
        copy = folder / path.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(path.read_bytes())
    return folder


@pytest.mark.long
@pytest.mark.slow_except(one_in=12)
@pytest.mark.parametrize(
    ("module", "statement", "broken"),
    [
        (
            "hooks/rotation/model/durations.py",
            "import kubernetes",
            ["Only hooks.cluster uses", PURE_FORECAST, "The rotation and the drain decide"],
        ),
        (
            "hooks/rotation/model/durations.py",
            "import pydantic",
            ["The rotation and the drain decide"],
        ),
        ("hooks/rotation/model/durations.py", "import hooks.settings", [LAYERS, PURE_FORECAST]),
        (
            "hooks/drain/verdict.py",
            "import structlog",
            [PURE_FORECAST, "The rotation and the drain decide"],
        ),
        ("hooks/drain/verdict.py", "import hooks.rotation.policy.due", [LAYERS]),
        ("hooks/rotation/reconcile.py", "import hooks.drain.model", [LAYERS]),
        (
            "hooks/rotation/checks/may_start/start.py",
            "import hooks.rotation.steps.surge",
            [CORE_LAYERS, "The checks of a write"],
        ),
        ("hooks/sync/nodepool.py", "import flask", ["Only hooks.app uses Flask"]),
        ("hooks/app/routes.py", "import gunicorn", ["Only hooks.server knows"]),
        ("hooks/app/routes.py", "import prometheus_client", ["Only hooks.telemetry uses"]),
        ("hooks/customize/nodepool.py", "import hooks.sync.nodepool", [LAYERS]),
        (
            "noderotation/simulator/cluster/metacontroller/webhook.py",
            "import hooks.rotation.model.nodes",
            ["The embedded cluster knows"],
        ),
        ("noderotation/simulator/verdict/checks.py", "import hooks.names", ["The verdict knows"]),
        (
            "hooks/app/routes.py",
            "import noderotation.simulator.cluster.clock",
            ["No part of a command", PACKAGE_LAYERS],
        ),
        (
            "noderotation/commands/serve.py",
            "import noderotation.forecast.wording",
            ["The servers load neither"],
        ),
        (
            "noderotation/output/text.py",
            "import noderotation.flags.shared",
            ["No part of a command"],
        ),
        (
            "noderotation/commands/plan.py",
            "import noderotation.simulator.recording",
            ["No part of a command"],
        ),
        (
            "noderotation/simulator/verdict/times.py",
            "import noderotation.wrapping",
            ["The verdict knows"],
        ),
        (
            "noderotation/simulator/cluster/clock.py",
            "import noderotation.wrapping",
            ["The embedded cluster knows"],
        ),
        (
            "noderotation/simulator/verdict/times.py",
            "import noderotation.simulator.cluster.clock",
            ["The verdict knows"],
        ),
        (
            "noderotation/forecast/model/engine/fleet.py",
            "import noderotation.forecast.model.plan.demand",
            ["Each layer of the forecast's model"],
        ),
        (
            "hooks/rotation/checks/may_move/jobs.py",
            "import hooks.rotation.checks.may_start.canary",
            ["The checks of a write"],
        ),
        ("noderotation/forecast/report.py", "import click", [PURE_FORECAST]),
    ],
)
def test_an_import_against_the_layers_is_found(
    tmp_path: Path, module: str, statement: str, broken: list[str]
) -> None:
    checkout = copy_of_the_package(tmp_path)
    path = checkout / module
    path.write_text(f"{path.read_text()}\n{statement}\n")
    outcome = lint_imports(checkout)
    found = [line for line in outcome.stdout.splitlines() if " BROKEN" in line]
    assert outcome.returncode == 1, outcome.stdout
    assert [line[: len(name)] for line, name in zip(sorted(found), broken, strict=True)] == broken


@pytest.mark.long
def test_the_imports_follow_the_layers(tmp_path: Path) -> None:
    outcome = lint_imports(copy_of_the_package(tmp_path))
    assert outcome.returncode == 0, outcome.stdout


@pytest.mark.long
@pytest.mark.parametrize("path", PURE, ids=str)
def test_the_core_reads_no_clock_no_file_and_no_environment(path: Path) -> None:
    impure: list[str] = []
    for node in ast.walk(ast.parse((ROOT / path).read_text())):
        match node:
            case ast.Import(names=imported):
                impure += IMPURE_MODULES & {alias.name.partition(".")[0] for alias in imported}
            case ast.ImportFrom(module=str(module)):
                impure += IMPURE_MODULES & {module.partition(".")[0]}
            case ast.Call(func=ast.Name(id=name)) if name in IMPURE_BUILTINS:
                impure.append(name)
            case ast.Call(func=ast.Attribute(attr=name)) if name in CLOCKS:
                impure.append(name)
            case _:
                pass
    assert impure == SEEDED.get(path, [])


def test_the_launcher_recognises_the_hooks() -> None:
    assert (ROOT / "hooks" / LANDMARK).exists()


def test_the_wheel_installs_two_packages() -> None:
    folders = {file.parts[0] for file in files("noderotation") or ()}
    assert {each for each in folders if each.isidentifier()} == set(PACKAGES)
