"""A few storms of the many that ``make soak`` plays."""

import pytest

from tests.support.soak.lanes.storm import (
    DEAD,
    DETACHES,
    MOVED,
    SHARED,
    URGENT,
    WENT_BACK,
    DeadPodStorm,
    WideStorm,
    weather,
)

pytestmark = pytest.mark.long


def test_no_invariant_breaks() -> None:
    broken, counted = weather(2)
    assert broken == []
    assert counted["rotations"] >= 5
    assert counted["stale cache"] > 0


def test_no_invariant_breaks_while_moves_go_back() -> None:
    broken, counted = weather(19)
    assert broken == []
    assert counted[MOVED] >= 5
    assert counted[WENT_BACK] > 0


def test_no_invariant_breaks_while_dead_pods_are_evicted() -> None:
    broken, counted = weather(7, DeadPodStorm)
    assert broken == []
    assert counted[DEAD] > 0


def test_no_invariant_breaks_while_only_pods_are_detached() -> None:
    broken, counted = weather(1)
    assert broken == []
    assert counted[DETACHES] > 0


def test_no_invariant_breaks_while_a_move_is_stopped() -> None:
    broken, counted = weather(37)
    assert broken == []
    assert counted["moves stopped as Frozen"] > 0


def test_an_urgent_request_onto_a_bad_image_causes_no_loop_of_launches() -> None:
    broken, counted = weather(9)
    assert broken == []
    assert counted[URGENT] == 1
    assert counted[WENT_BACK] > 0


def test_no_invariant_breaks_while_two_nodepools_share_a_deployment() -> None:
    broken, counted = weather(7, WideStorm)
    assert broken == []
    assert counted[f"{SHARED} 2"] == 1
