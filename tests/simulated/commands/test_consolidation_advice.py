"""Tests for the disruption budgets that ``noderotation check`` prints to pause consolidation.

The embedded cluster's Karpenter evaluates the printed budgets. It shares no code with the command.
"""

import json
import re
from datetime import UTC, datetime, timedelta
from random import Random
from typing import Any

import pytest
import yaml
from click.testing import CliRunner

from hooks.cluster.responses import Json
from hooks.protocol.policy import parse_policy
from hooks.rotation.disruption.budgets import pauses_of
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.consolidation import paused_time
from hooks.rotation.policy.windows import WEEKDAY_NAMES, occurrences
from noderotation.commands.check import command
from noderotation.simulator.cluster.karpenter.disruption.budgets import allowed, next_change
from tests.support.api.standin import StandIn
from tests.support.api.things import CLAIMS, POOLS
from tests.support.commands.running import Run
from tests.support.objects.stored_budgets import stored_budget
from tests.support.seed_settings import surge_only

NOW = datetime(2026, 11, 29, 22, tzinfo=UTC)
SATURDAY = {"timezone": "UTC", "days": ["Sat"], "start": "02:00", "end": "06:00"}
DEFAULT = {"nodes": "10%"}
NEVER = {"nodes": "0", "reasons": ["Underutilized"]}
PAUSE = NEVER | {"schedule": "0 2 * * sat", "duration": "4h47m"}
CRD_DURATION = re.compile(r"((([0-9]+(h|m))|([0-9]+h[0-9]+m))(0s)?)")
"""The pattern that Karpenter's CRD has for a budget's duration."""
ZONES = (
    "UTC",
    "Europe/Berlin",
    "America/New_York",
    "America/Santiago",
    "Asia/Kathmandu",
    "Australia/Lord_Howe",
    "Africa/Casablanca",
    "Pacific/Chatham",
    "Antarctica/Troll",
)


def policy(*windows: Json) -> Json:
    return {
        "apiVersion": "noderotation.io/v1alpha1",
        "kind": "RotationPolicy",
        "metadata": {"name": "weekly"},
        "spec": surge_only(
            {"nodePoolSelector": {}, "maintenanceWindows": list(windows or [SATURDAY])}
        ),
    }


def nodepool(grace: str = "1h", **disruption: object) -> Json:
    template = {"spec": {"expireAfter": "2000h", "terminationGracePeriod": grace}}
    return {
        "apiVersion": "karpenter.sh/v1",
        "kind": "NodePool",
        "metadata": {"name": "api"},
        "spec": {"template": template, "disruption": disruption},
    }


def check(*objects: Json, flags: tuple[str, ...] = ()) -> tuple[int, str]:
    text = "\n---\n".join(map(json.dumps, objects))
    done = CliRunner().invoke(
        command, ["-", "--all", "--at", NOW.isoformat(), *flags], input=text, catch_exceptions=False
    )
    return done.exit_code, done.stdout


def advice(*objects: Json) -> list[Json]:
    found: list[Json] = json.loads(check(*objects, flags=("--output", "json"))[1])[
        "consolidationBudgets"
    ]
    return found


def printed_budgets(*objects: Json) -> Any:
    """Return the budgets as a user would copy them from the text output."""
    lines = check(*objects)[1].splitlines()
    return yaml.safe_load("\n".join(lines[lines.index("  spec:") : -1]))["spec"]["disruption"][
        "budgets"
    ]


def test_advice_keeps_the_default_budget_and_is_no_finding() -> None:
    (one,) = advice(policy(), nodepool())
    assert (one["nodePool"], one["policy"], one["budgets"]) == ("api", "weekly", [DEFAULT, PAUSE])
    status, text = check(policy(), nodepool(), flags=("--strict",))
    assert (status, text.splitlines()[-1]) == (0, "No problems found.")


@pytest.mark.parametrize(
    "budgets",
    [
        [],
        [{"nodes": "0", "reasons": ["Drifted"]}, {"nodes": "3", "yes": "no"}],
        [{"nodes": "0", "reasons": []}],
        [{"nodes": "0", "reasons": ["Unhealthy"]}, {"nodes": "1", "reasons": ["Unheard"]}],
        [PAUSE | {"nodes": "1"}],
        [PAUSE | {"duration": "4h46m"}],
        [PAUSE | {"schedule": "0 2 * 1-6 sat"}],
        [PAUSE | {"schedule": "0 2 1 * *"}],
        [PAUSE | {"schedule": "@monthly"}],
        [PAUSE | {"schedule": "0 2 * * 7"}],
        [PAUSE | {"schedule": "*/0 2 * * sat"}],
        [PAUSE | {"duration": "soon"}],
        [NEVER | {"duration": "200h"}],
        ["0", {"nodes": "0", "reasons": "Underutilized"}],
    ],
)
def test_budgets_that_do_not_cover_the_windows_are_kept(budgets: list[object]) -> None:
    assert printed_budgets(policy(), nodepool(budgets=budgets)) == [*budgets, PAUSE]


@pytest.mark.parametrize(
    "disruption",
    [
        {"consolidationPolicy": "WhenEmpty"},
        {"consolidateAfter": "Never"},
        {"budgets": [{"nodes": "0%"}]},
        {"budgets": [DEFAULT, PAUSE]},
        {"budgets": [{"nodes": "0", "schedule": "@daily", "duration": "8h0m0s"}]},
        {"budgets": [PAUSE | {"duration": "3h"}, PAUSE | {"schedule": "0 5 * * FRI-SAT"}]},
    ],
)
def test_a_nodepool_that_cannot_consolidate_in_the_windows_gets_no_advice(disruption: Json) -> None:
    assert "advice" not in check(policy(), nodepool(**disruption))[1]


def test_advice_mentions_a_pause_for_windows_that_have_moved() -> None:
    (moved,) = advice(policy(), nodepool(budgets=[PAUSE | {"schedule": "0 2 * * tue"}]))
    (fresh,) = advice(policy(), nodepool())
    assert "remove the budgets that you added for the old windows" in moved["message"]
    assert "remove" not in fresh["message"].split()


def test_static_built_in_and_ungoverned_nodepools_get_no_advice() -> None:
    static, built_in, selective = nodepool(), nodepool(), policy()
    static["spec"]["replicas"] = 3
    built_in["metadata"]["name"] = "general-purpose"
    built_in["spec"]["template"]["spec"]["nodeClassRef"] = {"group": "eks.amazonaws.com"}
    selective["spec"]["nodePoolSelector"] = {"matchLabels": {"team": "other"}}
    assert advice(policy(), static, built_in) == advice(selective, nodepool()) == []


def test_without_a_nodepool_the_advice_is_for_the_policy() -> None:
    (one,) = advice(policy())
    assert (one["nodePool"], one["budgets"]) == (None, [DEFAULT, PAUSE])


def test_an_always_open_policy_gets_a_budget_without_a_schedule_and_its_cost() -> None:
    always = SATURDAY | {"days": list(WEEKDAY_NAMES), "start": "00:00", "end": "24:00"}
    (one,) = advice(policy(always), nodepool())
    assert one["budgets"] == [DEFAULT, NEVER]
    assert "The pause costs money" in one["message"]


def test_the_list_never_exceeds_fifty_budgets() -> None:
    two_windows = policy(SATURDAY, SATURDAY | {"days": ["Sun"], "end": "03:00"})
    budgets = printed_budgets(two_windows, nodepool(budgets=[DEFAULT] * 49))
    assert budgets[49:] == [PAUSE | {"duration": "25h47m"}]
    (one,) = advice(two_windows, nodepool(budgets=[DEFAULT] * 50))
    assert (one["budgets"], "Remove a budget" in one["message"]) == ([], True)


def test_the_budgets_are_read_from_the_cluster_too(server: StandIn, run: Run) -> None:
    server.put("/apis/noderotation.io/v1alpha1/rotationpolicies", policy())
    server.put(POOLS, nodepool(budgets=[{"nodes": "2"}]))
    server.put(CLAIMS)
    (one,) = json.loads(run("check", "--output", "json").stdout)["consolidationBudgets"]
    assert one["budgets"] == [stored_budget("2"), PAUSE]


@pytest.mark.long
@pytest.mark.parametrize(
    "schedule",
    ["@hourly", "@weekly", "5/20 1-9/4,23 ? * mon-wed,6", "*/30 3 * * sun", "0 */5 * * */2"],
)
def test_an_existing_schedule_is_read_as_karpenter_reads_it(schedule: str) -> None:
    budgets = [NEVER | {"schedule": schedule, "duration": "7m"}]
    pool, monday = nodepool(budgets=budgets), datetime(2026, 11, 30, tzinfo=UTC)
    (pause,) = pauses_of(budgets)
    starts = [
        monday + timedelta(days=day, hours=hour, minutes=minute)
        for day in pause.days
        for hour in pause.hours
        for minute in pause.minutes
    ]
    assert {allowed(pool, 10, "Underutilized", at) for at in starts} == {0}
    week = (monday + timedelta(minutes=minute) for minute in range(7 * 24 * 60))
    paused = sum(allowed(pool, 10, "Underutilized", at) == 0 for at in week)
    assert paused_time([pause]) == timedelta(minutes=paused)


def random_window(rng: Random) -> Json:
    start = rng.choice([rng.randrange(4 * 60), rng.randrange(24 * 60)])
    end = (start + rng.choice([1, 30, 240, rng.randrange(1, 24 * 60)])) % (24 * 60)
    return {
        "timezone": rng.choice(ZONES),
        "days": rng.sample(WEEKDAY_NAMES, rng.choice([1, 1, 2, 7])),
        "start": f"{start // 60:02}:{start % 60:02}",
        "end": f"{end // 60:02}:{end % 60:02}",
    }


@pytest.mark.long
@pytest.mark.parametrize("seed", range(16))
def test_karpenter_cannot_consolidate_in_any_open_minute_of_a_year(seed: int) -> None:
    rng = Random(seed)
    manifest = policy(*(random_window(rng) for _ in range(rng.randint(1, 4))))
    grace, existing = rng.choice([1, 60, 300]), [DEFAULT] * rng.choice([1, 1, 48])
    budgets = printed_budgets(manifest, nodepool(f"{grace}m", budgets=existing))
    assert len(budgets) <= 50
    assert all(CRD_DURATION.fullmatch(one["duration"]) for one in budgets if "schedule" in one)
    pool = nodepool(f"{grace}m", budgets=budgets)
    assert advice(manifest, pool) == []
    pool = nodepool(budgets=[DEFAULT, *budgets[len(existing) :]])
    parsed = parse_policy(manifest)
    assert isinstance(parsed, Policy)
    openings = occurrences(parsed.windows, NOW, NOW + timedelta(days=366))
    assert openings
    for opening in openings:
        # The result changes only when a budget begins or ends, so these moments stand for every minute.
        at: datetime | None = opening.start
        while at is not None and at < opening.end + timedelta(
            minutes=15 + min(grace, 10) + 2 + 15 + 5
        ):
            assert allowed(pool, 10, "Underutilized", at) == 0, at
            assert allowed(pool, 10, "Empty", at) == 1
            at = next_change(pool, at)
