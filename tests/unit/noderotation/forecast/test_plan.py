"""``noderotation plan``: its outputs, and input that is partial, old, foreign or too large."""

import json
import os
from collections.abc import Callable
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from noderotation.commands.main import group
from noderotation.forecast.model.engine import causes
from noderotation.inputs import documents, text_values
from tests.support.forecast.dumps import (
    EXAMPLE,
    at,
    dump,
    node,
    ours,
    planned,
    pod,
    policy,
    pool,
    run,
)

ROOT, GOLDEN = EXAMPLE.parents[1], Path(__file__).parent / "golden"
WORLD = (policy(), pool(), node("a", "20h"))


def plan(*flags: str, text: str = "") -> Result:
    return CliRunner().invoke(group, ["plan", *flags], input=text, catch_exceptions=False)


@pytest.mark.parametrize(
    ("flags", "file"),
    [
        ("--for 8d --all", GOLDEN / "fleet.txt"),
        ("--for 8d --output json", GOLDEN / "fleet.json"),
        ("--for 2d --failure-rate 0.5 --output json", GOLDEN / "failures.json"),
        ("--for 8d --output svg", GOLDEN / "fleet.svg"),
    ],
)
def test_the_example_is_planned_as_recorded(flags: str, file: Path) -> None:
    """``NODEROTATION_REWRITE=1`` records them anew."""
    said = plan(str(EXAMPLE), "--at", at("16h"), *flags.split()).stdout
    if os.environ.get("NODEROTATION_REWRITE"):
        file.write_text(said, encoding="utf-8")
    assert said == file.read_text(encoding="utf-8")


def test_the_docs_tell_every_reason() -> None:
    text = (ROOT / "docs" / "reference/reasons.md").read_text()
    assert [code for code in causes.EXPLANATIONS if f"`{code}`" not in text] == []


@pytest.mark.parametrize("output", ["text", "json", "html", "svg"])
def test_the_exit_status_tells_of_a_miss_and_of_a_fatal_finding(output: str) -> None:
    worlds = (WORLD, WORLD[:2], (*WORLD, node("b", "1h")), (*WORLD, policy(zone="Nowhere")))
    assert [run(f"plan --for 3h --output {output}", *each).exit_code for each in worlds] == [
        0,
        0,
        1,
        1,
    ]


def test_what_is_lacking_or_foreign_is_said() -> None:
    claim = node("a", "20h")["items"][0]
    foreign = {"apiVersion": "longhorn.io/v1beta2", "kind": "Node", "metadata": {"name": "a"}}
    made = planned(policy(), pool(), claim, foreign)
    assert made["summary"]["rotations"] == 1
    assert made["notes"] == [
        (
            "The input contains no Nodes, so the forecast cannot tell which Nodes are not Ready or have"
            " the do-not-disrupt annotation."
        ),
        (
            "The input contains no Pods, so the forecast cannot tell how much capacity a new node needs"
            " or which Pods block a drain."
        ),
        "Ignored 1 object of kind Node, because this command does not need such objects.",
    ]


def test_a_pool_that_no_policy_selects_is_no_miss() -> None:
    made = planned(*WORLD, policy(nodePoolSelector={"matchLabels": {"other": "yes"}}))
    assert made["missed"] == []
    assert "NodePool api is not rotated, because no policy selects it." in made["notes"]


def test_an_old_dump_is_planned_from_its_newest_time() -> None:
    text = dump(policy(), pool(), node("a", "-9000h"), node("b", "-9100h"))
    made = json.loads(plan("-", "--output", "json", text=text).stdout)
    assert (made["at"], made["missed"]) == (at("-9336h"), [])
    assert (
        f"The forecast starts at {at('-9336h')}, the newest timestamp in the files"
        in made["notes"][0]
    )


@pytest.mark.parametrize(
    ("flags", "said"),
    [
        ("--for 0s", "from 1s to 1100d"),
        ("--for 5000d", "'5000d' is out of range"),
        ("--for soon", "'soon'"),
        ("--drain -1m", "from 0s to"),
        ("--failure-rate 10", "use 0.1 for 10 %"),
        ("--failure-rate nan", "nan is not a fraction"),
    ],
)
def test_wrong_flags(flags: str, said: str) -> None:
    done = run(f"plan {flags}", *WORLD)
    assert (done.exit_code, done.stdout) == (2, "")
    assert said in done.stderr


UNUSABLE: dict[str, Callable[[], str]] = {
    "No NodePool was found in": lambda: "[]",
    "is not a Kubernetes object": lambda: "[[1]]",
    "Node : metadata": lambda: dump(*WORLD, {"apiVersion": "v1", "kind": "Node", "metadata": 7}),
    "Pod : ": lambda: dump(*WORLD, pod("web", "a") | {"metadata": None}),
    "Choose a shorter period with --for": lambda: dump(
        policy(), pool(life="1s"), node("a", "1s", life="1s")
    ),
    "Export the objects with `kubectl get -o json`": lambda: (
        "a: b\n" * (text_values.MAX_YAML_BYTES // 4)
    ),
    "so it is cut off": lambda: '{"items": [' + " " * text_values.MAX_YAML_BYTES,
}


@pytest.mark.slow_except(
    "No NodePool was found in", "is not a Kubernetes object", "Node : metadata", "Pod : "
)
@pytest.mark.parametrize("said", UNUSABLE)
def test_files_that_give_no_plan(said: str) -> None:
    done = plan("-", text=UNUSABLE[said]())
    assert (done.exit_code, done.stdout) == (2, "")
    assert said in done.stderr


def test_a_file_over_the_limit_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(documents, "MAX_JSON_BYTES", 2**20)
    assert "is larger than 1 MiB" in plan("-", text=dump(*WORLD) + " " * 2**20).stderr


def test_names_cannot_steer_a_terminal() -> None:
    said = run("plan --all", policy(), pool(), node("a\x1b[2J\nb", "20h")).stdout
    assert r"a\x1b[2J\nb" in said


def test_windows_that_say_the_same_are_one_line() -> None:
    asked = pool(marks=ours(due_before=at("0s")))
    told = run("plan --all --for 10d", policy(suspend=True), asked, node("a", "300h")).stdout
    assert told.count("9 more windows have the same numbers, up to ") == 1


def test_a_fallback_that_is_refused_is_not_planned_and_holds_no_surge() -> None:
    sick = {"status": {"conditions": [{"type": "NodeRegistrationHealthy", "status": "False"}]}}
    governing = policy("00:00-01:00", surge={"forcefulFallback": {"enabled": True}})
    world = governing, pool() | sick, node("late", "70m"), node("next", "20h")
    (now,) = json.loads(run("status --output json", *world).stdout)["pools"]
    made = planned(*world)
    assert (now["reason"], made["summary"]["missed"], made["summary"]["fallbacks"]) == (
        "RotationStarted",
        1,
        0,
    )
    assert "NodeRegistrationHealthy" in json.dumps(made)
