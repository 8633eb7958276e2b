"""`noderotation report --image`, which must never call an image gone without proof."""

import csv
import io
import json
from pathlib import Path
from typing import Any

import pytest

from hooks.history.model import Interval, Successor
from tests.support.forecast.dumps import Object, at, budget, ours, pod, pool, run
from tests.support.forecast.histories import ago, healthy, inventory, record, running
from tests.support.forecast.served import run_on, serving

STATUS = {"gone": 0, "neverSeen": 0, "running": 1, "unknown": 3}
OLD = running("api-a", "9d", image="ami-old")
OUTAGE = (Interval(ago("100d"), ago("150m")), Interval(ago("90m"), ago("10m")))


def report(*objects: Object, flags: str = "") -> Any:
    result = run(f"report --image ami-old -o json {flags}", *objects)
    found = json.loads(result.stdout)
    assert result.exit_code == STATUS[found["images"][0]["state"]]
    return found


@pytest.mark.parametrize("flags", ["", "--since 1h", "--until 2h"])
def test_the_last_end_is_given_whatever_the_start_of_the_period(flags: str) -> None:
    found = report(*healthy(), record("api-b", ended="50d"), flags=flags)
    assert found["answer"] == (
        "Image ami-old is gone. Its last node, api-old, was deleted at 2026-11-01 21:00 UTC."
    )
    assert found["images"][0]["lastEndedAt"] == at("-3h")


@pytest.mark.parametrize(
    ("objects", "cause"),
    [
        ([*healthy(), OLD], "NotReplaced"),
        ([*healthy(), OLD, pod("db", "api-a"), budget("db")], "DisruptionNotAllowed"),
        ([*healthy(), running("api-a", "9d", image="ami-old", deleted="-1h")], "Draining"),
        # The user's clock is behind the cluster's.
        ([*healthy(), running("api-a", "-1m", image="ami-old")], "NotReplaced"),
        ([pool(), OLD], "NoPolicy"),
    ],
)
def test_every_nodeclaim_with_the_image_still_runs_it(objects: list[Object], cause: str) -> None:
    found = report(*objects)
    assert found["answer"] == "1 node still runs image ami-old."
    assert [(n["nodeClaim"], n["cause"]) for n in found["nodes"] if n["cause"]] == [
        ("api-a", cause)
    ]


@pytest.mark.parametrize(
    ("objects", "flags", "words"),
    [
        ([*healthy(), running("api-a", "1d", image="")], "", "The image is not known"),
        ([*healthy(), record("api-a"), OLD], "", "the NodeClaim is still listed"),
        ([pool(), inventory(), record("api-old")], "", "The input contains no NodeClaim"),
        ([*healthy(), OLD["items"][1]], "", "no NodeClaim for 1 node: api-a"),
        ([*healthy(), pool("b") | {"status": {"nodes": 2}}], "", "these NodePools count: b"),
        ([*healthy(), record("api-a", "Failed")], "", "does not show its deletion"),
        ([*healthy(), inventory("b", nodes={"b-1": "1d"})], "", "b-1"),
        ([*healthy(), record("api-a", successor=Successor("api-b", "", "ami-old"))], "", "api-b"),
        (healthy(observed=OUTAGE), "--until 2h", "may have been down"),
        ([*healthy(), pool("other")], "--until 2h", "no history for NodePool other"),
    ],
)
def test_without_proof_the_report_cannot_tell(
    objects: list[Object], flags: str, words: str
) -> None:
    result = run(f"report --image ami-old {flags}", *objects)
    assert result.exit_code == 3
    assert result.stdout.startswith("Cannot tell whether any node still runs image ami-old.")
    assert words in " ".join(result.stdout.split())


def test_a_nodeclaim_that_was_not_launched_runs_no_image() -> None:
    claim = running("api-a", "1m")["items"][0]
    claim["status"] = {"conditions": [{"type": "Launched", "status": "Unknown"}]}
    assert report(*healthy(), claim)["verdict"] == "within"


@pytest.mark.parametrize("objects", [healthy(observed=OUTAGE), [*healthy(), pool("other")]])
def test_a_later_gap_leaves_only_the_time_of_the_last_end_in_doubt(objects: list[Object]) -> None:
    found = report(*objects)
    assert "is gone. Its last known node" in found["answer"]
    assert found["images"][0]["lastIsCertain"] is False


def test_an_earlier_time_counts_the_nodes_that_have_ended_since() -> None:
    assert report(*healthy(), flags="--until 4h")["images"][0]["running"] == 1


@pytest.mark.parametrize("flags", ["--pool api", "--until 2h"])
def test_nodes_outside_the_question_are_pointed_out(flags: str) -> None:
    other = [pool("b"), inventory("b"), running("b-1", "1h", of="b", image="ami-old")]
    found = report(*healthy(), *other, flags=flags)
    assert found["verdict"] == "within"
    assert "still on 1 node outside" in found["notes"][0]


@pytest.mark.parametrize("form", ["text", "json", "csv", "html"])
def test_a_typo_is_not_called_gone_and_the_known_images_are_shown(form: str) -> None:
    result = run(f"report --image ami-odl -o {form}", *healthy(), OLD)
    assert (result.exit_code, "ami-odl is gone" in result.output) == (0, False)
    assert "the history has no node that ran it" in result.output
    assert "ami-old" in result.output


@pytest.mark.parametrize("value", ["", "ami-a,ami-b", "ami-*"])
def test_a_value_that_cannot_be_one_image_is_refused(value: str) -> None:
    result = run(f"report --image={value}", *healthy())
    assert (result.exit_code, "is not one image ID" in result.stderr) == (2, True)


@pytest.mark.parametrize(
    ("flags", "status", "first", "second"),
    [
        ("--image ami-old --image ami-new", 1, "1 node still runs", "Image ami-old is gone"),
        ("--image ami-old --max-age 21d", 0, "Image ami-old is gone", "No node was older"),
        ("--image ami-old --max-age 9d", 1, "1 of 2 nodes was older", "Image ami-old is gone"),
        ("--image ami-new --max-age 21d --since 200d", 1, "1 node still runs", "Cannot tell"),
    ],
)
def test_the_worst_of_several_answers_comes_first(
    flags: str, status: int, first: str, second: str
) -> None:
    result = run(f"report {flags}", *healthy())
    lines = result.stdout.splitlines()
    assert result.exit_code == status
    assert (lines[0][: len(first)], lines[1][: len(second)]) == (first, second)


def test_the_csv_has_only_the_nodes_of_the_image() -> None:
    rows = csv.DictReader(io.StringIO(run("report --image ami-old -o csv", *healthy(), OLD).stdout))
    assert [(n["nodeClaim"], n["verdict"]) for n in rows] == [
        ("api-old", "within"),
        ("api-a", "over"),
    ]


def test_the_csv_has_the_last_node_even_if_it_precedes_the_period() -> None:
    assert "api-old," in run("report --image ami-old --since 1h -o csv", *healthy()).stdout


@pytest.mark.parametrize("image", ["ami-ne", "AMI-NEW", "new", "ami-n..."])
def test_a_part_of_a_running_images_id_proves_nothing(image: str) -> None:
    result = run(f"report --image {image}", *healthy())
    assert (result.exit_code, "Did you mean ami-new?" in result.stdout) == (3, True)


def test_an_unrelated_image_is_no_typo() -> None:
    result = run("report --image ami-12345", *healthy())
    assert (result.exit_code, "Did you mean" in result.stdout) == (0, False)
    assert "Images in use: ami-new (1 node)." in result.stdout


def test_a_node_that_outlives_its_nodeclaim_is_found_in_the_cluster(tmp_path: Path) -> None:
    with serving([*healthy(), OLD["items"][1]]) as server:
        assert run_on(server, tmp_path, "report --image ami-old").startswith("Cannot tell")


@pytest.mark.parametrize(
    ("nodepool", "words"),
    [
        (pool(), "`noderotation rotate api --image ami-old`"),
        (pool(marks=ours(due_before=at("-1h"))), "`noderotation status`"),
        (
            pool(limits={"nodes": "2"}) | {"status": {"resources": {"nodes": "2"}}},
            "NodePool api needs a higher limit for nodes",
        ),
    ],
)
def test_the_advice_fits_the_nodepool(nodepool: Object, words: str) -> None:
    others = [each for each in healthy() if each["kind"] != "NodePool"]
    assert words in " ".join(run("report --image ami-old", nodepool, *others, OLD).stdout.split())


@pytest.mark.parametrize("question", ["--image ami-old", "--max-age 8d"])
def test_a_blocker_is_also_found_in_the_cluster(question: str, tmp_path: Path) -> None:
    # The reader always loads the first NodeClaim, so the blocked one must come later.
    blocked = [running("api-z", "9d", image="ami-old"), pod("db", "api-z"), budget("db")]
    with serving([*healthy(), *blocked]) as server:
        nodes = json.loads(run_on(server, tmp_path, f"report {question} -o json"))["nodes"]
    assert [n["cause"] for n in nodes if n["nodeClaim"] == "api-z"] == ["DisruptionNotAllowed"]
