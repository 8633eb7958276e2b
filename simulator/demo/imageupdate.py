"""The second part of the demo, in which an administrator rolls out a bad image and then rolls it back.

Nodes with the bad image become Ready, but the workload Pods on them never do. This module only changes the
cluster. :mod:`.imageverdict` judges how noderotation responded.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from hooks import names
from simulator.cluster.controllers.kubelets import READY_AFTER
from simulator.cluster.objects import Obj, annotations_of, metadata_of, name_of
from simulator.cluster.store.kinds import (
    KWOKNODECLASSES,
    NODECLAIMS,
    NODEPOOLS,
    NODES,
    ROTATIONPOLICIES,
)
from simulator.demo import manifests, schedule
from simulator.demo.faults import Later

if TYPE_CHECKING:
    from simulator.cluster.store.store import ObjectStore, StoreEvent


class ImageUpdate:
    """The administrator's actions and the effect of the bad image. ``say`` receives a sentence for each."""

    def __init__(self, store: ObjectStore, later: Later, say: Callable[[str], None]) -> None:
        """Create the scenario. Nothing happens until :meth:`begin` is called."""
        self._store = store
        self._later = later
        self._say = say

    def begin(self) -> None:
        """Schedule the update and the rollback, and make the bad image take effect on new Nodes."""
        self._store.listeners.append(self._on_event)
        self._later(schedule.IMAGE_WINDOW.start, self._update)
        # The time is fixed, so that a NodePool that is not halted has time to drain a second node.
        self._later(schedule.IMAGE_ROLLBACK, self._roll_back)

    def is_over(self) -> bool:
        """Return whether the bad image is gone and the last rotation is verified, or time is up."""
        now = self._store.now()
        if now <= schedule.IMAGE_ROLLBACK:
            return False
        pool = annotations_of(self._store.get(NODEPOOLS, "", manifests.POOL))
        busy = names.ACTIVE_ROTATION in pool or names.VERIFYING in pool or self._bad_instances()
        return not busy or now >= schedule.IMAGE_WINDOW.end

    def _update(self) -> None:
        window = schedule.IMAGE_WINDOW
        hours = {"timezone": "UTC", "start": f"{window.start:%H:%M}", "end": window.closes}

        def allow(policy: Obj) -> None:
            policy["spec"]["rotateDrifted"] = True
            policy["spec"]["maintenanceWindows"].append({**hours, "days": [f"{window.start:%a}"]})

        self._say("An administrator added this window to roll out a new image.")
        self._store.modify(ROTATIONPOLICIES, "", name_of(manifests.policy()), allow)
        self._say(f"The image becomes {manifests.BAD_IMAGE}. Pods on it will never be Ready.")
        self._set_image(manifests.BAD_IMAGE)

    def _roll_back(self) -> None:
        self._say(f"The administrator rolls the image back to {manifests.GOOD_IMAGE}.")
        self._set_image(manifests.GOOD_IMAGE)

    def _set_image(self, image: str) -> None:
        self._store.modify(
            KWOKNODECLASSES, "", manifests.POOL, lambda it: it["spec"].update(image=image)
        )

    def _on_event(self, event: StoreEvent) -> None:
        is_new_node = event.resource == NODES and event.type == "ADDED"
        if is_new_node and event.obj["spec"].get("providerID") in self._bad_instances():
            self._later(event.at, partial(self._break_pods_on, name_of(event.obj)))

    def _break_pods_on(self, node: str) -> None:
        def change(obj: Obj) -> None:
            metadata_of(obj).setdefault("annotations", {})[READY_AFTER] = "never"

        self._store.modify(NODES, "", node, change)

    def _bad_instances(self) -> set[str]:
        """Return the provider IDs of the NodeClaims that have the bad image."""
        statuses = (claim.get("status", {}) for claim in self._store.all(NODECLAIMS))
        return {one["providerID"] for one in statuses if one.get("imageID") == manifests.BAD_IMAGE}
