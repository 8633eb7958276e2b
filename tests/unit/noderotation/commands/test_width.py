"""No command prints a line that is wider than the terminal, and wrapped text can still be copied."""

import shlex
import textwrap

import pytest
import yaml

from noderotation.output.layout import table_lines
from noderotation.wrapping import fit_lines
from tests.support.forecast.dumps import KEPT, budget, node, pod, policy, pool, run

POOL, NODE = "general-purpose-arm64-on-demand", "ip-10-42-128-137.eu-west-1.internal"
CLUSTER = (
    pool(POOL),
    node(NODE, "30h", of=POOL),
    node("kept", "40h", of=POOL, marks=KEPT),
    pod("a", NODE),
    budget("a"),
)
COMMAND = (
    """kubectl annotate nodepool general 'example.com/why=two  words' --overwrite --context prod"""
)


@pytest.mark.parametrize("width", [50, 80])
@pytest.mark.parametrize(
    "words",
    [
        "plan",
        "plan --all",
        "plan --next-window",
        "plan --node kept",
        "plan --workload shop/a --all",
        f"plan --pool {POOL}",
        "status",
        "check",
        "windows",
    ],
)
def test_no_line_is_too_wide(words: str, width: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", str(width))
    said = "".join(run(words, *CLUSTER, *policies).stdout for policies in ([], [policy()]))
    assert max(map(len, said.splitlines())) <= width
    if words in {"plan --all", "status"}:
        assert {POOL, NODE} <= set(said.split())


@pytest.mark.parametrize("line", [f"  {COMMAND}", f"Run `{COMMAND}`. Wait."])
def test_a_shell_reads_a_wrapped_command_as_before(line: str) -> None:
    lines = [each for each in fit_lines([line], 40) if each.strip() not in {"Run", "Wait."}]
    assert max(map(len, lines)) <= 40
    (joined,) = "\n".join(lines).replace("\\\n", "").splitlines()
    assert shlex.split(joined) == shlex.split(COMMAND)


def test_a_pipe_gets_whole_records_but_a_screen_of_80_columns(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    lists = ("plan --all", "check --all", "status")
    wide = [run(words, *CLUSTER, policy()).stdout for words in lists]
    monkeypatch.delenv("COLUMNS")
    assert [run(words, *CLUSTER, policy()).stdout for words in lists] == wide
    assert max(map(len, run("plan", *CLUSTER, policy()).stdout.splitlines())) <= 80


@pytest.mark.parametrize("words", ["plan --pool nowhere", "plan --for soon"])
def test_an_error_is_wrapped(words: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "50")
    result = run(words, *CLUSTER)
    assert (result.exit_code, "Error: " in result.stderr) == (2, True)
    assert max(map(len, result.stderr.splitlines())) <= 50


def test_japanese_characters_take_two_columns() -> None:
    assert list(fit_lines(["年" * 15], 20)) == ["年" * 9, "  " + "年" * 6]


def test_a_short_command_and_a_long_name_stay_whole() -> None:
    lines = fit_lines([f"noderotation has halted. Run `noderotation resume api` on {NODE} now"], 30)
    assert list(lines) == [
        "noderotation has halted. Run",
        "  `noderotation resume api` on",
        NODE,
        "  now",
    ]


def test_wrapped_yaml_means_the_same(monkeypatch: pytest.MonkeyPatch) -> None:
    def advised() -> object:
        advice = run("check --all", policy(), pool()).stdout.partition("  spec:\n")[2]
        lines = [line for line in advice.splitlines() if line.startswith("    ")]
        return yaml.safe_load(textwrap.dedent("\n".join(lines)))["disruption"]

    wide = advised()
    monkeypatch.setenv("COLUMNS", "40")
    assert advised() == wide


def test_a_table_gives_up_long_headers_first_and_then_its_widest_column() -> None:
    header, rows = ("POOL", "WHY", "NODES DUE"), [("a", "no window opens", "1"), ("b", "-", "2")]
    assert table_lines(header, rows, 30)[:2] == [f"{'NODES':>28}", "POOL  WHY              DUE"]
    assert table_lines(header, rows, 25) == [
        "POOL  NODES DUE",
        "a     1",
        "  why: no window opens",
        "b     2",
    ]
