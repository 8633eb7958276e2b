"""What the hook server remembers between two syncs saves reads, and at most delays a start or a repair."""

from collections.abc import Container, Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta
from functools import partial
from typing import Any

import pytest

from hooks.sync.nodepool import NodePoolSync
from tests.support.sizes import sized
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, EVERY_DAY, HOUR, MINUTE, Arrival, Cluster
from tests.support.twin.drawing import draw_cluster
from tests.support.twin.playing import play
from tests.support.twin.situations import surging
from tests.support.twin.timeline import Timeline

_SMALL_SAMPLE = [1, 4, 12, 16, 17, 20, 28, 33]
"""Small clusters with a fixed load."""
_ALL_STILL = [n for n in range(1, 301) if not draw_cluster(n).spot_pools]
_LONGEST_DELAY = 10 * MINUTE
"""The server remembers for a minute why a node is skipped (docs/reference/safety.md#nodes-that-are-skipped).

That can put a start off until the next resync, which the twin delays by up to this time in a window.
"""
_REPAIR_TURN = timedelta(seconds=10)
"""While it evicts dead Pods, the server examines the Drifted nodes only once in this time."""


@contextmanager
def _forgetful_server() -> Iterator[None]:
    """Give every NodePool sync to a handler that has never handled another."""
    handle = NodePoolSync.__call__

    def handle_as_new(old: NodePoolSync, body: bytes, **options: Any) -> bytes:
        new = NodePoolSync(old.settings, old.within, old.clock, metrics=old.metrics)
        return handle(new, body, **options)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(NodePoolSync, "__call__", handle_as_new)
        yield


def _outcomes(run: Timeline, nodes: Container[str]) -> dict[str, tuple[bool, bool]]:
    return {e.node: (e.rotated, e.expired) for e in run.drains if e.node in nodes}


def _delayed_repair(usual: Timeline, forgetful: Timeline) -> datetime | None:
    """Return when a dead Pod's eviction first waited for the next turn only because the server remembers.

    Karpenter can then launch other nodes for the replacements, so later drains cannot be compared.
    """
    late, early = (sorted(e.at for e in run.evictions_without_a_move) for run in (usual, forgetful))
    for delayed, prompt in zip(late, early, strict=False):
        if delayed != prompt:
            return prompt if prompt < delayed <= prompt + _REPAIR_TURN else None
    return None


def _same_without_memory(cluster: Cluster) -> Timeline:
    usual = play(cluster)
    with _forgetful_server():
        forgetful = play(cluster)
    assert usual.drains
    assert sum(e.expired for e in usual.drains) == sum(e.expired for e in forgetful.drains)
    end = _delayed_repair(usual, forgetful)
    nodes = {e.node for e in (*usual.drains, *forgetful.drains) if end is None or e.at < end}
    assert _outcomes(usual, nodes) == _outcomes(forgetful, nodes)
    times = {drain.node: drain.at for drain in forgetful.drains}
    compared = (drain for drain in usual.drains if drain.node in nodes)
    assert [str(e) for e in compared if abs(e.at - times[e.node]) > _LONGEST_DELAY] == []
    return usual


@pytest.mark.slow
@pytest.mark.parametrize("seed", sized(_SMALL_SAMPLE, soak=_ALL_STILL))
def test_a_server_that_forgets_everything_has_the_same_drains_and_expiries(seed: int) -> None:
    _same_without_memory(draw_cluster(seed))


def _database_with_nightly_backup(app: App) -> None:
    def protect(value: str | None) -> None:
        for pod in app.pods():
            app.annotate(pod, "karpenter.sh/do-not-disrupt", value)

    app.deploy(1, kind="StatefulSet")
    app.daily(30 * MINUTE, partial(protect, "true"))
    app.daily(65 * MINUTE, partial(protect, None))


@pytest.mark.slow
def test_a_blocker_that_ends_early_in_each_window_lets_no_node_expire() -> None:
    """Nine nodes of one age need three windows, and all have a blocker when a window opens."""
    cluster = Cluster(
        [Arrival(f"db-{n}", _database_with_nightly_backup, 14 * HOUR) for n in range(9)],
        duration=8 * DAY,
        lifetime=7 * DAY,
        days=EVERY_DAY,
        hours=(1, 3),
        features={
            "rotateAhead": True,
            "surge": {"cooldownAfter": "40m"},
            "safety": {"onLastChance": "Expire"},
        },
    )
    run = _same_without_memory(surging(cluster))
    assert [drain.rotated for drain in run.drains] == [True] * 9
