"""``noderotation plan`` shows what Karpenter does alone, with or without a RotationPolicy beside it."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, override

import pytest
from click.testing import CliRunner

from noderotation.commands.main import group
from noderotation.forecast.model.comparison import alone
from noderotation.forecast.model.engine.working_hours import WorkingHours
from noderotation.simulator.cluster.httpapi.bodies import refused
from noderotation.simulator.cluster.httpapi.httpserver import Answer, Request, Stream
from noderotation.simulator.cluster.httpapi.server import ApiServer
from noderotation.simulator.cluster.store.apierrors import forbidden
from noderotation.simulator.cluster.store.kinds import ROTATIONPOLICIES, SERVED
from noderotation.simulator.cluster.store.store import ObjectStore
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.forecast.dumps import (
    KEPT,
    NOW,
    Object,
    at,
    budget,
    deployment,
    node,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.graceful_drain import EVICTION_SERVER, WEBHOOK
from tests.support.forecast.served import run_on

TOGETHER = (pool(), node("a", "34h"), node("b", "34h2m"), pod("web", "a"), pod("web", "b"))
"""Two replicas on nodes that expire two minutes apart, on Tuesday at ten."""


def outages(plan: Any) -> list[str]:
    return [
        f"{o['start'][11:16]}-{(o['end'] or '')[11:16]}" for o in plan["karpenterAlone"]["outages"]
    ]


def test_every_node_and_each_replacement_expires_whatever_protects_the_node() -> None:
    never = pool(life="48h", disruption={"budgets": [{"nodes": "0"}]})
    nodes = node("a", "10h", marks=KEPT), node("b", "-1h"), node("c", "1h", deleted="-1m")
    plan = planned(never, *nodes)
    assert [
        (each["nodeClaim"], each["node"], each["at"], each["inWorkingHours"])
        for each in plan["karpenterAlone"]["expiries"]
    ] == [
        ("b", "b", at("0s"), False),
        ("a", "a", at("10h"), True),
        ("b+1", None, at("48h"), False),
        ("a+1", None, at("58h"), True),
    ]
    assert plan["comparison"]["total"]["planned"] is None


def _web(marks: Object | None = None, **spec: object) -> list[Object]:
    return [pod("web", name, marks, **spec) for name in "ab"]


@pytest.mark.parametrize(
    ("objects", "down", "blocked"),
    [
        pytest.param(_web(), ["10:02-10:06"], 0, id="no PDB"),
        pytest.param([*_web(), budget("web", 1)], [], 0, id="a PDB keeps one replica"),
        pytest.param([*_web(), budget("web", 0)], [], 2, id="forced two minutes apart"),
        pytest.param([pod("web", "a", KEPT)], ["11:00-11:01"], 1, id="do-not-disrupt only delays"),
        pytest.param([*_web(), pod("web", "unmanaged")], [], 0, id="a replica elsewhere"),
        pytest.param([pod("web", "a")], ["10:00-10:06"], 0, id="a single replica"),
        pytest.param(
            [*_web(terminationGracePeriodSeconds=3600), budget("web", 1)],
            ["10:02-10:06"],
            2,
            id="a long grace period defeats the PDB",
        ),
    ],
)
def test_when_a_workload_loses_all_replicas(
    objects: list[Object], down: list[str], blocked: int
) -> None:
    plan = planned(*TOGETHER[:3], *objects)
    total = plan["comparison"]["total"]["karpenterAlone"]
    assert (outages(plan), total["blockedDrains"], total["mostDrainsAtOnce"]) == (down, blocked, 2)


@pytest.mark.parametrize(("grace", "down"), [("3m", ["10:05-10:06"]), (None, [])])
def test_a_pdb_protects_only_until_the_termination_grace_period_ends(
    grace: str | None, down: list[str]
) -> None:
    nodes = node("a", "34h", grace=grace), node("b", "34h2m", grace=grace)
    assert outages(planned(pool(), *nodes, *_web(), budget("web", 1))) == down


def test_without_a_grace_period_a_protected_pod_keeps_its_node_forever() -> None:
    plan = planned(pool(), node("a", "34h", grace=None), pod("web", "a", KEPT))
    assert (outages(plan), [each["code"] for each in plan["findings"]]) == ([], ["DrainCannotEnd"])


def test_both_sides_have_the_same_measures_and_the_text_admits_a_draw() -> None:
    objects = policy(), *TOGETHER, pod("till", "a")
    total = planned(*objects)["comparison"]["total"]
    assert {
        key: (total["karpenterAlone"][key], value) for key, value in total["planned"].items()
    } == {
        "expired": (2, 0),
        "drains": (2, 2),
        "drainsInWorkingHours": (2, 0),
        "drainsWithoutNewNode": (2, 0),
        "mostDrainsAtOnce": (2, 1),
        "blockedDrains": (0, 0),
        "jobsKilled": (0, 0),
        "replicatedWorkloadsDown": (1, 0),
        "singleReplicaWorkloadsDown": (1, 1),
        "workloadsDownInWorkingHours": (2, 0),
        "downtimeSeconds": (600, 60),
        "evictions": (3, 3),
        "extraNodeSeconds": (1200, 1800),
    }
    assert "their only replica 1 1 same" in " ".join(
        run("plan --all --for 3d", *objects).stdout.split()
    )


def test_a_policy_that_replaces_more_nodes_is_called_worse() -> None:
    text = run("plan --for 3d", policy(ageThreshold="24h"), *TOGETHER).stdout
    assert [line.split()[-1] for line in text.splitlines() if "Nodes replaced" in line] == ["worse"]


def test_a_pool_that_no_policy_selects_counts_on_both_sides_but_fails_no_plan() -> None:
    objects = policy(nodePoolSelector={"matchLabels": {"other": "yes"}}), *TOGETHER
    (row,) = planned(*objects)["comparison"]["pools"]
    assert (row["planned"], row["planned"]["expired"]) == (row["karpenterAlone"], 2)
    assert run("plan", *objects).exit_code == 0


@pytest.mark.parametrize("evidence", [WEBHOOK, EVICTION_SERVER])
def test_an_installed_graceful_drain_is_counted_and_not_advised(evidence: Object) -> None:
    plan = planned(policy(), *TOGETHER[:2], pod("till", "a"), deployment("till"), evidence)
    assert (plan["outages"], outages(plan)) == ([], ["10:00-10:06"])
    assert "SingleReplica" not in [each["code"] for each in plan["findings"]]


@pytest.mark.parametrize("output", ["text", "json", "markdown", "html", "svg"])
def test_every_format_works_without_a_policy(output: str) -> None:
    done = run(f"plan --for 3d -o {output}", pool(), node("only-node", "34h"))
    assert (done.exit_code, "only-node" in done.stdout) == (0, True)


class WithoutPermission(ApiServer):
    """Refuses to list RotationPolicies, as a real API server does even if the kind does not exist."""

    @override
    def respond(self, request: Request) -> Answer | Stream:
        if request.path.endswith("/rotationpolicies"):
            return refused(forbidden(ROTATIONPOLICIES, "", "the user may not list this kind"))
        return super().respond(request)


def test_a_missing_permission_is_not_mistaken_for_a_cluster_without_policies(
    tmp_path: Path,
) -> None:
    with WithoutPermission(ObjectStore(lambda: NOW)) as server:
        flags = ["plan", "--kubeconfig", kubeconfig(tmp_path, server.url, {})]
        done = CliRunner().invoke(group, flags)
    assert (done.exit_code, done.stdout, "may not list" in done.stderr) == (1, "", True)


@pytest.mark.parametrize("api_server", [ApiServer, WithoutPermission])
def test_a_cluster_without_the_crd_can_be_planned(
    api_server: type[ApiServer], tmp_path: Path
) -> None:
    resources = {
        each.kind: each for each in SERVED if each.api_version != ROTATIONPOLICIES.api_version
    }
    store = ObjectStore(lambda: NOW, resources.values())
    for item in (pool(), *node("a", "34h")["items"]):
        metadata = {"uid": item["kind"], **item["metadata"]}
        store.restore(resources[item["kind"]], {**item, "metadata": metadata})
    with api_server(store) as server:
        text = run_on(server, tmp_path, "plan --for 3d")
    assert "Karpenter expires 1 node" in text
    assert "noderotation is not installed" in text


@pytest.mark.parametrize(
    ("flags", "count"),
    [
        ("", 2),
        ("--timezone Asia/Tokyo", 0),
        ("--working-hours 10:01-18", 1),
        ("--working-hours 22:00-10:01", 1),
    ],
)
def test_the_flags_set_the_working_hours(flags: str, count: int) -> None:
    total = planned(*TOGETHER, flags=flags)["comparison"]["total"]
    assert total["karpenterAlone"]["drainsInWorkingHours"] == count


def test_a_night_shift_belongs_to_the_day_on_which_it_begins() -> None:
    hours = WorkingHours(frozenset({6}), 22 * 60, 6 * 60)
    monday = datetime(2026, 11, 2, tzinfo=UTC)
    assert [hours.include(monday + timedelta(hours=n)) for n in (-23, -1, 5, 6, 23)] == [
        False,
        True,
        True,
        False,
        False,
    ]


@pytest.mark.parametrize(
    ("flags", "said"),
    [
        ("--working-hours daytime", "'daytime' is not a range of working hours. Write"),
        ("--working-hours 9-25", "'9-25' is not a range"),
        ("--timezone Berlin", "'Berlin' is not a known time zone. Write Europe/Berlin."),
    ],
)
def test_wrong_working_hours(flags: str, said: str) -> None:
    done = run(f"plan {flags}", *TOGETHER)
    assert (done.exit_code, said in done.stderr) == (2, True)


def test_too_many_expiries_shorten_the_comparison_instead_of_failing_the_plan(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(alone, "MAX_ATTEMPTS_AND_EXPIRIES", 40)
    done = run("plan --for 3d -o json", pool(life="1h"), node("a", "1h", life="1h"))
    assert (done.exit_code, json.loads(done.stdout)["comparison"]["until"]) == (0, at("36h"))
    assert "cover only 1d12h" in done.stdout
