"""The clusters behind the headline figures have the recommended set-up."""

import pytest

from tests.support.recommended import RECOMMENDED_SPEC
from tests.support.twin.clusters import DAY, Group, go
from tests.support.twin.drawing import draw_cluster, group_of


@pytest.mark.parametrize(("seed", "group"), [(2, Group.BAD_IMAGE), (3, Group.ORDINARY)])
def test_the_twins_headline_has_it(seed: int, group: Group) -> None:
    cluster = draw_cluster(seed)
    assert group_of(seed) is group
    expected = RECOMMENDED_SPEC | {"maxAge": go(cluster.lifetime)}
    if cluster.longest_wait > 3 * DAY:
        expected["drift"] = {"deadline": "120h", "repairOutsideWindows": True}
    assert cluster.features == expected
    assert cluster.reserve == 28 * DAY
    assert (cluster.graceful_drain, cluster.protect_last_replica) == (True, True)
    assert cluster.pauses_consolidation
