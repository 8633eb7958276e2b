"""The scenario ``faults``: the strategy Surge under injected faults, a halt, and then one move."""

from dataclasses import replace
from typing import TYPE_CHECKING, Final, override

from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.imageupdate import ImageUpdate
from noderotation.simulator.demo.imageverdict import image_outcome, judge_image_update
from noderotation.simulator.demo.movescene import MoveScene
from noderotation.simulator.demo.moveverdict import judge_move, move_outcome
from noderotation.simulator.demo.nodeimages import NodeImages
from noderotation.simulator.demo.report import Report
from noderotation.simulator.demo.run import SETTINGS, Demo, SetUp
from noderotation.simulator.demo.scenario import Scenario
from noderotation.simulator.verdict.case import OperatorMark

if TYPE_CHECKING:
    from noderotation.simulator.demo.view import Screen

WATCH_ROTATIONS: Final = (
    f"Watch noderotation replace {manifests.SIZE} nodes before they expire: only in maintenance "
    "windows, and each only after its replacement (the successor node) is Ready."
)
WATCH_IMAGE: Final = (
    "Now watch a bad node image being rolled out: noderotation should halt after one node, and "
    "resume when the image is rolled back."
)
WATCH_MOVE: Final = (
    "Now watch the same image with the strategy MoveFirst: one Pod should try the new node and come "
    "back, and no service should go down."
)


class FaultsDemo(Demo):
    """One run of the scenario ``faults``."""

    def __init__(self, seed: int, screen: Screen, pace: float) -> None:
        """Create the cluster."""
        set_up = SetUp(manifests.node_pool(), manifests.surge_policy(), SETTINGS, schedule.WINDOWS)
        super().__init__(seed, screen, pace, set_up)
        self._scenario = Scenario(self._cluster.store, self._cluster.at, self._say)

    @property
    @override
    def marks(self) -> tuple[OperatorMark, ...]:
        return tuple(self._scenario.marks)

    @override
    def _play(self) -> Report:
        cluster = self._cluster
        cluster.store.listeners.append(self._scenario.on_event)
        self._scenario.begin()
        verdict = self._rotate_all(WATCH_ROTATIONS)
        images = NodeImages(cluster.store, cluster.at)
        image = move = None
        # The second part needs a NodePool whose nodes have all been rotated.
        if verdict.is_pass:
            update = ImageUpdate(cluster.store, cluster.at, self._say, images)
            update.begin()
            case = self._run_window(WATCH_IMAGE, schedule.IMAGE_WINDOW, update.is_over)
            image = image_outcome(case)
            verdict = replace(verdict, violations=tuple(judge_image_update(case)))
        if verdict.is_pass:
            scene = MoveScene(cluster.store, cluster.at, self._say, images)
            scene.begin()
            case = self._run_window(WATCH_MOVE, schedule.MOVE_WINDOW, scene.is_over)
            move = move_outcome(case, schedule.MOVE_WINDOW.start, schedule.MOVE_ROLLBACK)
            verdict = replace(verdict, violations=tuple(judge_move(case)))
        return replace(self._report(verdict), image=image, move=move)
