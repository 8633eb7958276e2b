"""Applies what ``suggest`` prints, and judges the result with ``plan`` and ``check``."""

import json
import re
import sys
from collections import Counter
from random import Random
from typing import Any

import pytest
import yaml

from noderotation.forecast.suggest import suggestion
from noderotation.forecast.suggest.comparison import forecast_pools
from tests.support.forecast.dumps import Object, at, minimal, node, planned, policy, pool, run
from tests.support.forecast.random_fleets import HOLD, a_fleet, follow, named, specs
from tests.support.forecast.suggestions import drifted, governing, labelled, nodes, suggested
from tests.support.hook_calls.mergepatch import merged
from tests.support.sizes import sized


def expiries(world: list[Object], span: str = "31d") -> list[tuple[str, str]]:
    """Return the time and the NodePool of each expiry."""
    plan = planned(*world, flags=f"--for {span}")
    # Without a valid policy, `missed` lacks the future nodes.
    idle = {e["nodePool"] for e in plan["missed"] if e["reason"] == "PolicyInvalid"}
    alone = [each for each in plan["karpenterAlone"]["expiries"] if each["nodePool"] in idle]
    missed = [each for each in plan["missed"] if each["nodePool"] not in idle]
    return [(each.get("at") or each["deadline"], each["nodePool"]) for each in (*alone, *missed)]


def test_a_policy_is_updated_under_its_name_and_keeps_its_settings() -> None:
    old = minimal(
        exclusions=[{"start": at("48h"), "end": at("72h")}],
        minRotationChances=3,
        surge={"cooldownAfter": "9m", "drainEstimate": "11m"},
    )
    world = [old, pool(), *nodes(4, "20h")]
    (printed,) = yaml.safe_load_all(run("suggest", *world).stdout)
    assert merged(printed, old) == printed
    after, said = follow(world)
    assert "no node will expire in the next 31d. If you change nothing, 1 will." in said
    assert ("surge.parallelism: 2" in said, expiries(after)) == (True, [])


def test_a_setting_that_returns_to_its_default_is_written() -> None:
    after, _ = follow([policy(minRotationChances=5), pool(life="96h")])
    assert specs(after)["nightly"]["minRotationChances"] == 2


def test_good_policies_are_kept() -> None:
    world = [minimal(), pool(), *nodes(1, "100h")]
    after, said = follow(world)
    assert (after, said.startswith("Keep your current policies")) == (world, True)


def test_hours_that_are_worse_are_refused_for_the_pool_that_they_harm() -> None:
    world = [minimal(), pool(), *nodes(2, "50h"), pool("web"), *nodes(1, "300h", "web")]
    after, said = follow(world, "--days Sat")
    assert "not applied to NodePool api. With your flags, 2 more nodes would expire by" in said
    assert governing(*after) == {"api": "nightly", "web": "suggested"}
    assert specs(after)["nightly"] == minimal()["spec"]
    assert run("suggest --days Sat", *world).exit_code == 1


@pytest.mark.long
@pytest.mark.parametrize("existing", [[], [minimal()]])
@pytest.mark.parametrize("flags", ["--pool api --pool web", "--skip-pool db --skip-pool ci"])
def test_pools_that_are_left_out_stay_as_they_are(flags: str, existing: list[Object]) -> None:
    stale = labelled(pool("ci"), **{"noderotation.io/policy": "suggested"})
    world = [*existing, pool(), pool("web"), pool("db"), node("a", "1h", of="db"), stale]
    after, said = follow(world, flags := f"{flags} --days Mon-Fri")
    kept = {"db": "nightly", "ci": "nightly"} if existing else {}
    assert governing(*after) == dict.fromkeys(("api", "web"), "suggested-api-web") | kept
    assert all(each in after for each in (*existing, stale, pool("db")))
    assert "no node of NodePools api, web will expire" in said
    assert run(f"suggest {flags}", *world).exit_code == 0


def test_the_bad_field_of_an_invalid_policy_is_named() -> None:
    _, said = follow([policy(surge={"readyTimeout": "soon"}), pool()])
    assert "PolicyInvalid for RotationPolicy nightly: spec.surge.readyTimeout" in said
    assert "has none of its windows, exclusions or other settings" in said


def test_conflicting_policies_pass_on_their_exclusions() -> None:
    holiday = [{"start": at("48h"), "end": at("72h")}]
    after, _ = follow([policy(), named("other", policy(exclusions=holiday)), pool()])
    assert specs(after)[governing(*after)["api"]]["exclusions"] == holiday


@pytest.mark.parametrize("own", [None, [{"nodes": "3"}, {"nodes": "0", "reasons": ["Empty"]}]])
def test_drifted_nodes_are_rotated_without_a_change_to_the_budgets(
    own: list[Object] | None,
) -> None:
    made = pool(disruption={"budgets": own}) if own else pool()
    after, said = follow([made, *map(drifted, nodes(2, "300h"))])
    assert (after[0], specs(after)["suggested"]) == (made, minimal("02:00-06:00")["spec"])
    assert "2 Drifted nodes outside the maintenance windows" in said
    assert ("Remove budgets from the manifest" in said) == bool(own)
    assert len(planned(*after)["rotations"]) == 2
    assert follow(after)[0] == after


def test_drift_stays_with_karpenter_if_it_begins_in_the_window_and_a_node_would_expire() -> None:
    world = [pool(), *map(drifted, nodes(1, "2m"))]
    result = suggested(*world, flags="--start 00:00 --end 00:30 --for 1d")
    assert (result["policies"], "1 more node would expire" in str(result["unsolved"])) == ([], True)


def test_drifted_nodes_that_a_budget_blocks_are_rotated() -> None:
    disruption = {"consolidationPolicy": "WhenEmpty", "budgets": [HOLD]}
    world = [pool(disruption=disruption), drifted(node("a", "300h"))]
    after, said = follow(world)
    assert after[:2] == world
    assert "1 Drifted node of NodePool api within 1 day." in said


def test_labels_annotations_and_disabled_sections_are_kept() -> None:
    old = minimal(
        jobs={"enabled": False, "closeBefore": "5h"},
        prePull={"enabled": False, "timeout": "7m"},
    )
    old["metadata"] |= {"labels": {"team": "x"}, "annotations": {"wave": "2"}}
    applied = {"kubectl.kubernetes.io/last-applied-configuration": "{}"}
    stored = merged(old, {"metadata": {"uid": "1", "annotations": applied}})
    assert yaml.safe_load(run("suggest", stored, pool()).stdout) == old


def test_a_second_run_does_not_add_the_margin_again() -> None:
    after, _ = follow([policy(), pool(), *nodes(8, "100h")])
    assert specs(after)["nightly"]["surge"]["drainEstimate"] == "15m"
    assert json.loads(run("suggest -o json", *after).stdout)["margin"]["drainSeconds"] == 900
    assert follow(after)[0] == after


def with_drift_budget(world: list[Object], policy_names: dict[str, str]) -> set[str]:
    """Return the NodePools that have the drift budget, or get it from the hook server."""
    policies, found = specs(world), set()
    for name, own in specs(world, "NodePool").items():
        rules = policies[policy_names[name]] if name in policy_names else {}
        is_managed = rules and rules.get("manageBudgets", True) and rules.get("rotateDrifted", True)
        if is_managed or HOLD in own.get("disruption", {}).get("budgets", ()):
            found.add(name)
    return found


def by_day(world: list[Object], blocked: set[str]) -> list[str]:
    """Return when Karpenter replaces Drifted nodes in the NodePools that get the drift budget."""
    plan = planned(*world, flags="--for 31d")
    replaced = (*plan.get("drifted", ()), *plan["karpenterAlone"].get("drifted", ()))
    starts = {
        each["nodeClaim"]: each["start"]
        for each in reversed(replaced)
        if each["nodePool"] in blocked
    }
    return list(filter(None, starts.values()))


def judge(seed: int) -> str:
    """Verify the suggestion for one random fleet, and return what it achieves."""
    world, flags = a_fleet(Random(seed))
    after, said = follow(world, flags)
    checks = [json.loads(run("check -o json", *each).stdout) for each in (world, after)]
    old, new = ({each["nodePool"]: each["policy"] for each in c["pools"]} for c in checks)
    for each in checks[1]["findings"]:
        place = each["nodePool"] or each["policy"]
        places = re.findall(rf"{each['code']} for (.*?):", said)
        if each["message"].startswith("The NodePool is not protected."):
            places += re.findall(r"NodePools? ([^.]*) (?:is|are) not protected", said)
        assert place in re.findall(r"[\w-]+", str(places)), (seed, each)
    for name, own in old.items():
        was, becomes = specs(world)[own], specs(after)[new[name]]
        assert all(was.get(k) == becomes.get(k) for k in ("exclusions", "suspend", "safety")), seed
        assert f"--skip-pool {name}" not in flags or (own, was) == (new[name], becomes), seed
    saved = {}
    # A Drifted node that Karpenter no longer replaces by day makes up for one expiry.
    drifts = by_day(world, with_drift_budget(after, new) - with_drift_budget(world, old))
    for span in ("7d", "31d"):
        before, afterwards = expiries(world, span), expiries(after, span)
        for time, _ in afterwards:
            had, has = (Counter(p for t, p in each if t <= time) for each in (before, afterwards))
            assert (has - had).total() <= sum(each <= time for each in drifts), (
                seed,
                span,
                time,
                said,
            )
        saved[span] = len(before) - len(afterwards)
    if saved["31d"]:
        return "fewer expiries"
    return "unchanged" if after == world else "changed, with as many expiries"


@pytest.mark.long
@pytest.mark.parametrize("seed", sized([0, 19], soak=list(range(50))))
def test_examining_the_nodes_again_changes_no_suggestion(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    def without_known_nodes(*arguments: Any) -> object:
        fleet, now, request, *_known = arguments
        return forecast_pools(fleet, now, request)

    world, flags = a_fleet(Random(seed))
    usual = run(f"suggest -o json {flags}", *world).stdout
    assert json.loads(usual)["policies"]
    monkeypatch.setattr(suggestion, "forecast_pools", without_known_nodes)
    assert run(f"suggest -o json {flags}", *world).stdout == usual


@pytest.mark.long
def test_random_fleets_are_never_worse_off_and_many_improve(
    capsys: pytest.CaptureFixture[str],
) -> None:
    # In the fleets 19 and 29, the first proposal is worse than the existing policies.
    # In the fleet 13, a node expires because the managed budgets keep Karpenter from replacing it by day.
    outcomes = Counter(map(judge, sized([0, 1, 13, 19, 29], soak=list(range(200)))))
    with capsys.disabled():
        sys.stdout.write(f"\nsuggest for {outcomes.total()} fleets: {dict(outcomes)}\n")
    assert outcomes["fewer expiries"] >= outcomes.total() / 4
