"""Tests the policies, the NodePool changes and the verdict of ``noderotation suggest``."""

import json
import os
import shlex
from random import Random

import pytest
import yaml
from click.testing import Result

from hooks.protocol.policy import parse_policy
from hooks.rotation.model.policy import Policy
from noderotation.output.compact_yaml import yaml_lines
from noderotation.output.suggest.manifest import manifest_of
from tests.support.forecast.dumps import (
    EXAMPLE,
    KEPT,
    Object,
    at,
    budget,
    minimal,
    node,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.large_fleet import large_fleet
from tests.support.forecast.safety import job_pod
from tests.support.forecast.suggestions import (
    HOUR,
    a_pool,
    drifted,
    governing,
    labelled,
    limited,
    nodes,
    prose,
    settings,
    suggested,
    with_changes,
)
from tests.support.sizes import sized

SEEDS = range(
    int(os.environ.get("NODEROTATION_SUGGESTIONS", sized("3", soak="8")).rpartition("-")[2])
)


def example() -> Result:
    world = [pool(), *nodes(8, "200h"), node("api-x7k2p", "90h", marks=KEPT)]
    flags = "--days Mon-Fri --start 02:00 --end 05:00 --timezone Europe/Berlin"
    return run(f"suggest {flags}", *world, pool("system", replicas=2), *nodes(2, "99h", "system"))


def test_the_page_shows_real_output() -> None:
    page, done = (EXAMPLE.parents[1] / "docs" / "guides/commands.md").read_text(), example()
    assert done.stdout in page, done.output
    assert done.stderr.startswith("# With these policies and steps, 1 node will")
    assert "# Drains in working hours                 16         0          better" in done.stderr


def test_an_easy_fleet_gets_one_policy_with_only_a_selector_and_windows() -> None:
    done = run("suggest", pool(), pool("web", life="720h"), *nodes(2, "100h"))
    (document,) = yaml.safe_load_all(done.stdout)
    assert document["spec"] == minimal("02:00-06:00")["spec"]
    assert "# the default hours; see --days" in done.stdout
    assert done.exit_code == 0
    assert done.output.startswith(
        "# With these policies and steps, no node will expire in the next 31d"
    )
    assert "If you change nothing, 4 will." in prose(done.stderr)
    assert "kubectl patch" not in done.output


@pytest.mark.parametrize("days", ["daily", "Mon-Fri", "Wed,Sat", "Sat"])
def test_no_days_need_a_setting(days: str) -> None:
    assert settings(suggested(pool(life="720h"), flags=f"--days {days}")) == [{}]


@pytest.mark.parametrize(("before", "after"), [("daily", "Sat"), ("Sat", "daily")])
def test_the_default_soak_follows_other_days(before: str, after: str) -> None:
    world = pool(life="720h")
    first = suggested(world, flags=f"--days {before}")
    assert settings(suggested(world, *first["policies"], flags=f"--days {after}")) == [{}]


def test_hours_without_a_zone_say_that_they_are_in_utc() -> None:
    assert "# The hours are in UTC. See --timezone." in run(f"suggest {HOUR}", pool()).stdout
    assert "See --timezone" not in run(f"suggest {HOUR} --timezone UTC", pool()).stdout


def test_nothing_is_promised_without_nodes() -> None:
    assert "will expire" not in run("suggest", pool()).stderr


@pytest.mark.parametrize("existing", [[], [minimal()]])
def test_the_cost_is_that_of_plan_before_and_after_all_changes(existing: list[Object]) -> None:
    world = [pool(), *map(drifted, nodes(2, "300h")), pod("web", "api-0")]
    result = suggested(*world, *existing, flags="--max-age 200h")
    old, new = (
        planned(*each, flags="--for 31d")["comparison"]["total"]
        for each in (world + existing, with_changes(result, world) + result["policies"])
    )
    old, new = old["planned"] or old["karpenterAlone"], new["planned"]
    assert result["comparison"] == {"until": at("744h"), "withoutChanges": old, "suggested": new}
    said = prose(run("suggest --max-age 200h", *world, *existing).stderr)
    assert f"Pod evictions {old['evictions']} {new['evictions']}" in said


def test_a_burst_gets_rotate_ahead_and_survives_slower_rotations() -> None:
    world = [pool(), *nodes(8, "200h")]
    result = suggested(*world, minimal(rotateAhead=False, maxAge="336h"), flags=HOUR)
    estimates = {"provisioningEstimate": "8m", "drainEstimate": "15m"}
    assert settings(result) == [{"maxAge": "336h", "rotateAhead": True, "surge": estimates}]
    slow = "--for 30d --provisioning 7m --drain 14m"
    assert planned(*world, *result["policies"], flags=slow)["missed"] == []


def test_parallelism_is_raised_only_where_it_helps() -> None:
    world = [pool(), *nodes(4, "20h")]
    assert settings(suggested(*world, flags=HOUR))[0]["surge"]["parallelism"] == 2
    shared = [pod("web", f"api-{n}") for n in range(4)]
    result = suggested(*world, *shared, flags=HOUR)
    assert "parallelism" not in str(settings(result))
    assert {(each["nodePool"], each["outcome"]) for each in result["unsolved"]} <= {
        ("api", "expires"),
        ("api", "atRisk"),
    }
    assert result["unsolved"]


@pytest.mark.parametrize("others", [[], [pool()]])
def test_a_static_pool_needs_nothing_written(others: list[Object]) -> None:
    world = [pool("fixed", replicas=1), *nodes(1, "200h", "fixed"), *others]
    result = suggested(*world)
    assert [each["spec"] for each in result["policies"]] == [minimal("02:00-06:00")["spec"]]
    assert (result["nodePoolChanges"], result["unsolved"], result["findings"]) == ([], [], [])
    assert "There is no way back" in str(result["notes"])
    assert suggested(*world, *result["policies"])["policies"] == result["policies"]


def test_recreate_selects_its_pool_through_the_pools_own_labels() -> None:
    world = [pool(), labelled(pool("fixed", replicas=1), tier="system", version="1")]
    result = suggested(*world, flags="--recreate fixed")
    assert result["policies"][1]["spec"]["nodePoolSelector"] == {"matchLabels": {"tier": "system"}}
    assert settings(result) == [{}, {"strategy": "Recreate"}]
    assert "labels" not in str(result["nodePoolChanges"])


def test_recreate_for_a_pool_without_labels_needs_one_and_the_verdict_says_so() -> None:
    world = [pool(), pool("fixed", replicas=1), *nodes(1, "50h", "fixed")]
    result = suggested(*world, flags="--recreate fixed")
    assert governing(*world, *result["policies"]) == {"api": "suggested", "fixed": "suggested"}
    assert governing(*with_changes(result, world), *result["policies"]) == {
        "api": "suggested",
        "fixed": "suggested-recreate",
    }
    said = run("suggest --recreate fixed", *world).stderr
    assert "kubectl label --overwrite nodepool fixed noderotation.io/policy=suggested-recr" in said
    assert said.startswith("# With these policies and steps, no node will expire")


@pytest.mark.parametrize(("room", "limit"), [(4, 0), (0, 12), (-4, 12)])
def test_a_full_pool_gets_a_higher_limit_after_the_policy_and_never_recreate(
    room: int, limit: int
) -> None:
    result = suggested(limited("api", 2, room), *nodes(2, "100h"))
    assert (settings(result), result["unsolved"]) == ([{}], [])
    patches = [each["patch"] for each in result["nodePoolChanges"]]
    assert patches == ([{"spec": {"limits": {"cpu": str(limit)}}}] if limit else [])
    assert result["steps"][-1]["action"] == ("changeNodePools" if limit else "applyPolicies")


def test_a_full_pool_with_a_fallback_needs_nothing_written() -> None:
    result = suggested(limited("api", 2, 0), pool("spare"), *nodes(2, "100h"))
    assert (settings(result), result["nodePoolChanges"], result["unsolved"]) == ([{}], [], [])


def test_a_short_life_gets_one_chance_or_no_policy_and_weakens_no_other_pool() -> None:
    world = [pool(), pool("brief", life="60h"), pool("tiny", life="12h")]
    result = suggested(*world)
    wanted = {"api": "suggested", "brief": "suggested-brief"}
    assert governing(*with_changes(result, world), *result["policies"]) == wanted
    assert settings(result) == [{}, {"minRotationChances": 1}]
    assert "tiny" not in str(result["nodePoolChanges"])
    said = prose(run("suggest", *world).stderr)
    assert (
        "will not rotate NodePool tiny. With expireAfter: 12h, nodes would expire between" in said
    )


def test_existing_policies_keep_their_names_and_their_choices() -> None:
    holiday = [{"start": at("48h"), "end": at("72h"), "reason": "sale: 50% #1"}]
    kept: Object = {"exclusions": holiday, "suspend": True, "safety": {"onLastChance": "Expire"}}
    old = minimal("22:00-23:00", nodePoolSelector={"matchLabels": {"a": "b"}}, **kept)
    world = [
        old,
        minimal() | {"metadata": {"name": "suggested"}},
        labelled(pool(), a="b"),
        pool("x"),
    ]
    result = suggested(*world, *nodes(1, "100h"))
    assert governing(*world[2:], *result["policies"]) == {"api": "nightly", "x": "suggested"}
    assert (settings(result), result["unsolved"]) == ([kept, {}], [])
    assert result["policies"][0]["spec"]["maintenanceWindows"] == old["spec"]["maintenanceWindows"]


def test_a_second_run_prints_the_stored_policies_again() -> None:
    world = [pool(), pool("fixed", replicas=1), *nodes(8, "200h")]
    first = suggested(*world, flags=HOUR)
    stored = [each | {"metadata": each["metadata"] | {"uid": "1"}} for each in first["policies"]]
    second = suggested(*with_changes(first, world), *stored)
    assert (second["policies"], second["nodePoolChanges"]) == (first["policies"], [])


def test_what_no_policy_can_solve_is_named_and_safety_stays_on() -> None:
    world = [pool(), node("a", "50h", marks=KEPT), node("b", "90h"), pod("db", "b"), budget("db")]
    done = run("suggest", *world, minimal(strategy="Surge"))
    assert (done.exit_code, "safety" in done.stdout) == (1, False)
    assert "a of NodePool api will expire on Wed 04 Nov. The Node has the annotation" in prose(
        done.stderr
    )
    assert "by force. Pod shop/db-b is covered by PodDisruptionBudget db" in prose(done.stderr)


def test_an_expiry_before_the_first_window_is_told_from_a_lasting_problem() -> None:
    text = prose(run("suggest", pool(), node("a", "1h")).stderr)
    assert (
        "The first maintenance window (Mon 02 Nov 02:00 UTC) opens too late. This happens" in text
    )
    assert "only once" not in run("suggest", pool(), node("a", "1h", marks=KEPT)).stderr


def test_protected_jobs_are_awaited() -> None:
    assert settings(suggested(pool(), node("a", "90h"), job_pod("a", "true"))) == [
        {"rotateAhead": False, "jobs": {}}
    ]
    old = job_pod("a", "true")
    old["status"]["startTime"] = at("-150m")
    result = suggested(pool(), node("a", "90h"), old)
    assert settings(result) == [{"rotateAhead": False, "jobs": {"closeBefore": "5h"}}]


def test_the_flag_for_recreate_overrides_the_guess() -> None:
    result = suggested(pool(), labelled(pool("gpu"), gpu="true"), flags="--recreate gpu")
    assert [each["policy"] for each in result["nodePools"]] == ["suggested", "suggested-recreate"]


@pytest.mark.long
def test_long_lived_nodes_are_tested_for_a_whole_life_beside_short_lived_ones() -> None:
    slow = [pool("slow", life="8760h"), *nodes(8, "8000h", "slow", life="8760h")]
    brief = [
        pool(life="96h"),
        *nodes(4, "90h", life="96h"),
        pod("web", "api-0"),
        pod("web", "slow-0"),
    ]
    result = suggested(*slow, *brief, flags=HOUR)
    assert [each["until"] for each in result["nodePools"]] == [at("744h"), at("8784h")]
    assert result["summary"]["missed"] == 0


def test_a_few_more_hours_of_max_age_are_advised_where_they_reach_another_window() -> None:
    advice = "To rotate api a window later (25% less often), raise maxAge to 342h."
    flags = "--days Wed,Sat --max-age 336h"
    assert f"maxAge: 336h # {advice}" in run(f"suggest {flags}", pool(life="720h")).stdout
    assert advice in suggested(pool(life="720h"), flags=flags)["notes"]


def test_nodepools_with_the_same_advice_share_one_comment() -> None:
    text = run(
        "suggest --days Wed,Sat --max-age 336h", pool(life="720h"), pool("web", life="720h")
    ).stdout
    assert "maxAge: 336h # To rotate NodePools api, web a window later" in text
    assert text.count("a window later") == 1


@pytest.mark.long
def test_the_summary_of_a_large_fleet_fits_on_one_screen(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    done = run("suggest", *large_fleet())
    assert len(done.stderr.splitlines()) <= 24, done.stderr
    # The NodePools have four different lifetimes, and one of them is static. Only Jobs need a second policy.
    assert [each["kind"] for each in yaml.safe_load_all(done.output)] == ["RotationPolicy"] * 2


@pytest.fixture
def terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("click.testing._NamedTextIOWrapper.isatty", lambda _: True)


@pytest.mark.slow
@pytest.mark.usefixtures("terminal")
def test_a_narrow_terminal_gets_a_shorter_summary(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "64")
    done = run("suggest", *large_fleet())
    # The line that shows the progress is overwritten after each carriage return.
    summary = done.stderr.rpartition("\r")[2]
    assert done.stderr.count("\n") <= 24, done.output
    assert done.output.endswith(summary)
    said = summary.replace("\n#  ", "")
    assert "# With these policies and steps, 1 node will expire" in said
    for part in (
        "apply them",
        "Nodes replaced 310 -> ",
        "evictions",
        "node-hours",
        "--all",
    ):
        assert part in said


def test_the_cost_can_be_printed_alone() -> None:
    world = [pool(), *nodes(2, "100h")]
    *cost, hint = run("suggest --output cost", *world).stdout.splitlines(keepends=True)
    assert run("suggest", *world).stderr.startswith(f"{''.join(cost)}# 1. Install")
    assert ("Nodes replaced" in "".join(cost), "Omit" in hint) == (True, True)


@pytest.mark.usefixtures("terminal")
def test_a_terminal_ends_with_the_verdict() -> None:
    said = example().output
    assert said.index("kind:") < said.index("# 1. Install") < said.index("# With these policies")


@pytest.mark.usefixtures("terminal")
def test_a_short_answer_keeps_its_table_in_a_terminal() -> None:
    assert "BENEFIT AND COST" in run("suggest", pool(), *nodes(2, "100h")).stderr


def test_names_from_the_input_cannot_add_yaml_or_commands() -> None:
    done = run("suggest", pool(), pool("x\nkind: Secret\n'; id #", life="60h"))
    assert [each["kind"] for each in yaml.safe_load_all(done.output)] == ["RotationPolicy"] * 2
    commands = (line for line in done.stderr.splitlines() if "kubectl" in line)
    assert [len(shlex.split(each.removeprefix("#"))) for each in commands] == [6, 4]


def test_every_setting_survives_the_way_through_yaml() -> None:
    selector = {"matchLabels": {"on": "true", "n": "1"}}
    surge = {"parallelism": 3, "cordon": "WhenReady", "readyTimeout": "20m", "failurePause": "0s"}
    surge |= {"retryBackoff": "1h", "matchNodeRequirements": {"required": [], "preferred": ["a"]}}
    original = policy(
        "22:00-24:00",
        nodePoolSelector=selector,
        ageThreshold="100h30m",
        dryRun=True,
        exclusions=[{"start": at("1h"), "end": at("2h"), "reason": "a \U0001f384\x85\u2028\n"}],
        rotateDrifted=True,
        surge=surge | {"forcefulFallback": {"enabled": True}},
        safety={"canarySoak": "0s", "failureThreshold": 2, "operatorManagedBudgets": {}},
        jobs={"closeBefore": "1.5s", "podSelector": selector, "maxClosedNodes": 10},
        prePull={"enabled": True, "failurePolicy": "Fail", "imagePullSecrets": [{"name": "no"}]},
    )
    parsed = parse_policy(original)
    assert isinstance(parsed, Policy)
    text = "\n".join(yaml_lines(manifest_of(parsed)))
    assert parse_policy(yaml.safe_load(text)) == parsed


@pytest.mark.parametrize(
    "spec",
    [
        {},
        {"strategy": "Surge"},
        {"strategy": "Recreate"},
        {"ageThreshold": "auto", "rotateDrifted": False},
        {"ageThreshold": "0s"},
        {"strategy": "Surge", "rotateDrifted": False},
        {"drift": {"soak": "0s", "deadline": "Never"}},
        {"drift": {"soak": "48h"}},
        {"drift": {"deadline": "10h"}},
        {"surge": {"maxUnavailable": 1}},
        {"surge": {"parallelism": "10%", "maxUnavailable": 1}},
        {"surge": {"successorNodePools": {}}},
    ],
)
def test_a_manifest_has_only_what_differs_from_the_defaults(spec: Object) -> None:
    original = minimal(**spec)
    parsed = parse_policy(original)
    assert isinstance(parsed, Policy)
    assert manifest_of(parsed) == original


def test_the_flags_become_the_window() -> None:
    flags = "--days fri-Monday,wed --start 22:30 --end 0:00 --timezone Asia/Tokyo"
    days = ["Mon", "Wed", "Fri", "Sat", "Sun"]
    assert suggested(pool(), flags=flags)["policies"][0]["spec"]["maintenanceWindows"] == [
        {"timezone": "Asia/Tokyo", "days": days, "start": "22:30", "end": "24:00"}
    ]


@pytest.mark.parametrize(
    ("flags", "said"),
    [
        ("--days Mon-Fry", "'Mon-Fry' is not a list of days. Write, for example, Mon-Fri"),
        ("--start 2am --end 05:00", "'2am' is not a time of day. Write HH:MM, for example 02:00."),
        ("--start 22:00", "Give both --start and --end"),
        ("--start 02:00 --end 02:00", "are both 02:00"),
        ("--timezone Berlin", "'Berlin' is not a known time zone. Write Europe/Berlin."),
        ("--recreate apu", "There is no NodePool 'apu'. The NodePools are: api."),
        ("--pool apu", "There is no NodePool 'apu'. The NodePools are: api."),
        ("--skip-pool apu", "There is no NodePool 'apu'. The NodePools are: api."),
        ("--skip-pool api", "--skip-pool leaves out every NodePool."),
        ("--pool api --skip-pool api", "--pool names NodePool api, but --skip-pool leaves it out"),
    ],
)
def test_wrong_flags(flags: str, said: str) -> None:
    done = run(f"suggest {flags}", pool())
    assert (done.exit_code, done.stdout, said in done.stderr) == (2, "", True), done.stderr


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_check_and_plan_agree_with_the_verdict_for_random_fleets(seed: int) -> None:
    chance = Random(seed)
    world = [each for n in range(chance.randint(1, 4)) for each in a_pool(f"p{n}", chance)]
    world.append(budget("strict"))
    if chance.random() < 0.3:
        selector = chance.choice([{}, {"matchLabels": {"team": "a"}}])
        world.append(policy("00:00-24:00", nodePoolSelector=selector, ageThreshold="1m"))
    days, end = chance.choice(["daily", "daily", "Mon-Fri", "Sat"]), chance.choice([3, 6])
    result = suggested(*world, flags=f"--days {days} --start 02:30 --end {end}:00")
    left = {each["nodePool"] for each in result["unsolved"] if not each["nodes"]}
    if not result["policies"]:
        assert left == {each["metadata"]["name"] for each in world if each["kind"] == "NodePool"}
        return
    printed = [each["metadata"] for each in result["policies"]]
    world = [each for each in world if each.get("metadata") not in printed]

    def fatal(*objects: Object) -> set[str | None]:
        findings = json.loads(run("check -o json", *objects, *result["policies"]).stdout)[
            "findings"
        ]
        assert "RecreateUnneeded" not in str(findings)
        found = [each for each in findings if each["severity"] == "fatal"]
        return {f["policy"] for f in found if f["policy"] != "nightly" or f["nodePool"] not in left}

    changed = with_changes(result, world)
    assert (fatal(*world) - {"nightly"}, fatal(*changed)) == (set(), set())
    wanted = {each["nodePool"]: each["policy"] for each in result["nodePools"]}
    checked = json.loads(run("check -o json", *changed, *result["policies"]).stdout)
    assert {each["nodePool"]: each["policy"] for each in checked["pools"]} == wanted
    named = {
        n["nodeClaim"] for e in result["unsolved"] if e["outcome"] == "expires" for n in e["nodes"]
    }
    plan = planned(*changed, *result["policies"], flags="--for 30d")
    assert {each["nodeClaim"] for each in plan["missed"]} <= named


def test_the_summary_names_the_pod_that_blocks_a_drain_forever() -> None:
    world = pool(), node("a", "200h", grace=None), pod("db", "a"), budget("db")
    summary = prose(run("suggest", *world).stderr)
    assert "not be able to evict Pod" in summary
    assert "PodDisruptionBudget db" in summary
