"""``plan`` promises no more than it knows, and answers the question that was asked."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from noderotation.commands.main import group
from tests.support.forecast.dumps import (
    KEPT,
    NO_DRIFT,
    Object,
    at,
    dump,
    node,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.overlays import said, stored
from tests.support.hook_calls.mergepatch import merged

RULES = policy(strategy="MoveFirst", rotateDrifted=True)
CLUSTER = RULES, pool(disruption=NO_DRIFT), node("a", "300h")


def worker(age: str) -> Object:
    owner = {
        "apiVersion": "flink.apache.org/v1",
        "kind": "FlinkCluster",
        "name": "f",
        "controller": True,
    }
    made = pod("stream", "a", restartPolicy="Never")
    return dict(
        merged(
            made, {"metadata": {"ownerReferences": [owner]}, "status": {"startTime": at(f"-{age}")}}
        )
    )


def test_the_date_of_a_streaming_workers_node_does_not_recede() -> None:
    plans = [
        planned(*CLUSTER, worker(age), flags="--new-image --for 30d")
        for age in ("13h", "50h", "99h")
    ]
    assert len({plan["rotations"][0]["start"] for plan in plans}) == 1
    assert [each["lastChance"] for each in plans[0]["rotations"]] == [True, True]
    assert "noderotation.io/await=false" in plans[0]["notes"][0]


def test_a_date_that_depends_on_a_young_pod_says_so() -> None:
    assert "assumes that their Jobs finish" in said(run("plan --new-image", *CLUSTER, worker("1h")))
    done = run("plan --new-image --by 2d", *CLUSTER, worker("1h"))
    assert (done.exit_code, said(done)[:12]) == (3, "Cannot tell:")
    assert "will stay until about Sat 2026-11-14" in said(done)
    assert run("plan --new-image --by 2d --job-time 1h", *CLUSTER, worker("1h")).exit_code == 0


def test_a_slow_pod_is_down_for_as_long_as_it_last_took_to_start() -> None:
    ready = {"type": "Ready", "status": "True", "lastTransitionTime": at("-53m")}
    slow = merged(pod("java", "a"), {"status": {"startTime": at("-1h"), "conditions": [ready]}})
    text = said(run("plan --for 14d --workload shop/java", *CLUSTER, slow))
    assert (
        text.index("for about 7m")
        < text.index("With Karpenter alone")
        < text.index("for about 12m")
    )


@pytest.mark.parametrize(
    "flags", ["", "-n shop", "--workload shop/web", "-o json", "-o markdown", "-o html"]
)
def test_a_calm_plan_of_nodes_that_never_expire_points_to_the_next_image(flags: str) -> None:
    machine = node("a", "300h")
    machine["items"][0]["spec"]["expireAfter"] = "Never"
    objects = pool(life="Never"), machine, pod("web", "a")
    assert "--new-image" in run(f"plan {flags}", *objects).stdout
    assert "next machine image" not in said(run(f"plan --new-image {flags}", *objects))


@pytest.mark.parametrize(("by", "status", "word"), [("1d", 0, "Yes:"), ("1h", 1, "No:")])
@pytest.mark.parametrize("flag", ["--new-image", ""])
def test_a_deadline_applies_to_drifted_nodes(flag: str, by: str, status: int, word: str) -> None:
    machine = node("a", "300h")
    if not flag:
        machine["items"][0]["status"]["conditions"].append({"type": "Drifted", "status": "True"})
    done = run(f"plan {flag} --by {by}", *CLUSTER[:2], machine)
    assert (done.exit_code, done.output.split()[0]) == (status, word)


def test_a_deadline_does_not_request_drifted_nodes_that_the_policy_leaves_alone() -> None:
    done = run("plan --new-image --by 2d", policy(), *CLUSTER[1:])
    assert (done.exit_code, "rotateDrifted" in done.stdout) == (1, True)


@pytest.mark.parametrize(
    ("flags", "status"),
    [("", 1), ("-n ml", 1), ("-n mail", 1), ("-n shop", 0), ("--workload shop/web", 0)],
)
def test_only_the_teams_that_cause_an_expiry_or_suffer_from_it_fail(
    flags: str, status: int
) -> None:
    blocker = merged(pod("train", "a", KEPT), {"metadata": {"namespace": "ml"}})
    single = merged(pod("smtp", "a"), {"metadata": {"namespace": "mail"}})
    rules = policy(safety={"onLastChance": "Expire"})
    objects = pool(), node("a", "40h"), node("b", "300h"), pod("web", "a"), pod("web", "b")
    assert run(f"plan --for 3d {flags}", rules, *objects, blocker, single).exit_code == status


@pytest.mark.parametrize("kind", ["Rotationpolicy", "rotationPolicy", "RotationPolicies"])
def test_windows_names_a_miscased_kind(kind: str) -> None:
    done = run("windows", policy(), policy() | {"kind": kind, "metadata": {"name": "second"}})
    assert "Did you mean kind: RotationPolicy?" in said(done)


@pytest.mark.parametrize(
    "command", ["plan", "check", "suggest", "windows", "status", "history", "report"]
)
@pytest.mark.parametrize("made", [pool(), stored(pool()), policy(), {"policies": {}}])
def test_deep_nesting_gives_no_traceback(tmp_path: Path, command: str, made: Object) -> None:
    deep = json.dumps(made | {"spec": "DEEP"}).replace('"DEEP"', '{"a":' * 900 + "1" + "}" * 900)
    (file := tmp_path / "deep.json").write_text(
        dump(stored(policy()), stored(pool()), node("a", "9h")) + deep
    )
    done = CliRunner().invoke(group, [command, "-f", str(file)], catch_exceptions=False)
    if "uid" not in made.get("metadata", ()):
        assert (done.exit_code, "deep.json: The input is nested too deeply" in said(done)) == (
            2,
            True,
        )
