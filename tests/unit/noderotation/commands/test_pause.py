"""Tests for ``noderotation pause``."""

import json
from pathlib import Path

import pytest

from hooks import names
from tests.support.api.interference import annotations_of, forbidding
from tests.support.api.kubeconfigs import after_context
from tests.support.api.standin import Seen, StandIn
from tests.support.api.things import POOLS, pool
from tests.support.commands.running import Run
from tests.support.forecast import dumps
from tests.support.forecast.dumps import NOW, at, node, ours, policy
from tests.support.forecast.served import invoke_on, serving

NAMES = ("api", "batch", "ci")


@pytest.fixture(autouse=True)
def _world(server: StandIn, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("noderotation.commands.pause.parse_at_flag", lambda _: NOW)
    for name in NAMES:
        server.put(POOLS, pool(name, {"team": "shop"}))


def freezes(server: StandIn) -> list[str | None]:
    return [annotations_of(server, f"{POOLS}/{name}").get(names.FREEZE) for name in NAMES]


@pytest.mark.parametrize(
    ("before", "flags", "after", "words"),
    [
        (
            at("1h"),
            "--for 2h",
            at("2h"),
            "Paused rotations until Mon 2026-11-02 02:00 UTC in NodePool api.",
        ),
        (at("9h"), "--for 2h", at("9h"), "already paused until Mon 2026-11-02 09:00 UTC"),
        ("forever", "--for 2h", "forever", "already paused indefinitely"),
        (at("9h"), "--for 2h --shorten", at("2h"), "Paused rotations"),
        (at("1h"), "--for 2h --dry-run", at("1h"), "Would pause"),
        (at("9h"), "--cancel", None, "which was to last until Mon 2026-11-02 09:00 UTC"),
        (at("9h"), "--cancel --dry-run", at("9h"), "Would end"),
        (at("-1h"), "--cancel", None, "There is no pause to end"),
    ],
)
def test_a_freeze_is_shortened_only_on_request(
    *, server: StandIn, run: Run, before: str, flags: str, after: str | None, words: str
) -> None:
    server.put(POOLS, pool("api", ours(freeze=before)))
    result = run("pause", "api", *flags.split())
    assert (result.exit_code, freezes(server)) == (0, [after, None, None])
    assert words in result.stdout.splitlines()[0]


def test_a_longer_freeze_that_is_set_at_the_same_moment_stays(server: StandIn, run: Run) -> None:
    def interfere(seen: Seen) -> None:
        if seen.method == "PATCH":
            annotations_of(server, seen.path)[names.FREEZE] = at("9h")
            server.objects[seen.path]["metadata"]["resourceVersion"] += "0"

    server.rules.append(interfere)
    assert "already paused" in run("pause", "api", "--for", "2h").stdout
    assert freezes(server)[0] == at("9h")


def test_a_failure_halfway_names_the_changed_pools_and_can_be_repeated(
    server: StandIn, run: Run
) -> None:
    server.rules.append(forbidding("PATCH", f"{POOLS}/batch"))
    result = run("pause", "--all-pools", "--for", "2h")
    assert (result.exit_code, freezes(server)) == (1, [at("2h"), None, None])
    assert "NodePools changed: api\n" in result.stderr
    server.rules.clear()
    assert run("pause", "--all-pools", "--for", "2h").exit_code == 0
    assert freezes(server) == [at("2h")] * 3
    assert (run("pause", "--all-pools", "--cancel").exit_code, freezes(server)) == (0, [None] * 3)


def test_a_failing_forecast_leaves_the_pause_in_place(server: StandIn, run: Run) -> None:
    server.rules.append(forbidding("GET", "/apis/karpenter.sh/v1/nodeclaims"))
    result = run("pause", "api", "--for", "2h")
    assert (result.exit_code, freezes(server)[0]) == (0, at("2h"))
    assert "Cannot tell which nodes will expire during the pause" in result.stdout
    assert "No node" not in result.stdout


@pytest.mark.parametrize(
    ("words", "status", "message"),
    [
        ("api", 2, "such as --for 2h"),
        ("--for 2h", 2, "Name a NodePool"),
        ("api --for 2h --cancel", 2, "Remove one of the two"),
        ("api --for 0s", 2, "'0s' is out of range"),
        ("api --pool ci --for 2h", 2, "Name one at a time"),
        ("api --until friday", 2, "such as --for 4d"),
        ("api --for 2hours", 2, "'2hours' is not a duration such as 30m, 2h"),
        ("apo --for 2h", 1, "kubectl get nodepools"),
    ],
)
def test_bad_input_changes_nothing(
    server: StandIn, run: Run, words: str, status: int, message: str
) -> None:
    result = run("pause", *words.split())
    assert (result.exit_code, freezes(server)) == (status, [None] * 3)
    assert message in result.stderr


def test_the_nodes_that_the_pause_does_not_protect_are_listed(tmp_path: Path) -> None:
    drifted = node("drifted", "300h")
    drifted["items"][0]["status"]["conditions"].append({"type": "Drifted", "status": "True"})
    objects = [
        *(policy(), dumps.pool(), dumps.pool("ci", ours(active_rotation="surging")), drifted),
        *(node("during", "3h"), node("after", "20h"), node("anyway", "21h", marks=dumps.KEPT)),
        *(node("draining", "1h", of="ci", deleted="-1m"), node("surging", "99h", of="ci")),
    ]
    with serving(objects) as api:
        found = json.loads(invoke_on(api, tmp_path, "pause --all-pools --for 4h -o json").stdout)
        text = invoke_on(api, tmp_path, "pause ci --for 4h").stdout
    keys = ("expiring", "expiringLater", "draining", "waiting", "drifted")
    listed = [" ".join(each["nodeClaim"] for each in found[key]) for key in keys]
    assert listed == ["during", "after", "draining", "surging", "drifted"]
    for part in (
        "No node will expire",
        "stopped: draining.",
        "drain: surging.",
        "Karpenter still expires",
    ):
        assert part in text


def test_a_pause_ends_a_move(tmp_path: Path) -> None:
    moving = node("a", "99h", marks=ours(state="moving"))
    with serving([policy(), dumps.pool("api", ours(active_rotation="a")), moving]) as api:
        text = " ".join(invoke_on(api, tmp_path, "pause api --for 4h").stdout.split())
    assert "stops moving Pods off these nodes, and uncordons them: a." in text
    assert "Moved Pods that fail still go back. Each node stays protected until" in text
    assert "cordoned" not in text


def test_many_expiries_fit_on_one_screen(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    with serving(dumps.fleet(30, 14)) as api:
        lines = invoke_on(api, tmp_path, "pause api --for 15d").stdout.splitlines()
        assert invoke_on(api, tmp_path, "pause api --for 15d --all").stdout.count("api-00") == 30
    assert len(lines) < 24
    assert max(map(len, lines)) <= 80
    assert lines[1] == "30 nodes will expire during the pause."


def test_resume_points_to_the_command_that_ends_a_pause(server: StandIn, run: Run) -> None:
    server.put(POOLS, pool("api", ours(freeze="2999-01-01T00:00:00Z")))
    assert "`noderotation pause api --cancel`" in run("resume", "api").stdout
    assert freezes(server)[0] == "2999-01-01T00:00:00Z"


@pytest.mark.parametrize("words", ["pause --cancel", "resume", "abort", "rotate --cancel"])
def test_a_nodepool_can_be_named_with_a_flag(run: Run, words: str) -> None:
    assert run(*words.split(), "--pool", "api").output == run(*words.split(), "api").output


def test_a_failed_dry_run_claims_no_change_and_fits_the_terminal(
    server: StandIn, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "40")
    server.rules.append(forbidding("GET", f"{POOLS}/batch"))
    result = run("pause", "--all-pools", "--for", "2h", "--dry-run")
    assert (result.exit_code, "changed" in result.stderr) == (1, False)
    assert len(after_context(result.stderr).splitlines()[0]) <= 40


def test_the_effects_name_their_nodepools(tmp_path: Path) -> None:
    longer = dumps.pool("ci", ours(freeze=at("9h")), disruption={"budgets": [{"nodes": "0"}]})
    with serving([dumps.pool(), longer, node("a", "5h", of="ci")]) as api:
        text = " ".join(invoke_on(api, tmp_path, "pause --all-pools --for 2h").stdout.split())
    assert "no effect yet, because no RotationPolicy selects these NodePools" in text
    assert "1 node will expire during the longer pause of NodePool ci." in text
    assert "for drift or consolidation in NodePool api." in text
