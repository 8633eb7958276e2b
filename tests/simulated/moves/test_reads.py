"""A rollout polls its Pods every two seconds, so each read of a poll counts many hundred times."""

import pytest

from tests.support.moves.fleet import Fleet


@pytest.mark.long
def test_the_rollout_of_the_fleet_benchmark_has_a_bounded_number_of_reads() -> None:
    with Fleet() as fleet:
        fleet.roll_out()
    assert fleet.reads.total() <= 14_000, fleet.reads.most_common(10)
