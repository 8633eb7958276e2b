"""What the hook server remembers between two syncs saves reads, and at most delays a start."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

import pytest

from hooks.sync.nodepool import NodePoolSync
from tests.support.sizes import sized
from tests.twin.apps import App
from tests.twin.clusters import DAY, EVERY_DAY, HOUR, MINUTE, Arrival, Cluster
from tests.twin.drawing import draw_still_cluster, is_large
from tests.twin.playing import play
from tests.twin.timeline import Timeline

_SMALL_SAMPLE = [seed for seed in range(1, 13) if not is_large(seed)]
_LONGEST_DELAY = 10 * MINUTE
"""The server remembers for a minute why a node is skipped (docs/reference/safety.md#nodes-that-are-skipped).

That can put a start off until the next resync, which the twin delays by up to this time in a window.
"""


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


def _outcomes(run: Timeline) -> dict[str, tuple[bool, bool]]:
    return {drain.node: (drain.rotated, drain.expired) for drain in run.drains}


def _same_without_memory(cluster: Cluster) -> Timeline:
    usual = play(cluster)
    with _forgetful_server():
        forgetful = play(cluster)
    assert usual.drains
    assert _outcomes(usual) == _outcomes(forgetful)
    times = {drain.node: drain.at for drain in forgetful.drains}
    assert [str(e) for e in usual.drains if abs(e.at - times[e.node]) > _LONGEST_DELAY] == []
    return usual


@pytest.mark.slow
@pytest.mark.parametrize("seed", sized(_SMALL_SAMPLE, soak=list(range(1, 101))))
def test_a_server_that_forgets_everything_has_the_same_drains_and_expiries(seed: int) -> None:
    _same_without_memory(draw_still_cluster(seed))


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
    run = _same_without_memory(cluster)
    assert [drain.rotated for drain in run.drains] == [True] * 9
