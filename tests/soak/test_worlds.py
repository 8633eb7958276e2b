"""Random worlds keep the promises. A test's name has its seed: ``make soak SEEDS=17`` plays that one."""

from __future__ import annotations

import os

import pytest

from tests.soak.fleet import strategy_of
from tests.soak.playing import play
from tests.soak.promises import PROMISES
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
