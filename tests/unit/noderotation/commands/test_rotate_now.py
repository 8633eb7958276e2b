"""``noderotation rotate --now``."""

import json
from datetime import timedelta

import click
import pytest

from hooks import names
from hooks.protocol.records import valid_record
from hooks.rotation.model.urgent import UrgentRequest
from noderotation.commands import rotate
from tests.support.api.interference import annotations_of
from tests.support.api.standin import StandIn
from tests.support.api.things import CLAIMS, POOLS, claim, ours, pool
from tests.support.commands.running import Run

POOL = f"{POOLS}/api"
NOW = ("rotate", "--claim", "api-1", "--now")


@pytest.fixture(autouse=True)
def _world(server: StandIn) -> None:
    server.put(POOLS, pool("api", {"own/key": "1"}))
    server.put(CLAIMS, claim("api-1"), claim("api-2"))


def stored(server: StandIn) -> UrgentRequest | None:
    return valid_record(UrgentRequest, annotations_of(server, POOL).get(names.ROTATE_NOW))


def test_the_request_is_shown_saved_and_limited_in_time(server: StandIn, run: Run) -> None:
    done = run(*NOW, "--yes", "--for", "2h")
    text = " ".join(done.stdout.split())
    assert done.exit_code == 0, done.output
    assert text.index("ignores the maintenance windows") < text.index("Requested the rotation")
    assert "warning: Consolidation is not paused in NodePool api" in text
    request = stored(server)
    assert request is not None
    assert request.claims == {"api-1"}
    assert request.until - request.since == timedelta(hours=2)
    assert annotations_of(server, f"{CLAIMS}/api-1") == ours(due="true")


@pytest.mark.parametrize("agrees", [True, False])
def test_the_command_asks_first(
    server: StandIn, run: Run, monkeypatch: pytest.MonkeyPatch, agrees: bool
) -> None:
    def answer(*_: object, **__: object) -> bool:
        assert stored(server) is None
        return agrees

    monkeypatch.setattr(rotate, "_has_terminal", lambda: True)
    monkeypatch.setattr(click, "confirm", answer)
    assert run(*NOW).exit_code == (0 if agrees else 1)
    assert (stored(server) is not None) is agrees


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (NOW, "there is no terminal"),
        ((*NOW, "--yes", "--for", "25h"), "out of range"),
        ((*NOW, "--cancel"), "Remove --now"),
        (("rotate", "--claim", "api-1", "--for", "1h"), "--for applies only to --now"),
    ],
)
def test_bad_input_changes_nothing(
    server: StandIn, run: Run, words: tuple[str, ...], message: str
) -> None:
    done = run(*words)
    assert done.exit_code == 2
    assert message in " ".join(done.stderr.split())
    assert stored(server) is None


def test_a_dry_run_needs_no_terminal(server: StandIn, run: Run) -> None:
    done = run(*NOW, "--dry-run", "--output", "json")
    assert json.loads(done.stdout)["nowUntil"]
    assert stored(server) is None


def test_requests_add_up_and_are_cancelled_singly_or_together(server: StandIn, run: Run) -> None:
    run(*NOW, "--yes")
    run("rotate", "--claim", "api-2", "--now", "--yes")
    run("rotate", "--claim", "api-2", "--cancel")
    request = stored(server)
    assert request is not None
    assert request.claims == {"api-1"}
    run("rotate", "api", "--cancel")
    assert annotations_of(server, POOL) == {"own/key": "1"}
