"""The second part of the demo, in which an administrator rolls out a bad image and then rolls it back.

Nodes with the bad image become Ready, but the workload Pods on them never do. This module only changes the
cluster. :mod:`.moveverdict` judges how noderotation responded.
"""

from collections.abc import Callable

from hooks import names
from noderotation.simulator.cluster.objects import Obj, annotations_of, name_of
from noderotation.simulator.cluster.store.kinds import NODEPOOLS, ROTATIONPOLICIES
from noderotation.simulator.cluster.store.store import ObjectStore
from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.faults import FAULT, Later
from noderotation.simulator.demo.nodeimages import NodeImages


class ImageUpdate:
    """The administrator's actions. ``say`` receives a sentence for each."""

    def __init__(self, store: ObjectStore, later: Later, say: Callable[[str], None]) -> None:
        """Schedule the update and the rollback."""
        self._store = store
        self._say = say
        self._images = NodeImages(store, later)
        later(schedule.IMAGE_WINDOW.start, self._update)
        # The time is fixed, so that a NodePool that is not halted has time to drain a second node.
        later(schedule.IMAGE_ROLLBACK, self._roll_back)

    def is_over(self) -> bool:
        """Return whether the bad image is gone and the last rotation is verified, or time is up."""
        now = self._store.now()
        if now <= schedule.IMAGE_ROLLBACK:
            return False
        pool = annotations_of(self._store.get(NODEPOOLS, "", manifests.POOL))
        busy = names.ACTIVE_ROTATION in pool or names.VERIFYING in pool
        return not (busy or self._images.bad_instances()) or now >= schedule.IMAGE_WINDOW.end

    def _update(self) -> None:
        def allow(policy: Obj) -> None:
            windows = policy["spec"]["maintenanceWindows"]
            windows.append(manifests.window(schedule.IMAGE_WINDOW))
            # The scenario `faults` returns to the defaults here.
            policy["spec"] = manifests.policy()["spec"] | {"maintenanceWindows": windows}

        self._say("An administrator adds this window to the policy, to roll out a new node image.")
        self._store.modify(ROTATIONPOLICIES, "", name_of(manifests.policy()), allow)
        self._say(
            f"{FAULT}The node class now uses the bad image {manifests.BAD_IMAGE}. Its nodes "
            "become Ready, but the workload Pods on them never do."
        )
        self._images.use(manifests.BAD_IMAGE)

    def _roll_back(self) -> None:
        self._say(f"The administrator rolls the node image back to {manifests.GOOD_IMAGE}.")
        self._images.use(manifests.GOOD_IMAGE)
