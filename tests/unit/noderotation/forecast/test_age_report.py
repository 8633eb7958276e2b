"""`noderotation report`: its verdict, the causes that it gives, and what it admits it cannot know."""

import csv
import io
import json
import os
from datetime import timedelta
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from click.testing import CliRunner

from hooks.history.model import BlockedBy, Gap, Interval, Successor
from noderotation.commands.main import group
from tests.support.forecast.dumps import (
    KEPT,
    Object,
    at,
    budget,
    dump,
    ours,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.histories import LIFE, ago, healthy, inventory, record, running

STATUS = {"within": 0, "over": 1, "unknown": 3}
ONLY_API = policy(nodePoolSelector={"matchLabels": {"team": "api"}})


def report(*objects: Object, flags: str = "--since 30d") -> Any:
    result = run(f"report --max-age 21d -o json {flags}", *objects)
    found = json.loads(result.stdout)
    assert result.exit_code == STATUS[found["verdict"]]
    return found


def row(found: Any, claim: str) -> Any:
    (only,) = (each for each in found["nodes"] if each["nodeClaim"] == claim)
    return only


def gaps(found: Any) -> dict[str, bool]:
    """Whether each gap can hide a node, apart from the time since the last write, which always is one."""
    return {
        gap["code"]: gap["couldHideNodeOverLimit"]
        for gap in found["gaps"]
        if gap["code"] != "Unconfirmed" or gap["couldHideNodeOverLimit"]
    }


def outage(since: str, until: str) -> tuple[Interval, ...]:
    return Interval(ago("100d"), ago(since)), Interval(ago(until), ago("1h"))


def created(obj: Object, before: str) -> Object:
    return {**obj, "metadata": {**obj["metadata"], "creationTimestamp": at(f"-{before}")}}


def test_a_clean_history_gets_a_plain_answer_without_caveats() -> None:
    result = run("report --max-age 21d", *healthy(), record("api-spot", "Interrupted", age="1d"))
    assert result.exit_code == 0
    assert result.stdout.splitlines() == [
        "No node was older than 21d. The oldest node, api-old, reached an age of 18d.",
        "The report covers 3 nodes from 2026-10-03 00:00 to 2026-11-02 00:00 UTC: 2 deleted, 1 running.",
        "1 of 1 rotation started inside a maintenance window (100 %).",
        "Nodes that were deleted without a rotation: 1 interrupted.",
        "",
        "Add --all to list the 3 nodes.",
    ]


@pytest.mark.parametrize(("age", "verdict"), [("21d", "within"), ("21d1s", "over")])
def test_the_limit_itself_is_allowed(age: str, verdict: str) -> None:
    objects = [*healthy(), record("api-a", age=age)]
    assert report(*objects)["verdict"] == verdict
    assert f"  {age} " in run("report --max-age 21d --all", *objects).stdout


def test_a_node_counts_once_and_only_rotations_in_a_window_count_towards_the_share() -> None:
    found = report(
        *healthy(),
        record("api-a", "Failed", "5h"),
        record("api-a", attempt=2, in_window=False),
        running("api-a", "18d"),
        record("api-b", "Expired", in_window=True),
        record("api-before", "Expired", ended="31d", age="25d"),
    )
    summary = found["summary"]
    assert (found["verdict"], summary["nodes"], summary["running"]) == ("within", 4, 1)
    assert (summary["rotatedInWindow"], summary["shareInWindow"]) == (1, 1 / 3)
    assert (summary["rotated"], summary["shareOfRotationsInWindow"]) == (2, 1 / 2)


def test_a_cause_whose_details_do_not_fit_is_given_once() -> None:
    blockers = [BlockedBy("Frozen", "word " * (90 + n)) for n in range(3)]
    old = (record(f"api-{n}", "Expired", age="22d", blocked_by=b) for n, b in enumerate(blockers))
    assert run("report --max-age 21d", *healthy(), *old).stdout.count("(Frozen)") == 1


def test_the_html_names_the_cluster_and_gives_each_cause_once() -> None:
    blockers = [BlockedBy("Frozen", f"Until day {n % 2}") for n in range(6)]
    old = (record(f"api-{n}", "Expired", age="22d", blocked_by=b) for n, b in enumerate(blockers))
    html = run("report --max-age 21d -o html --cluster-name prod", *healthy(), *old).stdout
    assert [html.count(text) for text in ("(Frozen)", "<p>6 nodes. ", "day 0", "day 1")] == [1] * 4
    assert "report for cluster prod (standard input)</p>" in html


def test_a_period_that_has_ended_shows_the_ages_at_its_end() -> None:
    found = report(*healthy(), record("api-a", ended="1d", age="25d"), flags="--until 6d")
    assert [each["nodeClaim"] for each in found["nodes"]] == ["api-a", "api-old"]
    old = row(found, "api-a")
    assert (found["verdict"], old["state"], old["ageSeconds"]) == ("within", "Running", 20 * 86400)


@pytest.mark.parametrize(
    ("age", "verdict", "shown"),
    [
        ("21d", "within", "19d to 21d"),
        ("22d", "unknown", "20d to 22d"),
        ("24d", "over", "22d to 24d"),
    ],
)
def test_an_end_that_was_not_observed_gives_a_range(age: str, verdict: str, shown: str) -> None:
    unseen = {"last_seen_at": ago("3d"), "drain_started_at": None}
    objects = [*healthy(), record("api-a", "Unknown", "1d", age, times=unseen)]
    found = report(*objects)
    assert (found["verdict"], gaps(found)) == (verdict, {"EndNotObserved": False})
    assert shown in run("report --max-age 21d --all", *objects).stdout


@pytest.mark.parametrize(
    ("age", "verdict"), [("9d", "within"), ("21d30m", "unknown"), ("22d", "over")]
)
def test_a_node_that_is_gone_without_a_record_is_judged_by_what_is_known(
    age: str, verdict: str
) -> None:
    found = report(
        *healthy()[:3], inventory(nodes={"api-new": "5d", "api-lost": age}), record("api-old")
    )
    assert (found["verdict"], row(found, "api-lost")["state"]) == (verdict, "NotRecorded")
    assert gaps(found) == {"EndNotRecorded": False}


@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        (healthy(since="10d"), {"NotRecording": True}),
        (healthy(pruned_before=ago("29d")), {"Pruned": True}),
        (healthy(pruned_before=ago("31d")), {}),
        (healthy(observed=outage("12d", "10d")), {"NotObserved": False}),
        # The part inside the period is short, but a node can have been created before the period.
        (healthy(observed=outage("55d", "29d")), {"NotObserved": True}),
        (healthy(observed=outage("95d", "31d")), {}),
        (healthy(observed=(Interval(ago("100d"), ago("22d")),)), {"Unconfirmed": True}),
        (healthy(gaps=(Gap(ago("3d"), ago("2d"), "NotWritten"),)), {"NotWritten": True}),
        (healthy(gaps=(Gap(ago("3d"), ago("2d"), "NotGoverned"),)), {"NotGoverned": False}),
        (healthy(gaps=(Gap(ago("25d"), None, "NotGoverned"),)), {"NotGoverned": True}),
        # A node that is created during an outage stays unseen if the NodePool then has no policy.
        (
            healthy(
                observed=outage("32d", "17d1m"), gaps=(Gap(ago("17d"), ago("6d"), "NotGoverned"),)
            ),
            {"NotObserved": False, "NotGoverned": True},
        ),
        (
            healthy(
                observed=outage("50d", "35d"), gaps=(Gap(ago("35d"), ago("20d"), "NotGoverned"),)
            ),
            {"NotGoverned": True},
        ),
        (
            healthy(
                observed=outage("32d", "18d"), gaps=(Gap(ago("17d"), ago("6d"), "NotGoverned"),)
            ),
            {"NotObserved": False, "NotGoverned": False},
        ),
        (healthy(gaps=(Gap(ago("3d"), ago("2d"), "FromTheFuture"),)), {"FromTheFuture": True}),
        ([*healthy(), inventory("deleted", gaps=(Gap(ago("25d"), None, "NotGoverned"),))], {}),
        ([*healthy(), pool("idle"), inventory("idle", observed=())], {}),
        (
            [*healthy(), created(pool("new"), "49h"), inventory("new", "2d")],
            {"NotRecording": False},
        ),
        (
            [*healthy(), created(pool("old"), "999h"), inventory("old", "2d")],
            {"NotRecording": True},
        ),
        ([*healthy(), pool("other")], {"NoInventory": True}),
        ([*healthy(), {**record("x"), "spec": {"outcome": 5}}], {"InvalidObject": True}),
        ([*healthy(), created({**record("x"), "spec": None}, "999h")], {}),
        ([*healthy(), record("api-a", attempt=2)], {"AttemptNotRecorded": False}),
        ([*healthy(), record("api-a", "Failed", age="1d")], {"EndNotRecorded": False}),
        (
            [*healthy(), record("api-a", successor=Successor("api-b"))],
            {"SuccessorNotRecorded": True},
        ),
        ([*healthy(), record("api-a", successor=Successor("api-new"))], {}),
        *(([*healthy()[:n], *healthy()[n + 1 :]], {"MissingInput": True}) for n in (2, 3, 4)),
        (healthy()[2:], {}),
    ],
)
def test_a_gap_is_declared_and_spoils_the_verdict_only_if_it_can_hide_a_node(
    objects: list[Object], expected: dict[str, bool]
) -> None:
    found = report(*objects)
    assert gaps(found) == expected
    assert found["verdict"] == ("unknown" if any(expected.values()) else "within")
    text = " ".join(run("report --max-age 21d --since 30d", *objects).stdout.split())
    assert all(gap["message"][:60] in text for gap in found["gaps"] if gap["code"] in expected)


def test_a_node_whose_record_is_still_to_be_written_has_its_exact_age() -> None:
    objects = healthy()
    entry = {"nodeClaim": "api-a", "createdAt": at("-600h"), "goneAt": at("-240h")}
    objects[3]["spec"]["nodes"]["api-a"] = entry
    found = report(*objects)
    assert (row(found, "api-a")["ageSeconds"], row(found, "api-a")["verdict"]) == (
        360 * 3600,
        "within",
    )
    assert gaps(found) == {"NotWritten": True, "EndNotRecorded": False}


def test_an_inventory_that_lags_behind_the_cluster_shows_that_noderotation_may_be_down() -> None:
    stale = healthy(observed=(Interval(ago("100d"), ago("2d")),))
    assert "was down" not in run("report --max-age 21d", *stale).stdout
    assert "was down" in run("report --max-age 21d", *stale, running("api-unseen", "1d")).stdout


@pytest.mark.parametrize(
    ("quiet_days", "flags", "verdict"),
    [(15, [], "within"), (17, [], "unknown"), (17, ["--until", "1d"], "within")],
)
def test_a_node_can_pass_the_limit_between_the_newest_timestamp_and_the_dump(
    tmp_path: Path, quiet_days: int, flags: list[str], verdict: str
) -> None:
    file = tmp_path / "dump.json"
    file.write_text(dump(*healthy()))
    saved = ago("0s").timestamp() + quiet_days * 86400
    os.utime(file, (saved, saved))
    words = ["report", str(file), "--max-age", "21d", "-o", "json", *flags]
    with patch(
        "noderotation.inputs.source.parse_at_flag", return_value=ago("0s") + timedelta(days=90)
    ):
        found = json.loads(CliRunner().invoke(group, words).stdout)
        piped = CliRunner().invoke(group, ["report", "-", *words[2:]], input=file.read_text())
    assert found["verdict"] == verdict
    assert gaps(found) == ({"DumpTimeUnknown": True} if verdict == "unknown" else {})
    assert piped.exit_code == STATUS["within" if flags else "unknown"]


@pytest.mark.parametrize("spec", [{"since": "10d"}, {"pruned_before": ago("10d")}])
def test_the_default_period_starts_where_the_history_does(spec: dict[str, Any]) -> None:
    found = report(*healthy(**spec), flags="")
    assert (found["verdict"], found["since"]) == ("within", at("-240h"))
    assert "The period is shorter than 30d" in found["notes"][0]


def test_a_pool_without_a_policy_is_marked_and_can_be_left_out() -> None:
    api = pool(life=LIFE)
    api["metadata"]["labels"] = {"team": "api"}
    objects = [ONLY_API, api, *healthy()[2:], pool("gpu"), running("gpu-a", "3d", of="gpu")]
    found = report(*objects)
    assert (found["verdict"], gaps(found)) == ("unknown", {"NoPolicy": True})
    assert [each["nodeClaim"] for each in found["nodes"] if not each["governed"]] == ["gpu-a"]
    assert report(*objects, flags="--pool api")["verdict"] == "within"
    over = report(*objects, running("gpu-b", "25d", of="gpu", life="720h"))
    assert row(over, "gpu-b")["causeMessage"] == (
        "No RotationPolicy selects the NodePool. expireAfter is 30d, which is longer than the limit."
    )


OLD = running("api-a", "25d", life="720h")


@pytest.mark.parametrize(
    ("objects", "cause", "words"),
    [
        ([record("api-a", age="25d", life="30d")], "ExpireAfterTooLong", "expireAfter is 30d"),
        ([record("api-a", age="21d5m", life="30d")], "SlowDrain", "at the age of 20d23h"),
        ([record("api-a", "Expired", age="21d8m", life="21d")], "Expired", "expired"),
        (
            [record("api-a", "Expired", age="22d", blocked_by=BlockedBy("Frozen", "Until Friday"))],
            "Frozen",
            "Until Friday.",
        ),
        (
            [
                record("api-a", "Failed", "3d", message="No capacity"),
                record("api-a", "Expired", age="22d"),
            ],
            "AttemptsFailed",
            "No capacity.",
        ),
        ([record("api-a", ended="1d", age="140d", life="200d")], "BeforeRecording", "200d"),
        (
            [OLD, record("api-a", "Failed", "1d", "24d", message="Late")],
            "ExpireAfterTooLong",
            "Late.",
        ),
        ([OLD], "ExpireAfterTooLong", "expireAfter is 30d"),
        ([running("api-a", "25d")], "Overdue", "Karpenter has not deleted it"),
        ([running("api-a", "25d", life="720h", marks=KEPT)], "OptedOut", "do-not-disrupt"),
        ([OLD, pod("db", "api-a"), budget("db")], "DisruptionNotAllowed", "shop/db"),
        ([OLD, policy(suspend=True)], "Suspended", "suspended"),
        ([OLD, policy(zone="Mars")], "PolicyInvalid", "invalid"),
    ],
)
def test_a_node_over_the_limit_has_its_cause(objects: list[Object], cause: str, words: str) -> None:
    found = report(*healthy(), *objects)
    assert (found["verdict"], row(found, "api-a")["cause"]) == ("over", cause)
    assert words in row(found, "api-a")["causeMessage"]
    assert words in " ".join(run("report --max-age 21d", *healthy(), *objects).stdout.split())


def test_a_frozen_pool_explains_its_running_nodes() -> None:
    frozen = pool(marks=ours(freeze=at("48h")), life=LIFE)
    assert row(report(policy(), frozen, *healthy()[2:], OLD), "api-a")["cause"] == "Frozen"


def test_without_a_limit_the_ages_are_shown_and_nothing_is_judged() -> None:
    result = run("report", *healthy(), OLD)
    assert result.exit_code == 0
    assert result.stdout.startswith("The oldest node, api-a, reached an age of 25d. Add --max-age")
    assert json.loads(run("report -o json", *healthy()).stdout)["verdict"] is None


def test_the_csv_has_a_row_for_each_node_and_leaves_the_gaps_to_standard_error() -> None:
    result = run("report --max-age 21d --since 30d -o csv", *healthy(since="10d"), OLD)
    rows = list(csv.DictReader(io.StringIO(result.stdout)))
    assert [(each["nodeClaim"], each["ageSeconds"], each["verdict"]) for each in rows] == [
        ("api-a", "2160000", "over"),
        ("api-old", "1555200", "within"),
        ("api-new", "432000", "within"),
    ]
    assert result.exit_code == 1
    assert "The history begins at 2026-10-23 00:00 UTC." in result.stderr
