"""``noderotation sweep --unblock-drift``."""

import json
from typing import Any

import pytest

from hooks.rotation.disruption.budgets import DRIFT_BUDGET
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.records import Revision, Workload
from hooks.rotation.state.records import to_annotation
from tests.support.api.standin import StandIn
from tests.support.api.things import POOLS
from tests.support.commands.applying import BY_HELM, OWN, PAUSE, refuse
from tests.support.commands.installed import put
from tests.support.commands.running import Run
from tests.support.forecast.drift import drifted
from tests.support.forecast.dumps import NOW, Object, node, ours, pool
from tests.support.forecast.dumps import run as on_dump
from tests.support.forecast.random_fleets import follow
from tests.support.hook_calls.mergepatch import merged
from tests.support.objects.stored_budgets import stored_budget
from tests.support.repository.manifest_files import the

UNBLOCK = ("sweep", "--unblock-drift")
BY_DAY = {"schedule": "0 9 * * *", "duration": "8h"}
USERS: list[Object] = [
    OWN,
    PAUSE | BY_DAY,
    DRIFT_BUDGET | BY_DAY,
    {"nodes": "0", "reasons": ["Empty"]},
]


def with_budgets(*budgets: Object, name: str = "api") -> Object:
    return pool(name, disruption={"budgets": list(budgets)})


def budgets_in(server: StandIn, name: str = "api") -> Any:
    return server.objects[f"{POOLS}/{name}"]["spec"]["disruption"]["budgets"]


@pytest.mark.parametrize(
    ("flags", "has_crds"),
    [
        ("--timezone Europe/Berlin", False),
        ("--timezone Asia/Kathmandu --days Mon-Fri --start 22:30 --end 04:00", False),
        ("--recreate api", False),
        ("--start 02:07 --end 05:00 --provisioning 40m", True),
    ],
)
def test_it_removes_exactly_what_check_has_advised(
    server: StandIn, run: Run, *, flags: str, has_crds: bool
) -> None:
    nodepool, rules = follow([with_budgets(*USERS)], flags)[0]
    (gap,) = json.loads(on_dump("check -o json", nodepool, rules).stdout)["unprotected"]
    put(server, with_budgets(*USERS, *gap["budgets"]), rules)
    assert len(budgets_in(server)) == len(USERS) + 2
    if not has_crds:
        server.stop_serving("/apis/noderotation.io", "/apis/metacontroller")
    done = run(*UNBLOCK)
    assert (done.exit_code, budgets_in(server)) == (0, USERS)
    assert "which pauses consolidation, because it seems to be your own" in done.stderr
    assert (run(*UNBLOCK).stdout, len(server.writes())) == ("There is nothing to remove.\n", 1)


def test_karpenters_default_takes_the_place_of_an_empty_list(server: StandIn, run: Run) -> None:
    put(server, with_budgets(DRIFT_BUDGET, PAUSE), with_budgets(name="web"))
    assert '+     - {nodes: "10%"}' in run(*UNBLOCK).stdout
    assert (budgets_in(server), budgets_in(server, "web")) == ([stored_budget("10%")], [])


def test_a_wider_block_stays_and_is_reported(server: StandIn, run: Run) -> None:
    put(server, with_budgets(stored_budget("0"), DRIFT_BUDGET))
    done = run(*UNBLOCK)
    assert (done.exit_code, budgets_in(server)) == (3, [stored_budget("0")])
    assert "Underutilized]}, which blocks drift" in done.stderr


def test_a_managed_nodepool_gets_a_change_for_git(server: StandIn, run: Run) -> None:
    put(server, merged(with_budgets(OWN, DRIFT_BUDGET), {"metadata": BY_HELM}))
    done = run(*UNBLOCK)
    assert (done.exit_code, server.writes()) == (3, [])
    assert "Helm manages NodePool api" in done.stdout
    assert '-     - {nodes: "0", reasons: [Drifted]}' in done.stdout
    result = json.loads(run(*UNBLOCK, "-o", "json").stdout)
    assert (result["driftBlocked"], result["budgetChanges"][0]["managedBy"]) == (["api"], "Helm")


@pytest.mark.parametrize(
    ("words", "status", "text"),
    [
        (("sweep",), 0, "Drift is still blocked in NodePool api"),
        ((*UNBLOCK, "--dry-run"), 0, "disruption budgets would be removed"),
        ((*UNBLOCK, "--only-graceful-drain"), 2, "Remove --unblock-drift"),
    ],
)
def test_other_flags_keep_the_budgets(
    server: StandIn, run: Run, words: tuple[str, ...], status: int, text: str
) -> None:
    put(server, with_budgets(OWN, DRIFT_BUDGET))
    done = run(*words)
    assert (done.exit_code, server.writes()) == (status, [])
    assert text in done.output


def test_drift_stays_blocked_while_noderotation_runs(server: StandIn, run: Run) -> None:
    put(server, with_budgets(DRIFT_BUDGET), the("DecoratorController", None, "node-rotation"))
    assert (run(*UNBLOCK).exit_code, server.writes()) == (1, [])


def test_a_refusal_does_not_stop_the_other_nodepools(server: StandIn, run: Run) -> None:
    put(server, *(with_budgets(OWN, DRIFT_BUDGET, name=name) for name in ("api", "web")))
    refuse(server, "api")
    done = run(*UNBLOCK)
    assert (done.exit_code, budgets_in(server, "web")) == (1, [OWN])
    assert "still blocked in NodePool api," in done.stderr


@pytest.mark.parametrize(
    "own",
    [
        [DRIFT_BUDGET | BY_DAY, stored_budget("0") | {"schedule": "0 17 * * *", "duration": "16h"}],
        [OWN | {"schedule": "0 25 * * *", "duration": "1h"}],
    ],
)
def test_endless_or_invalid_schedules_still_block_drift(
    server: StandIn, run: Run, own: list[Object]
) -> None:
    put(server, with_budgets(*own, DRIFT_BUDGET))
    done = run(*UNBLOCK)
    assert (done.exit_code, budgets_in(server)) == (3, own)
    assert "Drift is still blocked in NodePool api" in run("sweep").stderr


def test_it_warns_if_no_budget_limits_drift_any_more(server: StandIn, run: Run) -> None:
    put(server, with_budgets(OWN | {"reasons": ["Empty"]}, DRIFT_BUDGET))
    assert "all drifted nodes at once" in run(*UNBLOCK, "--dry-run").stderr


@pytest.fixture
def returned(server: StandIn) -> StandIn:
    """A cluster in which only a return keeps the one working node from being replaced with a bad image."""
    failure = FailedWorkload("web", workload=Workload("shop", "Deployment", "web"))
    going_back = Return("a", "a", NOW, failures=(failure,), revision=Revision("ami-bad", "", ""))
    marks = ours(returns=to_annotation(Returns((going_back,))))
    others = (node(f"n{n}", "300h", marks=ours(retry_count="1")) for n in range(40))
    nodepool = merged(with_budgets(OWN, DRIFT_BUDGET), {"metadata": {"annotations": marks}})
    put(server, nodepool, drifted("a"), *others)
    return server


@pytest.mark.parametrize("agrees", [True, False])
def test_at_a_terminal_it_asks_before_working_nodes_are_drained(
    returned: StandIn, run: Run, monkeypatch: pytest.MonkeyPatch, agrees: bool
) -> None:
    monkeypatch.setattr("click.testing._NamedTextIOWrapper.isatty", lambda _: True)
    monkeypatch.setattr("click.confirm", lambda *_, **__: agrees)
    done = run(*UNBLOCK)
    warning = " ".join(done.stderr.split())
    assert all(part in warning for part in ("ami-bad", "shop/web", "no way back: a."))
    assert (done.exit_code, bool(returned.writes())) == ((0, True) if agrees else (1, False))


def test_a_script_is_warned_and_gets_one_screen(returned: StandIn, run: Run) -> None:
    done = run(*UNBLOCK)
    assert (done.exit_code, budgets_in(returned)) == (0, [OWN])
    assert "ami-bad" in done.stderr
    assert "40 NodeClaims" in done.stdout
    assert len(done.output.splitlines()) < 12
