"""Random worlds keep the promises. A test's name has its seed: ``make soak SEEDS=17`` plays that one."""

import os

import pytest

from tests.support.problems import assert_no_problems
from tests.support.sizes import sized
from tests.support.soak.fleet import strategy_of
from tests.support.soak.playing import play
from tests.support.soak.promises import PROMISES

pytestmark = pytest.mark.long

FIRST, _, LAST = os.environ.get("NODEROTATION_SEEDS", sized("1-3", soak="1-1000")).partition("-")
TIED_PODS_AND_A_REJECTED_SUCCESSOR = 636
SEEDS = list(range(int(FIRST), int(LAST or FIRST) + 1))
if "NODEROTATION_SEEDS" not in os.environ:
    SEEDS = sorted({*SEEDS, TIED_PODS_AND_A_REJECTED_SUCCESSOR})


@pytest.mark.parametrize("seed", SEEDS, ids=lambda seed: f"{seed}-{strategy_of(seed)}")
def test_a_world_keeps_the_promises(seed: int, request: pytest.FixtureRequest) -> None:
    world = play(seed)
    assert world.due
    request.node.add_report_section(
        "call", "troubles", ", ".join(one.befall.__name__ for one in world.troubles)
    )
    assert_no_problems([breach for promise in PROMISES for breach in promise(world)])
