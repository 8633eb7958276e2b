"""An autoscaler scales down to its PDB's ``minAvailable`` each night, which is when the windows are open."""

import re
from datetime import timedelta

import pytest

from noderotation.simulator.cluster.controllers.conditions import is_true
from tests.support.moves.closed_pdbs import printed_by
from tests.support.twin import incidents, moving
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival
from tests.support.twin.moving_situations import named
from tests.support.twin.playing import play
from tests.support.twin.situations import NO_DETACH, judged, minimal
from tests.support.twin.timeline import is_serving

pytestmark = pytest.mark.long

RELEASED = DAY + 10 * HOUR
NEW_IMAGE = named("new-image", incidents.new_image, RELEASED)
SHOP = named("web", moving.shop, pdb=moving.AT_MINIMUM)
STATEFUL_SHOP = named("web", moving.shop, pdb=moving.AT_MINIMUM, kind="StatefulSet")


def test_the_nodes_are_patched_in_two_windows_and_two_pods_are_always_ready() -> None:
    run = judged(minimal(SHOP, NEW_IMAGE, until=3 * DAY + 5 * HOUR))
    claims = run.before("NodeClaim", run.cluster.end)
    assert claims
    assert not any(is_true(claim, "Drifted") for claim in claims)
    times = {change.at for change in run.changes if change.at >= MONDAY + RELEASED}
    assert min(sum(map(is_serving, run.before("Pod", time, "web"))) for time in times) == 2


@pytest.mark.parametrize(
    ("app", "safety"),
    [(SHOP, NO_DETACH), (STATEFUL_SHOP, {})],
    ids=["without detachPods", "StatefulSet"],
)
def test_status_and_plan_name_the_pdb_and_the_missed_window(app: Arrival, safety: object) -> None:
    printed: dict[tuple[str, timedelta], str] = {}

    def read(it: App) -> None:
        for command in ("status", "plan"):
            printed[command, it.now() - MONDAY] = printed_by(it, command)

    noon = 3 * DAY + 12 * HOUR
    readings = (Arrival("reader", read, after) for after in (noon, noon + 11 * HOUR))
    play(minimal(app, NEW_IMAGE, *readings, until=noon + 11 * HOUR + MINUTE, safety=safety))
    assert len(printed) == 4
    for text in printed.values():
        assert re.search(
            r"missed the window that ended at .* because PodDisruptionBudget web", text
        )
        assert "rotation in" not in text
        assert ("remove safety.detachPods: false" in text) is bool(safety)
