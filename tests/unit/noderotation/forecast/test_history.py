"""`noderotation history`: what it selects, what it says first, and that it fits on a screen."""

import csv
import io
import json
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from hooks.history.model import BlockedBy, Interval, Successor
from noderotation.commands.main import group
from noderotation.output.history.spreadsheet import to_csv
from tests.support.forecast.dumps import Object, dump, run
from tests.support.forecast.histories import ago, busy_night, healthy, inventory, record

WEB = ("Deployment shop/web",)
NIGHT = [
    *healthy(),
    record("api-a", "Failed", "9h", "19d18h", message="No node was ready.", workloads=WEB),
    record(
        "api-a", "Rotated", "3h", "20d", attempt=2, workloads=WEB, successor=Successor("api-new")
    ),
    record("batch-b", "Expired", "5h", of="batch", blocked_by=BlockedBy("Frozen", "Until Friday.")),
    record("batch-c", "Consolidated", "3d", of="batch"),
]


def said(words: str, *objects: Object) -> str:
    """The output with each run of spaces and line breaks as one space."""
    return " ".join(run(words, *objects).output.split())


def selected(flags: str) -> list[str]:
    found: Any = json.loads(run(f"history -o json {flags}", *NIGHT).stdout)
    return [f"{each['node']['nodeClaim']} {each['outcome']}" for each in found["records"]]


@pytest.mark.parametrize(
    "command", ["history", "history --node api-a", "history -o json", "report"]
)
def test_the_forced_pods_of_a_rotation_are_named(command: str) -> None:
    assert "shop/db-0" in said(command, *healthy(), record("api-a", forced_pods=("shop/db-0",)))


def test_the_summary_comes_first_and_what_went_wrong_before_the_rest() -> None:
    result = run("history", *NIGHT)
    assert result.exit_code == 0
    assert result.stdout.splitlines()[0] == (
        "From 2026-11-01 00:00 to 2026-11-02 00:00 UTC: 2 rotated, 1 failed, 1 expired."
    )
    text = " ".join(result.stdout.split())
    order = [
        "(Frozen). Until Friday.",
        "batch-b",
        "No node was ready.",
        "Rotated Sun 21:00",
        "api-old",
    ]
    assert sorted(order, key=text.index) == order
    assert "batch-c" not in text


@pytest.mark.long
@pytest.mark.parametrize("width", [80, 100])
@pytest.mark.parametrize(
    "words", ["history", "report --max-age 21d", "report --since 200d", "report --image ami-new"]
)
def test_a_busy_night_fits_on_one_screen(
    words: str, width: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", str(width))
    lines = run(words, *busy_night(), {**record("api-bad"), "spec": {}}).stdout.splitlines()
    assert len(lines) < 24
    assert max(map(len, lines)) <= width
    assert any("--all" in line for line in lines)


def test_the_rows_shown_and_the_rows_left_out_add_up() -> None:
    night = busy_night()
    lines = run("history", *night).stdout.splitlines()
    shown = sum(" node-of-" in line for line in lines)
    assert f"Add --all to see {210 - shown} more records." in lines
    assert run("history --all", *night).stdout.count(" node-of-") == 210


def test_a_rare_failure_is_not_pushed_out_by_a_common_one() -> None:
    rare = record("api-rare", "Failed", "23h", message="The quota is exhausted.")
    assert "The quota is exhausted." in said("history", *busy_night(), rare)


@pytest.mark.parametrize(
    ("flags", "expected"),
    [
        ("--since 4h", ["api-a Rotated", "api-old Rotated"]),
        ("--since 90d --until 2d", ["batch-c Consolidated"]),
        ("--since 2026-10-29 --pool batch", ["batch-c Consolidated", "batch-b Expired"]),
        ("--outcome failed --outcome Expired", ["api-a Failed", "batch-b Expired"]),
        ("--workload shop/web", ["api-a Failed", "api-a Rotated"]),
        ("--workload shop/web-5d8f7c9b6-x7k2p", ["api-a Failed", "api-a Rotated"]),
        ("--node batch-c", ["batch-c Consolidated"]),
        ("--node node-of-batch-c", ["batch-c Consolidated"]),
        ("--node node-of-batch-c.eu-central-1.compute.internal", ["batch-c Consolidated"]),
        ("--until 2026-11-02T01:00 --timezone Asia/Tokyo", ["api-a Failed"]),
        ("--until 2026-11-01T16:00Z --timezone Asia/Tokyo", ["api-a Failed"]),
    ],
)
def test_flags_select_records(flags: str, expected: list[str]) -> None:
    assert selected(flags) == expected


def test_a_node_shows_all_its_attempts_with_their_details() -> None:
    text = said("history --node api-a --timezone Europe/Berlin", *NIGHT)
    for part in (
        "NodeClaim api-a of NodePool api was deleted at the age of 20d: Rotated.",
        "Image ami-old",
        "Attempt 1: Failed (reason Age, Surge, inside a window) Message No node was ready.",
        "started 2026-11-01 21:48:00, successor ready 21:52:00, drain started 21:52:00, ended 22:00:00",
        "Successor api-new Workloads Deployment shop/web",
    ):
        assert part in text
    assert "has no record" not in text
    assert "An earlier attempt has no record." in said(
        "history --node api-a", *healthy(), NIGHT[-3]
    )
    assert "is running, and is 5d old" in said("history --node api-new", *NIGHT)
    assert "Replaced api-a at 2026-11-01 21:00 UTC" in said("history --node api-new", *NIGHT)


def test_the_earliest_of_many_attempts_make_room_for_the_latest() -> None:
    tries = [
        record("api-x", "Failed", f"{30 - n}h", f"{400 + n}h", attempt=n) for n in range(1, 21)
    ]
    text = run("history --node api-x", *healthy(), *tries).stdout
    assert len(text.splitlines()) < 24
    assert "Attempt 20:" in text
    assert f"Add --all to see {20 - text.count('Attempt ')} earlier records." in text
    assert run("history --node api-x --all", *healthy(), *tries).stdout.count("Attempt ") == 20


@pytest.mark.parametrize(("written", "is_doubted"), [("13s", False), ("2h", True)])
def test_a_history_that_was_just_written_suggests_no_outage(written: str, is_doubted: bool) -> None:
    text = said("history", inventory(observed=(Interval(ago("100d"), ago(written)),)))
    assert ("or noderotation was down" in text) == is_doubted


def test_a_quiet_night_points_to_the_latest_record_and_to_an_outage() -> None:
    observed = (Interval(ago("100d"), ago("9h")), Interval(ago("2h"), ago("1h")))
    text = said("history", inventory(observed=observed), record("api-a", ended="50h"))
    assert "nothing is recorded" in text
    assert "The latest record is from 2026-10-30 22:00 UTC. Add --since 3d to see it." in text
    assert "may have been down from 2026-11-01 15:00 to 2026-11-01 22:00 UTC" in text


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("history --pool bacth", "no NodePool named 'bacth'. The closest names are 'batch'"),
        ("report --pool bacth", "no NodePool named 'bacth'. The closest names are 'batch'"),
        ("history --node api-odl", "The closest names are 'api-old'"),
        ("history --workload web", "The closest names are 'shop/web'"),
        ("history --outcome Done", "'Done' is not one of"),
        ("history --since yesterday", "'yesterday' is not a time. Write a duration"),
        ("history --since -3h", "'-3h' is not a time"),
        ("history --since 1h --until 2h", "is after the end of the period"),
        ("history --timezone Berlin", "Write Europe/Berlin"),
        ("report --max-age 21", "--max-age"),
        ("report --max-age 0s", "'0s' is less than one second"),
    ],
)
def test_bad_flags_are_refused_with_advice(words: str, message: str) -> None:
    result = run(words, *NIGHT)
    assert (result.exit_code, result.stdout) == (2, "")
    assert message in result.stderr


def test_a_workload_that_no_rotation_moved_is_a_valid_question() -> None:
    result = run("history --workload shop/wbe", *NIGHT)
    text = " ".join(result.stdout.split())
    assert result.exit_code == 0
    for part in ("no rotation that moved this workload", "that Karpenter moved", "'shop/web'"):
        assert part in text


def test_histories_that_begin_at_different_times_are_named() -> None:
    objects = [inventory(since="5h"), inventory("batch", "2h"), record("api-a")]
    assert (
        "The history begins at 2026-11-01 22:00 UTC for NodePool batch, and at 2026-11-01 19:00 UTC"
        " for NodePool api."
    ) in said("history", *objects)


def test_files_without_a_history_are_refused_with_the_command_that_saves_one() -> None:
    result = run("history", *healthy()[:2])
    assert result.exit_code == 2
    assert "kubectl get nodeinventories," in result.stderr


def test_overlapping_old_dumps_are_read_once_and_at_their_own_time(tmp_path: Path) -> None:
    for name in ("monday.json", "tuesday.json"):
        (tmp_path / name).write_text(dump(inventory(), record("api-a")).replace("2026-", "2021-"))
    found = json.loads(CliRunner().invoke(group, ["history", str(tmp_path), "-o", "json"]).stdout)
    assert (found["until"], found["outcomes"]) == ("2021-11-01T23:00:00Z", {"Rotated": 1})
    assert "counts as now" in found["notes"][0]


@pytest.mark.parametrize(
    "text",
    [
        *("=1+1", "+1", "-1", "@SUM(A1)", "\t=1", "\r=1", "  =1", "\uff1d1", "'quoted"),
        *("1e5", "007", "1-2", "2026-01-02", "10.0.0.1", "mar-1", "Dec2026", "TRUE", "#N/A"),
    ],
)
def test_text_that_a_spreadsheet_would_convert_gets_an_apostrophe(text: str) -> None:
    assert list(csv.reader(io.StringIO(to_csv(["name"], [[text]]))))[1][0].startswith("'")


def test_other_cells_are_only_quoted() -> None:
    row = to_csv([], [["marketing-1", 'a, "b"', "", None, 5, True, "x;=1", "two\nlines"]])
    assert row == '\nmarketing-1,"a, ""b""",,,5,true,x;\'=1,two\\nlines\n'


@pytest.mark.parametrize(
    "words",
    [
        *("history --all", "history --node =cmd", "history -o csv", "history --node nothing"),
        *(f"report --max-age 1d --all -o {form}" for form in ("text", "csv", "html")),
    ],
)
def test_hostile_names_and_messages_stay_text(words: str) -> None:
    evil = "<img src=x>\x1b[2J\x07\u202e\r\n"
    objects = [
        record("=cmd", "Expired", of=evil, message=evil, blocked_by=BlockedBy(evil, evil)),
        record(evil, workloads=(evil,), reason=evil),
        {**record("x"), "metadata": {"name": evil}, "spec": {}},
    ]
    output = run(words, *healthy(), *objects).output
    assert "cmd" in output or "closest" in output
    assert output.replace("\n", "").isprintable()
    if "html" in words:
        assert "<img" not in output
        assert "&lt;img src=x&gt;" in output
    if "csv" in words:
        assert "'=cmd" in output
