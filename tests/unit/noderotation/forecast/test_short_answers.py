"""Each default answer fits one screen, begins with its problems, and says only what is true."""

import json
import re

import pytest

from hooks.protocol.core import parse_pod
from hooks.rotation.health.workload_keys import workload_key
from tests.support.commands.screens import on_one_screen
from tests.support.forecast.dumps import (
    KEPT,
    Object,
    at,
    budget,
    deployment,
    minimal,
    node,
    ours,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.histories import ago, healthy, record
from tests.support.hook_calls.mergepatch import merged

MINIMAL = minimal("02:00-06:00", maxAge="720h")


@pytest.fixture(autouse=True)
def small_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")


def changed(made: Object, **parts: object) -> Object:
    return dict(merged(made, parts))


def two_nodes() -> list[Object]:
    """Return a NodePool with Karpenter's defaults, under which a blocked drain never ends."""
    default = changed(
        pool(life="720h"), spec={"template": {"spec": {"terminationGracePeriod": None}}}
    )
    return [default, *(node(name, "700h", life="720h", grace=None) for name in "ab")]


def pdb(app: str, healthy: int, expected: int) -> Object:
    """Return a PDB with ``maxUnavailable: 1``."""
    counts = {"currentHealthy": healthy, "desiredHealthy": expected - 1, "expectedPods": expected}
    return budget(app, 1) | {"status": {"disruptionsAllowed": int(healthy == expected), **counts}}


def untidy_fleet() -> list[Object]:
    """Return 30 NodePools that are not protected, and that have overdue, blocked and expiring nodes."""
    objects = [policy(rotateDrifted=True, maxAge="200h", surge={"retryBackoff": "1m"})]
    for name in (f"team-{number}" for number in range(30)):
        objects += [pool(name), node(f"{name}-a", "5h", of=name), node(f"{name}-b", "9h", of=name)]
        objects += [
            pod(name, f"{name}-a", KEPT),
            pod(f"{name}-db", f"{name}-b"),
            budget(f"{name}-db"),
        ]
    return objects


@pytest.mark.parametrize("command", ["status", "status team-7", "check", "windows"])
def test_the_default_fits_one_screen_and_all_has_the_rest(command: str) -> None:
    short = run(command, *untidy_fleet())
    whole = run(f"{command} --all", *untidy_fleet())
    assert "--all" in on_one_screen(short.stdout)
    assert len(whole.stdout.splitlines()) > 23
    assert short.exit_code == whole.exit_code


def test_status_lists_the_nodepool_with_a_problem_before_thirty_quiet_ones() -> None:
    quiet = [pool(f"a-{number}") for number in range(30)]
    text = run("status", policy(), *quiet, pool("zoo"), node("z", "1h", of="zoo")).stdout
    on_one_screen(text)
    assert re.findall(r"(?m)^(a-\d+|zoo) ", text)[0] == "zoo"


def test_check_begins_with_a_fatal_finding() -> None:
    done = run("check", *untidy_fleet(), pool("zoo", life="1h"))
    assert done.exit_code == 1
    assert re.match(r"FATAL \w+ for NodePool zoo", on_one_screen(done.stdout))


def test_history_shows_every_return_before_any_explanation_or_success() -> None:
    quote = "reports CrashLoopBackOff, and its container last terminated with an error. " * 3
    returns = [
        record(
            f"back-{name}",
            "Failed",
            f"{hours}h",
            message=f"The Pod of {name} {quote}",
            times={"returned_at": ago(f"{hours}h")},
        )
        for hours, name in enumerate(("web", "cart", "till", "mail", "auth", "feed"), 2)
    ]
    rotated = (record(f"fine-{number}") for number in range(9))
    said = on_one_screen(run("history", *healthy(), *returns, *rotated).stdout)
    assert len(set(re.findall(r" back-\w+", said))) == len(returns)
    assert "median" not in said


def starting(on: str, phase: str, age: str = "2s") -> Object:
    status = {"phase": phase, "conditions": [{"type": "Ready", "status": "False"}]}
    metadata = {"name": f"web-new-{on}", "creationTimestamp": at(f"-{age}")}
    return changed(pod("web", on), metadata=metadata, status=status)


def codes_after_scale_up(*objects: Object) -> set[str]:
    new = sum(each["kind"] == "Pod" for each in objects)
    web = (
        pod("web", "a"),
        pod("web", "b"),
        pdb("web", 2, 2 + new),
        deployment("web", replicas=2 + new),
    )
    plan = planned(*two_nodes(), *web, *objects, flags="--for 31d")
    totals = filter(None, plan["comparison"]["total"].values())
    blocked = {"blocked"} if any(each["blockedDrains"] for each in totals) else set()
    return blocked | {each["code"] for each in plan["findings"] if "pod" in each}


@pytest.mark.parametrize("policies", [[], [MINIMAL]], ids=["alone", "planned"])
def test_a_starting_pod_is_no_lasting_blocker(policies: list[Object]) -> None:
    assert codes_after_scale_up(*policies, starting("a", "Pending")) == set()
    assert (
        codes_after_scale_up(*policies, starting("", "Pending"), starting("b", "Running")) == set()
    )


def test_a_pod_that_hangs_or_crashes_still_blocks() -> None:
    crash = {"name": "web", "state": {"waiting": {"reason": "CrashLoopBackOff"}}}
    crashing = changed(starting("a", "Running"), status={"containerStatuses": [crash]})
    for broken in (starting("a", "Running", age="1h"), crashing):
        assert codes_after_scale_up(broken) == {"blocked", "PDBExhausted"}


def test_a_return_that_an_old_release_recorded_names_both_suspects() -> None:
    web = pod("web", "a")
    entry = {"claim": "a", "node": "a", "at": at("-10m"), "drifted": True}
    returns = json.dumps({"moves": [entry | {"workloads": [workload_key(parse_pod(web))]}]})
    old = node("a", "300h")
    old["items"][0]["status"] |= {
        "imageID": "ami-good",
        "conditions": [{"type": kind, "status": "True"} for kind in ("Ready", "Drifted")],
    }
    status = run("status -o json", MINIMAL, pool(marks=ours(returns=returns)), old, web)
    step = json.loads(status.stdout)["pools"][0]["present"]["nextStep"]["message"]
    assert ("shop/web" in step, "new image" in step, "'ami-good'" in step) == (True, True, True)


@pytest.mark.parametrize("command", ["plan", "suggest"])
def test_a_database_without_a_way_back_is_named_beforehand(command: str) -> None:
    owner = {"kind": "StatefulSet", "name": "db", "controller": True}
    database = changed(pod("db", "a"), metadata={"name": "db-0", "ownerReferences": [owner]})
    objects = (*two_nodes(), database, pdb("db", 1, 1), pod("single", "b"))
    done = run(command, *objects, *([MINIMAL] if command == "plan" else []))
    assert {"shop/db-0", "AlwaysAllow."} <= set(done.output.split())


def test_a_plan_of_nodepool_files_promises_nothing() -> None:
    done = run("plan", pool())
    assert "expires no node" not in on_one_screen(done.stdout)
    assert done.stderr.startswith("Cannot tell")


def test_suggest_for_one_nodepool_counts_only_that_one() -> None:
    api = pool(), node("a", "100h"), pod("web", "a"), deployment("web")
    other = pool("db"), node("b", "110h", of="db"), pod("mail", "b"), deployment("mail")
    alone, beside = (
        json.loads(run("suggest --pool api -o json", *objects).stdout)["comparison"]
        for objects in (api, api + other)
    )
    assert beside == alone


def test_the_manager_of_a_streaming_worker_is_no_job() -> None:
    owner = {"kind": "Deployment", "name": "flink", "controller": True}
    worker = changed(
        pod("worker", "a", restartPolicy="Never"),
        metadata={"ownerReferences": [owner]},
        status={"startTime": at("-1h")},
    )
    manager = changed(pod("flink", "a"), metadata={"labels": {"pod-template-hash": "5d8"}})
    objects = MINIMAL, pool(), node("a", "30h"), worker, manager
    plan = planned(*objects, flags="--workload shop/flink")
    assert [move["pod"] for move in plan["selection"]["workload"]["moves"]] == ["flink-a"]
    assert " is down " in plan["answer"]
    assert any(
        "shop/worker-a" in note and "await=false" in note for note in planned(*objects)["notes"]
    )


@pytest.mark.parametrize("output", ["html", "svg"])
def test_a_page_has_no_control_characters(output: str) -> None:
    exclusion = {"start": at("1h"), "end": at("90h"), "reason": "sale\x1b[2J\u202e"}
    objects = policy(exclusions=[exclusion]), pool(), node("a\x07", "30h"), pod("web\x1b", "a\x07")
    page = run(f"plan -o {output}", *objects).stdout
    assert page.replace("\n", "").isprintable()
    assert "a\\x07" in page


@pytest.mark.parametrize("name", ["my policy", "Nightly", "a_b", "-a", "a..b", "a" * 254])
def test_check_refuses_a_name_that_the_api_server_would_refuse(name: str) -> None:
    for objects in ([changed(policy(), metadata={"name": name}), pool()], [policy(), pool(name)]):
        done = run("check -o json", *objects)
        fields = [each["field"] for each in json.loads(done.stdout)["findings"]]
        assert (done.exit_code, "metadata.name" in fields) == (1, True)


def test_status_lists_a_nodepool_without_a_policy_before_the_quiet_ones() -> None:
    names = [f"team-{number}" for number in range(30)]
    selective = changed(MINIMAL, spec={"nodePoolSelector": {"matchLabels": {"rotate": "yes"}}})
    pools = (
        changed(pool(name, life="720h"), metadata={"labels": {"rotate": "yes"}}) for name in names
    )
    nodes = (node(f"{name}-a", "5h", of=name, life="720h") for name in (*names, "zoo"))
    text = run("status", selective, *pools, pool("zoo", life="720h"), *nodes).stdout
    assert "zoo No policy" in on_one_screen(text)


def test_windows_begins_with_the_policy_that_is_suspended() -> None:
    policies = [changed(policy(), metadata={"name": f"p{number:02}"}) for number in range(12)]
    policies[-1] = changed(policies[-1], spec={"suspend": True})
    said = on_one_screen(run("windows", *policies).stdout)
    assert said.startswith("policy p11:")
    assert "12 policies" in said


def test_windows_shows_one_screen_of_many_invalid_policies() -> None:
    policies = (changed(policy(strategy="Up"), metadata={"name": f"p{n}"}) for n in range(30))
    done = run("windows", *policies)
    assert done.exit_code == 1
    assert "check --all" in on_one_screen(done.output)
