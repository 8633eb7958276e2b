"""All faults stop at a random moment, and nobody runs a command. Every due node is then rotated in time.

``docs/reference/safety.md`` states the bound. ``NODEROTATION_SEEDS=17`` or ``1-50`` selects other clusters.
"""

import os
from dataclasses import replace
from datetime import timedelta
from functools import partial
from random import Random

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.objects import annotations_of, name_of
from tests.support.moves.nights import at_the_end, leftovers, service
from tests.support.sizes import sized
from tests.support.twin import incidents
from tests.support.twin.clusters import DAY, EVERY_DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster
from tests.support.twin.passing_faults import FAULTS
from tests.support.twin.playing import play
from tests.support.twin.timeline import DO_NOT_DISRUPT, OWN_ALARM, is_serving, is_work

_FIRST, _, _LAST = os.environ.get("NODEROTATION_SEEDS", f"1-{sized(6, soak=200)}").partition("-")
SEEDS = range(int(_FIRST), int(_LAST or _FIRST) + 1)
_RECORDS = (names.RETURNS, names.VERIFICATION_FAILED, names.ACTIVE_ROTATION)


def draw(seed: int) -> Cluster:
    """Return a few nodes that drift on Monday, and up to three faults. The run ends at the bound."""
    lot = Random(seed)
    apps = [
        service(
            f"app-{number}",
            lot.choice((1, 1, 2)),
            kind=lot.choice(("Deployment", "Deployment", "StatefulSet")),
            cpu=lot.choice(("900m", "1600m", "2500m")),
            after=(8 * 60 + 2 * number) * MINUTE,
        )
        for number in range(lot.randint(2, 4))
    ]
    stop = DAY + lot.randrange(4 * DAY // MINUTE) * MINUTE
    faults = []
    for fault in lot.sample(FAULTS, lot.randint(1, 3)):
        begins = min(13 * HOUR + lot.randrange(14 * 60) * MINUTE, stop - HOUR)
        faults.append(Arrival(lot.choice(apps).name, partial(fault, lasts=stop - begins), begins))
    cluster = Cluster(
        (*apps, Arrival("image", incidents.new_image, 12 * HOUR), *faults),
        duration=30 * DAY,
        lifetime=90 * DAY,
        days=lot.choice((EVERY_DAY, ("Mon", "Wed", "Fri"), ("Wed", "Sat"))),
    )
    cluster = cluster.with_default_installation().with_default_consolidation()
    return replace(cluster, duration=_bound(cluster, stop))


def _bound(cluster: Cluster, stop: timedelta) -> timedelta:
    """Return the noon after the second window that opens a week or more after the faults have stopped."""
    later = [each for each in cluster.windows if each.start >= MONDAY + stop + 7 * DAY]
    return later[1].end + 7 * HOUR - MONDAY


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_every_due_node_is_rotated_and_nothing_of_noderotation_remains(seed: int) -> None:
    run = play(draw(seed))
    assert run.commands == []
    assert [name_of(e) for e in at_the_end(run, "NodeClaim") if is_true(e, "Drifted")] == []
    assert not any(drain.expired for drain in run.drains)
    assert all(is_serving(pod) for pod in at_the_end(run, "Pod") if is_work(pod))
    assert leftovers(run) == []
    assert [
        name_of(e) for e in at_the_end(run, "Node") if DO_NOT_DISRUPT in annotations_of(e)
    ] == []
    (pool,) = at_the_end(run, "NodePool")
    assert annotations_of(pool).keys() & _RECORDS == set()
    assert [each for each in run.pages if each.alert != OWN_ALARM and not each.resolved] == []
