"""Tests what a drift probe concludes from the nodes that are launched after it."""

from dataclasses import replace

from hooks import names
from hooks.protocol.records import parse_record
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.records import DriftProbe
from hooks.rotation.upkeep.drift import review_drift_probe
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import MINUTE, NOW
from tests.support.rotation.repair_objects import HOUR, NEW, OLD, POOL, view_of


def test_only_the_probes_own_successor_shows_a_drift_loop() -> None:
    probe = DriftProbe("old", NOW - HOUR)
    pool = with_lane(replace(POOL, drift_probe=probe), anchor="old")
    scaled_up = replace(NEW, created=NOW - 25 * MINUTE)

    def after(old: Claim) -> object:
        changes = review_drift_probe(view_of((), pool, claims=(old, scaled_up))).annotations
        return parse_record(DriftProbe, changes[names.DRIFT_PROBE]) if changes else probe

    assert after(OLD) == probe
    assert after(replace(OLD, drifted=False)) is None
    assert after(replace(OLD, surge_claim="new")) == replace(probe, looping="new")


def test_the_stop_for_a_drift_loop_lapses_after_a_week() -> None:
    def changes(hours: int) -> object:
        pool = replace(POOL, drift_probe=DriftProbe("gone", NOW - hours * HOUR, looping="new"))
        return review_drift_probe(view_of((), pool)).annotations

    assert changes(167) == {}
    assert changes(168) == {names.DRIFT_PROBE: None}
