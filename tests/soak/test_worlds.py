"""Random worlds keep the promises. A test's name has its seed: ``make soak SEEDS=17`` plays that one."""

from __future__ import annotations

import os
from dataclasses import replace

import pytest

from tests.scenarios.reports import is_report
from tests.soak.fleet import strategy_of
from tests.soak.playing import play
from tests.soak.promises import MAY_WAIT, PROMISES, no_pod_waits_for_a_node
from tests.support.sizes import sized

FIRST, _, LAST = os.environ.get("NODEROTATION_SEEDS", sized("1-3", soak="1-1000")).partition("-")


@pytest.mark.parametrize(
    "seed",
    range(int(FIRST), int(LAST or FIRST) + 1),
    ids=lambda seed: f"{seed}-{strategy_of(seed)}",
)
def test_a_world_keeps_the_promises(seed: int) -> None:
    world = play(seed)
    assert world.due
    broken = [breach for promise in PROMISES for breach in promise(world)]
    assert broken == [], f"seed {seed}, where {[one.befall.__name__ for one in world.troubles]}"


@pytest.mark.slow
def test_a_wait_after_a_retry_needs_both_the_warning_and_its_repetition() -> None:
    """Three replicas must share a node. In the third attempt, two of them fill a small one."""
    world = play(636)
    first, _, last = (one for one in world.changes if is_report(one, MAY_WAIT))
    assert (first.object["type"], last.object["type"]) == ("Warning", "Normal")
    assert list(no_pod_waits_for_a_node(world)) == []
    for missing in (first, last):
        changes = [one for one in world.changes if one is not missing]
        assert len(list(no_pod_waits_for_a_node(replace(world, changes=changes)))) == 1
