"""Freeze, suspend, dryRun and exclusion, each set in every phase of a rotation.

A freeze holds a rotation until its delete; the other three only keep the next one from starting, but
for a fallback: each of them withdraws it.
"""

from collections.abc import Callable
from datetime import timedelta
from typing import NamedTuple

from tests.support.scenarios.catalogue.endings import FALLBACK, WITHOUT_A_SURGE
from tests.support.scenarios.driver import RotationDriver, begin
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.policies import ALWAYS_OPEN, exclusion, stamp
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.stage import Stage
from tests.support.scenarios.world import World

type Turn = Callable[[RotationDriver], None]


class Gate(NamedTuple):
    """What keeps rotations from starting: how it is shut, and how it is opened again."""

    shut: Turn
    reopen: Turn


FREEZE = Gate(RotationDriver.freeze, RotationDriver.thaw)
SUSPENSION = Gate(lambda s: s.amend(suspend=True), lambda s: s.amend(suspend=False))
DRY_RUN = Gate(lambda s: s.amend(dryRun=True), lambda s: s.amend(dryRun=False))
EXCLUSION = Gate(
    lambda s: s.amend(exclusions=[exclusion(s.stage.now())]), lambda s: s.amend(exclusions=[])
)
GATES = (FREEZE, SUSPENSION, DRY_RUN, EXCLUSION)


@scenario(takes=130)
def a_freeze_in_each_phase(stage: Stage) -> None:
    """A freeze holds whatever hasn't been deleted yet, and lets a drain go on."""
    _in_each_phase(stage, FREEZE, holds=True)


@scenario(takes=130)
def a_suspension_in_each_phase(stage: Stage) -> None:
    """A suspended policy starts nothing, and what is in flight goes on."""
    _in_each_phase(stage, SUSPENSION, holds=False)


@scenario(takes=130, long=True)
def a_dry_run_in_each_phase(stage: Stage) -> None:
    """A dry run starts nothing, and what is in flight goes on."""
    _in_each_phase(stage, DRY_RUN, holds=False)


@scenario(takes=130, long=True)
def an_exclusion_in_each_phase(stage: Stage) -> None:
    """An exclusion starts nothing, and what is in flight goes on."""
    _in_each_phase(stage, EXCLUSION, holds=False)


@scenario(takes=150, long=True)
def each_gate_after_a_failure(stage: Stage) -> None:
    """A failed node isn't tried again while a gate is shut, though its backoff is over."""
    driver = begin(stage, Shape(stateful=0))
    (claim,) = driver.originals
    driver.world.register_after("60m")
    driver.govern(surge={"retryBackoff": "1h"})
    driver.ask()
    latest = 0
    for gate in GATES:
        driver.launched()
        assert stage.command("abort", driver.pool).status == 0
        driver.failed(claim, after=latest)
        gate.shut(driver)
        driver.amend(surge={"retryBackoff": "1s"})
        driver.stays("it isn't tried again", driver.unanchored, 10.0)  # 1 s, doubled thrice
        if gate is GATES[-1]:
            driver.world.register_after("0s")
        latest = driver.latest()
        gate.reopen(driver)
        driver.state("pending", claim, after=latest)
        driver.amend(surge={"retryBackoff": "1h"})
    driver.finish()

    times = len(GATES)
    reaped = driver.brought()[:-1]
    assert driver.complaints(excused=[f"{one} was deleted" for one in reaped]) == []
    assert driver.states(claim) == [*("pending", "failed") * times, "pending", "draining"]
    assert driver.reports() == [
        *[("RotationFailed", claim)] * times,
        ("RotationCompleted", claim),
    ]


@scenario(takes=100, long=True)
def each_gate_in_a_fallback(stage: Stage) -> None:
    """A fallback that is anchored is withdrawn when any gate shuts before its delete."""
    driver = begin(stage, Shape(stateful=0, lifetime="10m", grace="10s"))
    (claim,) = driver.originals
    driver.world.live_for("720h")
    for number, gate in enumerate(GATES):
        latest = driver.latest()
        taking = driver.patch(
            '"draining"', claim, before=lambda _, gate=gate: gate.shut(driver), withheld=True
        )
        with stage.intercept(taking):
            if number == 0:
                driver.govern(surge=FALLBACK)
            else:
                GATES[number - 1].reopen(driver)
            begun = driver.anchored(claim, after=latest)
            driver.cleared(after=begun.revision)
        driver.stays("the candidate is kept", driver.kept(claim))
        driver.stays("nothing starts", driver.unanchored)
    GATES[-1].reopen(driver)
    driver.finish()

    assert driver.complaints(without=WITHOUT_A_SURGE) == []
    assert driver.states(claim) == ["draining"]
    assert driver.reports() == [("RotationCompleted", claim)]


@scenario(own_server=True, takes=100, long=True)
def the_whole_cluster_is_suspended(stage: Stage) -> None:
    """With NODEROTATION_SUSPEND nothing starts on any pool, and what is in flight goes on."""
    driver = begin(stage)
    driver.world.register_after("8s")
    driver.govern()
    driver.ask()
    first = driver.anchor()
    driver.placeholder()
    stage.hooks.kill()
    stage.hooks.start(NODEROTATION_SUSPEND="true")
    try:
        driver.cleared(after=driver.gone(first).revision)
        _nothing_starts(driver)
        driver.world.register_after("0s")
    finally:
        stage.hooks.kill()
        stage.hooks.start()
    driver.finish()

    assert driver.complaints() == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


def _in_each_phase(stage: Stage, gate: Gate, *, holds: bool) -> None:
    driver = begin(stage, Shape(stateful=1, stateless=2))
    driver.world.register_after("8s")
    driver.govern()
    first = _while_draining(driver, gate.shut)
    second = _while_pending(driver, gate, holds=holds)
    (third,) = set(driver.originals) - {first, second}
    _while_ready(driver, gate, third, holds=holds)
    driver.finish()

    assert driver.complaints() == []
    assert driver.states(third) == ["pending", "draining"] * (2 if holds else 1)
    assert driver.reports() == [("RotationCompleted", one) for one in (first, second, third)]


def _while_draining(driver: RotationDriver, shut: Turn) -> str:
    """It goes on, whatever the gate; afterwards the gate is shut."""
    world = driver.world
    world.block_drains()
    driver.ask()
    claim = driver.deleted().name
    shut(driver)
    world.require_available(world.size - 1)
    driver.cleared(after=driver.gone(claim).revision)
    _nothing_starts(driver)
    return claim


def _while_pending(driver: RotationDriver, gate: Gate, *, holds: bool) -> str:
    """The gate is shut as soon as the placeholder is there; afterwards it is shut."""
    latest = driver.latest()
    gate.reopen(driver)
    claim = driver.anchor(after=latest)
    driver.placeholder(after=latest)
    gate.shut(driver)
    if holds:
        driver.placeholder("Running", after=latest)
        driver.stays("the candidate is kept", driver.kept(claim))
    else:
        driver.cleared(after=driver.gone(claim).revision)
        _nothing_starts(driver)
    return claim


def _while_ready(driver: RotationDriver, gate: Gate, claim: str, *, holds: bool) -> None:
    """The gate is shut directly before the candidate is taken; afterwards it is open."""
    taking = driver.patch('"draining"', claim, before=lambda _: gate.shut(driver))
    with driver.stage.intercept(taking):
        gate.reopen(driver)
        taken = driver.state("draining", claim)
    if holds:
        driver.state("pending", claim, after=taken.revision)
        driver.stays("the candidate is kept", driver.kept(claim))
    else:
        driver.gone(claim)
    gate.reopen(driver)


def _nothing_starts(driver: RotationDriver) -> None:
    # On a node too many the next placeholder would be up before the gate can be shut.
    driver.dismiss_superfluous()
    driver.stays("nothing starts", driver.unanchored)


@scenario(takes=150)
def the_eve_of_an_exclusion(stage: Stage) -> None:
    """In the last window before a long exclusion, each node is rotated once, and no successor is."""
    world = World(stage, stage.name, Shape(stateful=0, stateless=2, lifetime="336h"))
    world.create()
    driver = RotationDriver(stage, world)
    opens = (stage.now() + timedelta(seconds=61)).replace(second=0, microsecond=0)
    closes = opens + timedelta(hours=4)
    stage.pause((opens - stage.now()).total_seconds())
    driver.govern(
        maintenanceWindows=[ALWAYS_OPEN | {"start": f"{opens:%H:%M}", "end": f"{closes:%H:%M}"}],
        exclusions=[{"start": stamp(closes), "end": stamp(closes + timedelta(days=20))}],
    )
    driver.finish()
    stage.pause(15)
    assert len(driver.rotations()) == world.size
