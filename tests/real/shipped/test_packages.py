"""Image, Python package and release workflow, without a cluster."""

import json
from importlib.metadata import metadata
from pathlib import Path

import pytest

from tests.support.real.shipped.image import Image
from tests.support.real.shipped.shell import VERSION, Failed, Shell, blocks, output


def test_the_image_is_small_and_says_what_it_is(image: Image) -> None:
    assert int(output("du", "-sm", image.root / "opt/noderotation").split()[0]) < 90
    assert image.config["User"] == "65532:65532"
    labels = image.config["Labels"]
    assert labels["org.opencontainers.image.version"] == VERSION
    assert labels["org.opencontainers.image.licenses"] == "Apache-2.0"
    assert metadata("noderotation")["License-Expression"] == "Apache-2.0"
    assert list(image.root.glob("opt/**/noderotation-*/licenses/LICENSE"))


def test_no_module_of_the_image_lacks_what_was_left_out(image: Image) -> None:
    program = (
        "import hooks, pkgutil\n"
        "for one in pkgutil.walk_packages(hooks.__path__, 'hooks.'):\n"
        "    __import__(one.name); print(one.name)"
    )
    loaded = output("chroot", image.root, "/opt/noderotation/bin/python", "-Bc", program)
    assert "hooks.cluster.credentials" in loaded.split()


def test_the_image_has_the_forecast_but_no_simulator(image: Image) -> None:
    (package,) = image.root.glob("opt/noderotation/lib/*/site-packages/noderotation")
    assert ((package / "forecast").is_dir(), (package / "simulator").exists()) == (True, False)


def test_the_sbom_lists_what_is_in_the_image(image: Image) -> None:
    listed = {one["name"] for one in json.loads(image.sbom.read_text())["packages"]}
    assert {"noderotation", "kubernetes", "gunicorn", "libc6"} <= listed
    assert not {"aiohttp", "hatchling"} & listed


def test_installed_from_git_it_rotates_a_pool_among_strangers(
    from_git: Path, tmp_path: Path
) -> None:
    (tmp_path / "hooks").mkdir()
    for name in ("hooks/__init__.py", "simulator.py"):
        (tmp_path / name).write_text("raise SystemExit('a stranger was imported')")
    told = Shell(tmp_path, ("PYTHONPATH=.",)).run(
        f"{from_git} demo --pace 0 --no-page --output json"
    )
    assert json.loads(told)["verdict"] == "pass"


def test_bash_completes_commands(shell: Shell) -> None:
    (setup,) = blocks("docs/guides/commands.md", "sh", "Shell completion")
    ask = "COMP_WORDS=(noderotation che); COMP_CWORD=1; _noderotation_completion noderotation"
    assert shell.run(f'{setup}{ask}; echo "${{COMPREPLY[@]}}"') == "check"


def test_chart_and_manifests_have_the_version(shell: Shell) -> None:
    assert shell.run("make -s --no-print-directory version; git diff charts manifests") == VERSION


def test_the_workflows_are_well_formed(shell: Shell) -> None:
    assert shell.run("actionlint") == ""


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ("image ARCH=x86", "Set ARCH to amd64"),
        ("image IMAGE=example.com/ours:1", "has a tag"),
        ("push IMAGE=ours BUILDER=false", "names no registry"),
    ],
)
def test_a_wrong_variable_is_refused(shell: Shell, arguments: str, said: str) -> None:
    with pytest.raises(Failed, match=said):
        shell.run(f"make {arguments}")


def test_the_documented_path_adds_our_commands_and_hides_no_other(shell: Shell) -> None:
    (line,) = (
        one
        for one in (shell.folder / "README.md").read_text().splitlines()
        if one.startswith("make cli &&")
    )
    said = shell.run(f"{line}\nls build/cli/bin; cd /; kubectl noderotation version").splitlines()
    assert said[-3:] == ["kubectl-noderotation", "noderotation", f"kubectl noderotation {VERSION}"]
    assert len(list((shell.folder / "build/cli/bin").iterdir())) == 2
