"""Random worlds keep the promises. A test's name has its seed: ``make soak SEEDS=17`` plays that one."""

from __future__ import annotations

import os

import pytest

from tests.soak.fleet import strategy_of
from tests.soak.playing import play
from tests.soak.promises import PROMISES
from tests.support.known_failures import KnownFailure, assert_no_problems
from tests.support.sizes import sized

pytestmark = pytest.mark.long

FIRST, _, LAST = os.environ.get("NODEROTATION_SEEDS", sized("1-3", soak="1-1000")).partition("-")
KNOWN_FAILURES = {
    636: KnownFailure(
        "Of three Pods that must share a node, two fill a rejected successor, and the third stays Pending.",
        r"fleet-0-\S+ had no node for inf s: .*Too many pods.*didn't match pod affinity rules",
    )
}


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(seed, marks=KNOWN_FAILURES[seed].xfail if seed in KNOWN_FAILURES else ())
        for seed in range(int(FIRST), int(LAST or FIRST) + 1)
    ],
    ids=lambda seed: f"{seed}-{strategy_of(seed)}",
)
def test_a_world_keeps_the_promises(seed: int, request: pytest.FixtureRequest) -> None:
    world = play(seed)
    assert world.due
    request.node.add_report_section(
        "call", "troubles", ", ".join(one.befall.__name__ for one in world.troubles)
    )
    assert_no_problems([breach for promise in PROMISES for breach in promise(world)])
