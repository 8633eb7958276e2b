"""The third part of the demo, in which the bad image arrives again, this time under ``strategy: MoveFirst``.

This module only changes the cluster. :mod:`.moveverdict` judges how noderotation responded.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from hooks import names
from noderotation.simulator.cluster.objects import Obj, annotations_of, name_of
from noderotation.simulator.cluster.store.kinds import NODEPOOLS, ROTATIONPOLICIES
from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.faults import FAULT, Later
from noderotation.simulator.demo.nodeimages import NodeImages

if TYPE_CHECKING:
    from noderotation.simulator.cluster.store.store import ObjectStore

RECOVERY_TIMEOUT: Final = "3m"
"""How long the moved Pod gets to become Ready. The shop's Pods need seconds."""


class MoveScene:
    """The administrator's actions. ``say`` receives a sentence for each."""

    def __init__(
        self, store: ObjectStore, later: Later, say: Callable[[str], None], images: NodeImages
    ) -> None:
        """Create the scenario. Nothing happens until :meth:`begin` is called."""
        self._store = store
        self._later = later
        self._say = say
        self._images = images

    def begin(self) -> None:
        """Schedule the update and the rollback."""
        self._later(schedule.MOVE_WINDOW.start, self._update)
        self._later(schedule.MOVE_ROLLBACK, self._roll_back)

    def is_over(self) -> bool:
        """Return whether noderotation has forgotten the return after the rollback, or time is up."""
        now = self._store.now()
        if now <= schedule.MOVE_ROLLBACK:
            return False
        pool = annotations_of(self._store.get(NODEPOOLS, "", manifests.POOL))
        busy = names.ACTIVE_ROTATION in pool or names.RETURNS in pool
        return not busy or now >= schedule.MOVE_END

    def _update(self) -> None:
        def move_first(policy: Obj) -> None:
            policy["spec"]["strategy"] = "MoveFirst"
            policy["spec"]["safety"] = {"recoveryTimeout": RECOVERY_TIMEOUT}
            policy["spec"]["maintenanceWindows"].append(manifests.window(schedule.MOVE_WINDOW))

        self._say(
            "An administrator adds this window, and sets strategy: MoveFirst and a recoveryTimeout of "
            f"{RECOVERY_TIMEOUT} in the policy."
        )
        self._store.modify(ROTATIONPOLICIES, "", name_of(manifests.policy()), move_first)
        self._say(f"{FAULT}The node class uses the bad image {manifests.BAD_IMAGE} again.")
        self._images.use(manifests.BAD_IMAGE)

    def _roll_back(self) -> None:
        self._say(f"The administrator rolls the node image back to {manifests.GOOD_IMAGE}.")
        self._images.use(manifests.GOOD_IMAGE)
