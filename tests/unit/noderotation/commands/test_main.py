"""The group: its subcommands, their loading, and how it answers wrong use."""

import importlib
import io
import json
import subprocess
import sys
from importlib.metadata import version
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from noderotation.commands.main import COMMANDS, group, main
from tests.support.repository.pages import PAGES

CLI = Path(importlib.import_module("noderotation.commands").__file__ or "").parent


@pytest.mark.parametrize("name", list(COMMANDS))
def test_each_subcommand_is_a_command_of_that_name(name: str) -> None:
    command = group.get_command(click.Context(group), name)
    assert command is not None
    assert command.name == name


def test_the_image_of_the_server_says_that_it_has_no_demo(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "noderotation.simulator", None)
    result = CliRunner().invoke(group, ["demo"])
    assert result.exit_code == 2
    assert "The demo command is not included in the server's image" in result.output


@pytest.mark.parametrize("name", list(COMMANDS))
def test_each_subcommand_tells_its_flags(name: str) -> None:
    result = CliRunner().invoke(group, [name, "--help"])
    assert (result.exit_code, f"Usage: noderotation {name}" in result.output) == (0, True)


def test_the_help_lists_all_in_their_order() -> None:
    result = CliRunner().invoke(group, ["--help"])
    lines = [line.split()[0] for line in result.output.partition("Commands:\n")[2].splitlines()]
    assert (result.exit_code, lines) == (0, list(COMMANDS))


@pytest.mark.long
def test_the_servers_load_neither_the_forecast_nor_the_simulator() -> None:
    unwanted = tuple(
        f"noderotation.{each}" for each in ("forecast", "simulator", "inputs", "output")
    )
    script = (
        "import sys, noderotation.commands.main, noderotation.commands.serve; print(*sys.modules)"
    )
    ran = subprocess.run(
        [sys.executable, "-P", "-c", script],
        env={"PYTHONPATH": str(CLI.parents[1])},
        capture_output=True,
        text=True,
        check=True,
    )
    assert [each for each in ran.stdout.split() if each.startswith(unwanted)] == []


def test_the_version_is_the_distributions(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "argv", ["noderotation", "--version"])
    result = CliRunner().invoke(group, ["--version"])
    assert (result.exit_code, result.output) == (0, f"noderotation {version('noderotation')}\n")


@pytest.mark.parametrize("given", [["nonsense"], ["--nonsense"], ["serve", "--nonsense", "1"]])
def test_wrong_use_is_exit_status_2(given: list[str]) -> None:
    assert CliRunner().invoke(group, given).exit_code == 2


@pytest.mark.parametrize(
    ("called", "shown"),
    [("/usr/bin/noderotation", "noderotation"), ("kubectl-noderotation", "kubectl noderotation")],
)
def test_it_goes_by_the_name_it_was_called(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], called: str, shown: str
) -> None:
    monkeypatch.setattr(sys, "argv", [called, "--help"])
    with pytest.raises(SystemExit) as left:
        main()
    assert (left.value.code, capsys.readouterr().out.splitlines()[0]) == (
        0,
        f"Usage: {shown} [OPTIONS] COMMAND [ARGS]...",
    )


def test_a_terminal_that_knows_no_utf_8_gets_question_marks(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    written = io.BytesIO()
    terminal = io.TextIOWrapper(written, encoding="ascii", write_through=True)
    monkeypatch.setattr(sys, "stdout", terminal)
    monkeypatch.setattr(sys, "argv", ["noderotation", "--version"])
    with pytest.raises(SystemExit):
        main()
    terminal.write("shop-m…")
    assert written.getvalue().endswith(b"shop-m?")


def test_an_output_that_is_closed_hears_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stdout", None)
    monkeypatch.setattr(sys, "argv", ["noderotation", "--version"])
    with pytest.raises(SystemExit) as left:
        main()
    assert left.value.code == 0


def test_the_docs_have_a_heading_for_each_subcommand() -> None:
    page = PAGES[Path("docs/reference/flags.md")]
    assert [name for name in COMMANDS if f"\n## `{name}`\n" not in page] == []


def test_version_is_also_a_command_and_needs_no_cluster() -> None:
    words = ["--kubeconfig", "/nowhere", "version"]
    assert CliRunner().invoke(group, words).output == CliRunner().invoke(group, "--version").output
    as_json = CliRunner().invoke(group, [*words, "-o", "json"]).output
    assert json.loads(as_json) == {"version": version("noderotation")}


@pytest.mark.long
@pytest.mark.parametrize("name", ["check", "plan", "history"])
def test_running_out_of_memory_is_no_finding(tmp_path: Path, name: str) -> None:
    dump = tmp_path / "dump.json"
    # Each {} becomes a dictionary of 64 bytes.
    dump.write_text('{"kind": "List", "items": [{"data": [' + "{}," * 8_000_000 + "{}]}]}")
    program = Path(sys.executable).with_name("noderotation")
    limited = ["/bin/sh", "-c", 'ulimit -d 300000; exec "$@"', "sh", str(program), name, str(dump)]
    done = subprocess.run(limited, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr.splitlines()[-1].startswith("Error: The command ran out of memory")
