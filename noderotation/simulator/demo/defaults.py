"""The scenario ``defaults``: a night under a policy with only windows, and the way back from a bad image."""

from dataclasses import replace
from typing import TYPE_CHECKING, Final, override

from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.imageupdate import ImageUpdate
from noderotation.simulator.demo.moveverdict import judge_way_back, move_outcome
from noderotation.simulator.demo.nodeimages import NodeImages
from noderotation.simulator.demo.report import Report
from noderotation.simulator.demo.run import SETTINGS, Demo, SetUp

if TYPE_CHECKING:
    from noderotation.simulator.demo.view import Screen

WATCH_NIGHT: Final = (
    f"Watch noderotation replace {manifests.SIZE} nodes at night. Each old node stays until "
    "its replacement (the successor) is Ready and its Pods run elsewhere."
)
WATCH_WAY_BACK: Final = (
    "Now watch the way back: Pods cannot start on a new machine image, so they should return to "
    "their old nodes, and no service should go down."
)


def default_set_up() -> SetUp:
    """Return the defaults of the NodePool's budgets, the policy and the installation."""
    pool = manifests.node_pool()
    del pool["spec"]["disruption"]["budgets"]
    settings = SETTINGS | {"NODEROTATION_PROTECT_LAST_REPLICA": "true"}
    return SetUp(pool, manifests.policy(), settings, schedule.ONE_WINDOW)


class DefaultsDemo(Demo):
    """One run of the scenario ``defaults``."""

    def __init__(self, seed: int, screen: Screen, pace: float) -> None:
        """Create the cluster."""
        super().__init__(seed, screen, pace, default_set_up())
        self._pacer.slows_first_rotation = True

    @override
    def _play(self) -> Report:
        cluster = self._cluster
        verdict = self._rotate_all(WATCH_NIGHT)
        move = None
        if verdict.is_pass:
            images = NodeImages(cluster.store, cluster.at)
            update = ImageUpdate(cluster.store, cluster.at, self._say, images)
            update.begin()
            case = self._run_window(WATCH_WAY_BACK, schedule.IMAGE_WINDOW, update.is_over)
            move = move_outcome(case, schedule.IMAGE_WINDOW.start, schedule.IMAGE_ROLLBACK)
            verdict = replace(verdict, violations=tuple(judge_way_back(case)))
        return replace(self._report(verdict), move=move, has_defaults=True)
