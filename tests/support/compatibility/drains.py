"""A Deployment goes on from what a graceful drain has stored on it, by the hook as it is today.

What the Deployment controller does is a simple rule on its status: a new template brings a second Pod, which
gets ready, and then the first one goes.
"""

import copy
import json
from datetime import datetime, timedelta
from typing import Final

from hooks.settings import read_settings
from hooks.sync.deployment import DeploymentSync
from tests.support.api.live import DEPLOYMENT, Live
from tests.support.compatibility.clusters import Cluster, Json
from tests.support.compatibility.rotations import OVER

PREFIX: Final = "graceful-drain.stonal.com/"
TRACKED: Final = PREFIX + "restarted-at"
"""On a Deployment as long as evictions of its Pod wait."""
LONGEST: Final = timedelta(days=1)
"""No tracking outlives it, whatever a Deployment asks for."""
STEP: Final = timedelta(seconds=10)


class Drain:
    """One stored cluster with a Deployment, under the hook of today."""

    def __init__(self, stored: Cluster) -> None:
        self.live = Live(copy.deepcopy(stored.objects), stored.now)
        ((self.name, _),) = self.live.objects[DEPLOYMENT].items()
        self.now = datetime.fromisoformat(stored.now)
        settings = read_settings({"NODEROTATION_TOKEN_FILE": "token"})
        self.hook = DeploymentSync(settings, self.live.within, lambda: self.now)

    @property
    def deployment(self) -> Json:
        """As it is now."""
        return self.live.objects[DEPLOYMENT][self.name]

    @property
    def stamp(self) -> str:
        """What time it is, as objects have it."""
        return self.now.strftime("%Y-%m-%dT%H:%M:%SZ")

    @property
    def is_tracked(self) -> bool:
        """Whether an eviction still waits, as far as the cluster knows."""
        return TRACKED in self.deployment["metadata"].get("annotations", {})

    def to_rest(self) -> str:
        """Go on until nobody waits; says what was told and done, and whether it ended."""
        end = self.now + LONGEST
        while self.is_tracked and self.now <= end:
            self.turn()
        told = [write["reason"] for write in self.live.calls if "reason" in write]
        patched = [op["path"] for write in self.live.calls for op in write.get("ops", ())]
        rolled = ["rolled out" for path in patched if path.startswith("/spec/template")]
        ending = ["still tracked"] if self.is_tracked else [OVER]
        return ", ".join([*told, *rolled, *ending])

    def turn(self) -> None:
        """A sync and what Metacontroller makes of its answer, then the Deployment controller."""
        parent = self.deployment
        request = {"controller": {}, "object": parent, "attachments": {}, "related": {}}
        body = json.dumps({**request, "finalizing": False}).encode()
        answer = json.loads(self.hook(body, deadline=0.0))
        for key, value in answer.get("annotations", {}).items():
            if value is None:
                parent["metadata"]["annotations"].pop(key, None)
            else:
                parent["metadata"]["annotations"][key] = value
        self._control()
        self.live.touch(self.deployment)
        self.now += STEP

    def _control(self) -> None:
        meta, status = self.deployment["metadata"], self.deployment["status"]
        if status.get("observedGeneration") != meta["generation"]:
            status |= {
                "observedGeneration": meta["generation"],
                "replicas": 2,
                "updatedReplicas": 1,
            }
            revision = int(meta["annotations"]["deployment.kubernetes.io/revision"])
            meta["annotations"]["deployment.kubernetes.io/revision"] = str(revision + 1)
        elif status.get("replicas") == 2 and status.get("readyReplicas") == 1:
            status |= {"readyReplicas": 2, "availableReplicas": 2, "unavailableReplicas": 0}
        elif self.deployment["spec"].get("replicas") == 2:
            status |= {"replicas": 2, "updatedReplicas": 2}
        elif status.get("replicas") == 2:
            status |= {"replicas": 1, "readyReplicas": 1, "availableReplicas": 1}
