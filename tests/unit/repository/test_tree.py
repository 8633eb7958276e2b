"""The tests are grouped as tests/README.md says."""

import ast
from functools import cache
from pathlib import Path

from tests.support.checkout import ROOT

TESTS = ROOT / "tests"
SIMULATED_CONTROLLERS = tuple(
    f"noderotation.simulator.{name}"
    for name in ("cluster.embedded", "cluster.karpenter", "cluster.metacontroller", "demo")
)


@cache
def imports_of(path: Path) -> set[str]:
    """Return the modules that a file imports, and the full names of what it takes from them."""
    found: set[str] = set()
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            found |= {alias.name for alias in node.names}
        if isinstance(node, ast.ImportFrom):
            found |= {f"{node.module}", *(f"{node.module}.{alias.name}" for alias in node.names)}
    return found


def imports_with_those_of_helpers(path: Path) -> set[str]:
    found: set[str] = set()
    files = [path]
    while files:
        for name in imports_of(files.pop()) - found:
            found.add(name)
            helper = ROOT / f"{name.replace('.', '/')}.py"
            if name.startswith("tests.") and helper.is_file():
                files.append(helper)
    return found


def test_code_is_shared_only_through_support() -> None:
    wrong = [
        (str(path.relative_to(ROOT)), name)
        for path in (*TESTS.rglob("*.py"), *ROOT.glob("benchmarks/**/*.py"))
        for name in imports_of(path)
        if name.startswith("tests.") and not name.startswith("tests.support")
    ]
    assert wrong == []


def test_support_contains_no_tests() -> None:
    assert [
        path for path in TESTS.glob("support/**/*.py") if "\ndef test_" in path.read_text()
    ] == []


def test_no_unit_test_runs_the_simulated_cluster_except_those_of_the_simulator() -> None:
    wrong = [
        str(path.relative_to(ROOT))
        for path in TESTS.glob("unit/**/*.py")
        if not path.is_relative_to(TESTS / "unit/noderotation/simulator")
        and any(
            name.startswith(SIMULATED_CONTROLLERS) for name in imports_with_those_of_helpers(path)
        )
    ]
    assert wrong == []


def test_the_readme_names_every_suite() -> None:
    readme = (TESTS / "README.md").read_text()
    suites = {
        path.relative_to(TESTS).parts[:2]
        for group in ("unit", "simulated", "real")
        for path in TESTS.glob(f"{group}/**/test_*.py")
    }
    assert [suite for suite in sorted(suites) if f"`{'/'.join(suite)}/`" not in readme] == []
