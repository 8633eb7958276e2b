"""Tests which of two lanes goes first when both have decided to drain onto an unproven revision."""

from dataclasses import replace

import pytest

from hooks.rotation.checks.may_start.canary import canary_ahead
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.records import VerificationRecord, Workload
from tests.support.rotation.health_objects import NOW, claim, reader_of


def lane(number: int, name: str, *, decided: bool = True, canary: bool = True) -> Lane:
    move = VerificationRecord(name, NOW, canary=canary)
    return Lane(number, anchor=name, delete_decided=decided, to_verify=move)


def ahead(own: Lane, other: Lane, state: ClaimState | None = ClaimState.PENDING) -> str | None:
    """Return the canary that ``own`` waits for. A ``state`` of None means that the NodeClaims are gone."""
    claims = [claim(name, state=state) for name in "ab" if state is not None]
    return canary_ahead(reader_of(claims=claims), Pool("api", lanes=(own, other)), own)


def test_the_lower_lane_goes_first() -> None:
    assert ahead(lane(1, "a"), lane(2, "b")) is None
    assert ahead(lane(2, "b"), lane(1, "a")) == "a"


@pytest.mark.parametrize("state", [ClaimState.DRAINING, None])
def test_the_lower_lane_waits_if_the_other_delete_may_have_happened(
    state: ClaimState | None,
) -> None:
    assert ahead(lane(1, "a"), lane(2, "b"), state) == "b"


def test_a_lane_waits_for_a_decided_canary_unless_it_is_one_itself() -> None:
    assert ahead(lane(1, "a", decided=False), lane(2, "b")) == "b"
    assert ahead(lane(1, "a", canary=False), lane(2, "b")) == "b"


def test_no_lane_waits_for_an_undecided_canary_or_an_ordinary_drain() -> None:
    assert ahead(lane(2, "b"), lane(1, "a", decided=False)) is None
    assert ahead(lane(2, "b"), lane(1, "a", canary=False)) is None


def test_only_a_surging_canary_waits_for_the_verification_of_an_ordinary_rotation() -> None:
    moved = VerificationRecord("b", NOW, (Workload("shop", "StatefulSet", "db", 3),))
    unverified = Lane(2, verifying=moved)
    verified = replace(unverified, verifying=replace(moved, workloads=()))
    fallback = replace(
        lane(1, "a"), to_verify=VerificationRecord("a", NOW, canary=True, surge=False)
    )
    assert ahead(lane(1, "a"), unverified) == "b"
    assert ahead(lane(1, "a"), verified) is None
    assert ahead(lane(1, "a", canary=False), unverified) is None
    assert ahead(fallback, unverified) is None
