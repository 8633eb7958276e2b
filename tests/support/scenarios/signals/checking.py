"""Plays the scenario of signals, and holds what came out against what is expected.

Owns the comparison, and what repeating a call must not change.
"""

from dataclasses import replace

from tests.support.scenarios.signals.expected import EXPECTED, MOMENTS
from tests.support.scenarios.signals.normalized import POOL_LEVEL
from tests.support.scenarios.signals.scenario import PoolSignals, Signals
from tests.support.scenarios.stage import ListeningStage

AFTERMATH = 5.0
"""Seconds that are watched after all calls were made once more."""
LEVELS = (
    POOL_LEVEL,
    "placeholder created",
    "placeholder unschedulable",
    "drain stuck",
    "rotation verified",
)
"""All lines that tell of a level: a new process knows nothing of those of the last one."""


def check(stage: ListeningStage) -> Signals:
    """Play the scenario; all that comes out is compared."""
    signals = Signals(stage)
    signals.play()
    assert signals.moments == MOMENTS
    assert signals.emitted() == EXPECTED
    return signals


def check_and_repeat(stage: ListeningStage) -> None:
    """Play it, then make each call of a sync hook once more, and again after a restart."""
    signals = check(stage)
    signals.settle()
    stage.pause(AFTERMATH)
    objects, calls = signals.objects(), stage.syncs()
    assert len(calls) > len(EXPECTED[0].lines)

    # An old call may bring back an old level of the pool.
    assert {stage.send(call) for call in calls} == {200}
    stage.pause(AFTERMATH)
    assert without(signals.emitted(), POOL_LEVEL) == without(EXPECTED, POOL_LEVEL)
    assert signals.objects() == objects

    stage.hooks.kill()
    stage.hooks.start()
    assert {stage.send(call) for call in calls} == {200}
    stage.pause(AFTERMATH)
    uncounted = tuple(replace(one, counts={}) for one in EXPECTED)
    assert without(signals.emitted(), *LEVELS) == without(uncounted, *LEVELS)
    assert signals.objects() == objects


def without(heard: tuple[PoolSignals, ...], *left_out: str) -> tuple[PoolSignals, ...]:
    """What was heard, but for the lines of these names."""
    names = tuple(f": {name} " for name in left_out)
    return tuple(
        replace(one, lines=[line for line in one.lines if not any(name in line for name in names)])
        for one in heard
    )
