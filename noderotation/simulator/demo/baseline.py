"""Runs the demo's NodePool with Karpenter alone, to compare noderotation with.

The nodes expire, and afterwards the bad image is in use for as long as in the run with noderotation. The
faults of :mod:`.scenario` are not injected, because steps of a rotation trigger most of them.
"""

from typing import Final

from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.nodeimages import NodeImages
from noderotation.simulator.demo.shop import shop_cluster
from noderotation.simulator.recording import changes_of
from noderotation.simulator.verdict.history import Change

DEFAULT_BUDGET: Final = "10%"
"""Karpenter's default NodePool disruption budget."""


def run_karpenter_alone(seed: int) -> list[Change]:
    """Return the history of the cluster without noderotation, until the bad image is rolled back."""
    cluster = shop_cluster(seed, manifests.node_pool())
    try:
        cluster.run(lambda: False, schedule.ALL_EXPIRED - schedule.BEGIN)
        images = NodeImages(cluster.store, cluster.at)
        images.use(manifests.BAD_IMAGE)
        cluster.run(lambda: False, schedule.IMAGE_ROLLBACK - schedule.IMAGE_WINDOW.start)
        images.use(manifests.GOOD_IMAGE)
    finally:
        cluster.close()
    return changes_of(cluster.store, schedule.BEGIN)
