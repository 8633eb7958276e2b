"""Where a Pod's bound volumes can be reached, and how many of them a Node can attach.

Owns what the scheduler's plugins VolumeBinding and NodeVolumeLimits check of claims that are bound.
Nothing binds a claim here: one that isn't bound holds no Pod back.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from noderotation.simulator.cluster.objects import Obj, name_of, namespace_of
from noderotation.simulator.cluster.scheduling.nodeaffinity import matches_node, selector_terms

OUT_OF_REACH: Final = "node(s) didn't match PersistentVolume's node affinity"
TOO_MANY_VOLUMES: Final = "node(s) exceed max volume count"


class Volumes:
    """The PersistentVolumeClaims, PersistentVolumes and CSINodes of a cluster."""

    def __init__(
        self, claims: Iterable[Obj] = (), volumes: Iterable[Obj] = (), nodes: Iterable[Obj] = ()
    ) -> None:
        """Join each claim to its volume."""
        by_name = {name_of(one): one for one in volumes}
        self._bound = {
            (namespace_of(claim), name_of(claim)): by_name[name]
            for claim in claims
            if (name := claim["spec"].get("volumeName")) in by_name
        }
        self._limits: dict[tuple[str, str], int] = {
            (name_of(node), driver["name"]): driver["allocatable"]["count"]
            for node in nodes
            for driver in node["spec"].get("drivers") or ()
            if "count" in driver.get("allocatable", ())
        }

    def of(self, pod: Obj) -> list[Obj]:
        """Return the PersistentVolumes of a Pod."""
        keys = (
            (namespace_of(pod), one["persistentVolumeClaim"]["claimName"])
            for one in (pod.get("spec") or {}).get("volumes") or ()
            if "persistentVolumeClaim" in one
        )
        return [self._bound[key] for key in keys if key in self._bound]

    def refusal(
        self, wanted: Sequence[Obj], node: str, labels: Mapping[str, str], there: Iterable[Obj]
    ) -> str | None:
        """Return why these volumes can't be had beside those of the Pods that are there."""
        attached = _attachments(volume for pod in there for volume in self.of(pod))
        new = _attachments(wanted) - attached
        for driver, _ in new:
            limit = self._limits.get((node, driver))
            if limit is not None and sum(one == driver for one, _ in attached | new) > limit:
                return TOO_MANY_VOLUMES
        for volume in wanted:
            required = volume["spec"].get("nodeAffinity", {}).get("required")
            if required and not matches_node(selector_terms(required), labels, node):
                return OUT_OF_REACH
        return None


def _attachments(volumes: Iterable[Obj]) -> set[tuple[str, str]]:
    sources = (one["spec"].get("csi") for one in volumes)
    return {(one["driver"], one["volumeHandle"]) for one in sources if one}
