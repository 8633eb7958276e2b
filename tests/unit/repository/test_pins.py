"""The pinned requirements: whole, hashed, without any index's address, and what is installed."""

import re
import tomllib
from importlib.metadata import metadata, requires, version

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from packaging.version import Version

from tests.support.checkout import ROOT

FILES = ("runtime.txt", "dev.txt", "build.txt", "lock.txt")
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
PIN = re.compile(
    r"^([a-z0-9-]+)==(\S+) \\\n((?:    --hash=sha256:[0-9a-f]{64}.*\n)+)", re.MULTILINE
)
NEEDED = [Requirement(text) for text in PROJECT["dependencies"]]


def pins(name: str) -> dict[str, tuple[str, int]]:
    """Package to version and number of hashes."""
    text = re.sub(r"^ *#.*\n", "", (ROOT / "requirements" / name).read_text(), flags=re.MULTILINE)
    found = re.findall(
        r"^([a-z0-9-]+)==(\S+) \\\n((?:    --hash=sha256:[0-9a-f]{64}.*\n)+)", text, re.MULTILINE
    )
    entries = [line for line in text.splitlines() if line and not line.startswith(" ")]
    assert len(found) == len(entries)
    return {package: (pin, hashes.count("--hash")) for package, pin, hashes in found}


@pytest.mark.parametrize("name", FILES)
def test_each_requirement_is_pinned_with_its_hashes(name: str) -> None:
    assert min(hashes for _, hashes in pins(name).values()) >= 1


@pytest.mark.parametrize("name", [*FILES, "dev.in", "lock.in"])
def test_no_index_is_named(name: str) -> None:
    text = (ROOT / "requirements" / name).read_text()
    assert re.findall(r"://|--(?:extra-)?index|--find-links|--trusted", text) == []


@pytest.mark.parametrize("requirement", NEEDED, ids=str)
def test_each_dependency_is_pinned_within_its_bounds(requirement: Requirement) -> None:
    pin, _ = pins("runtime.txt")[canonicalize_name(requirement.name)]
    assert requirement.specifier.contains(pin)


@pytest.mark.parametrize("requirement", NEEDED, ids=str)
def test_each_lower_bound_is_the_version_that_is_tested(requirement: Requirement) -> None:
    (bound,) = (one.version for one in requirement.specifier if one.operator == ">=")
    pin, _ = pins("runtime.txt")[canonicalize_name(requirement.name)]
    assert Version(pin) == Version(bound), "Raise the bound in pyproject.toml."


@pytest.mark.parametrize("name", ["runtime.txt", "dev.txt"])
def test_what_is_installed_is_what_is_pinned(name: str) -> None:
    expected = {package: pin for package, (pin, _) in pins(name).items()}
    assert {package: version(package) for package in expected} == expected


@pytest.mark.parametrize(("name", "times"), [("Makefile", 2), ("release/install", 2)])
def test_pins_are_installed_without_looking_for_more(name: str, times: int) -> None:
    """Pip resolves ``coverage[toml]`` apart from a pinned ``coverage``, and takes the newest."""
    found = re.findall(r"pip install .*--require-hashes", (ROOT / name).read_text())
    assert [("--no-deps" in command) for command in found] == [True] * times


@pytest.mark.parametrize("name", ["runtime.txt", "dev.txt"])
def test_the_pins_are_whole(name: str) -> None:
    """Nothing looks for what they lack; an extra's own needs count for everybody."""
    pinned = {package: pin for package, (pin, _) in pins(name).items()}
    found = {(package, "") for package in pinned}
    todo = list(found)
    lacking = []
    while todo:
        package, extra = todo.pop()
        for wanted in map(Requirement, requires(package) or ()):
            if wanted.marker and not wanted.marker.evaluate({"extra": extra}):
                continue
            needed = canonicalize_name(wanted.name)
            if needed not in pinned or not wanted.specifier.contains(pinned[needed]):
                lacking.append(f"{package} wants {wanted}")
                continue
            more = {(needed, name) for name in wanted.extras} - found
            found |= more
            todo += more
    assert lacking == []


def test_both_files_agree() -> None:
    runtime, dev = pins("runtime.txt"), pins("dev.txt")
    assert [name for name in runtime.keys() & dev.keys() if runtime[name] != dev[name]] == []


@pytest.mark.parametrize("script", ["noderotation", "kubectl-noderotation"])
def test_the_commands_are_there(script: str) -> None:
    assert PROJECT["scripts"][script] == "noderotation:main"


def test_the_description_of_the_wheel_has_no_link_that_needs_the_repository() -> None:
    description = metadata("noderotation").json["description"]
    assert "maintenance windows" in description
    assert re.findall(r"\]\((?!https://)[^)]*\)", str(description)) == []
