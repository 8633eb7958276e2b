"""One whole night of each strategy, a return and a halt, so that ``make test`` alone shows that they work."""

import pytest

from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import SMALL
from tests.support.twin.clusters import DAY, HOUR, Arrival
from tests.support.twin.measures import outages
from tests.support.twin.situations import NEVER, NO_SOAK, app, judged, minimal
from tests.support.twin.timeline import Timeline
from tests.support.twin.weak_images import each_of

WORKLOADS = (*each_of(1, catalogue.web), *each_of(1, catalogue.single, cpu=SMALL))
"""Workloads that fill two nodes."""
BAD_IMAGE = app(incidents.bad_image, 20 * HOUR, repair=NEVER)


def night(image: Arrival, strategy: str) -> Timeline:
    """Return the run until the morning after the image has arrived. Nothing waits for a day's load."""
    cluster = minimal(*WORKLOADS, image, until=DAY + 6 * HOUR, strategy=strategy, drift=NO_SOAK)
    return judged(cluster)


@pytest.mark.parametrize("strategy", ["MoveFirst", "Surge", "Recreate"])
def test_a_good_image_reaches_every_node_in_one_night(strategy: str) -> None:
    run = night(app(incidents.new_image, 20 * HOUR), strategy)
    assert len(run.messages("RotationCompleted")) == 2
    assert len(run.messages("MoveStarted")) == (2 if strategy == "MoveFirst" else 0)
    assert list(outages(run)) == []


def test_a_move_onto_a_bad_image_goes_back() -> None:
    run = night(BAD_IMAGE, "MoveFirst")
    assert run.messages("MoveReturned")
    assert run.messages("RotationCompleted") == []
    assert list(outages(run)) == []


def test_a_surge_onto_a_bad_image_halts_after_one_node() -> None:
    run = night(BAD_IMAGE, "Surge")
    assert run.messages("RotationHalted")
    assert len(run.messages("RotationStarted")) == 1
