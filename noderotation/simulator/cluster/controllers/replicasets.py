"""ReplicaSets: as many Pods as they ask for.

Owns the count, the choice of who goes first, and the status. A ReplicaSet releases a Pod whose labels it no
longer selects, and adopts a Pod without a controller that it selects. Seen in Kubernetes v1.36.3
``pkg/controller/replicaset/replica_set.go`` (manageReplicas), ``replica_set_utils.go`` (calculateStatus),
``pkg/controller/controller_utils.go`` (ActivePodsWithRanks) and ``controller_ref_manager.go`` (ClaimObject).
"""

from collections import Counter
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import condition_of
from noderotation.simulator.cluster.controllers.namespaced import NamespacedController
from noderotation.simulator.cluster.controllers.podfacts import (
    available_at,
    is_active,
    is_ready,
    phase_of,
)
from noderotation.simulator.cluster.controllers.template import owner_reference, pod_from
from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.objects import (
    Obj,
    controller_ref,
    generation_of,
    is_terminating,
    labels_of,
    metadata_of,
    name_of,
    namespace_of,
    uid_of,
)
from noderotation.simulator.cluster.scheduling.podselector import pod_selector
from noderotation.simulator.cluster.scheduling.snapshot import is_finished, node_name_of
from noderotation.simulator.cluster.store.identity import stamp
from noderotation.simulator.cluster.store.kinds import PODS, REPLICASETS
from noderotation.simulator.cluster.store.patching import MERGE_PATCH

_PHASES: Final = {"Pending": 0, "Unknown": 1, "Running": 2}
_FAILURE: Final = "ReplicaFailure"


class ReplicaSets(NamespacedController):
    """Creates and deletes Pods, and counts them."""

    watches = frozenset({REPLICASETS, PODS})

    @override
    def reconcile_namespace(self, namespace: str, now: datetime) -> None:
        self._claim_pods(namespace)
        owned: dict[str, list[Obj]] = {}
        for pod in self.store.all(PODS, namespace):
            owner = controller_ref(pod)
            if owner is not None:
                owned.setdefault(owner["uid"], []).append(pod)
        for replica_set in self.store.all(REPLICASETS, namespace):
            self._sync(replica_set, owned.get(uid_of(replica_set), []), now)

    def _claim_pods(self, namespace: str) -> None:
        """Release and adopt the namespace's active Pods by their labels."""
        replica_sets = {
            uid_of(each): each
            for each in self.store.all(REPLICASETS, namespace)
            if not is_terminating(each)
        }
        for pod in filter(is_active, self.store.all(PODS, namespace)):
            references = metadata_of(pod).get("ownerReferences") or []
            reference = controller_ref(pod)
            if reference is None:
                adopter = next(
                    (each for each in replica_sets.values() if _selects(each, pod)), None
                )
                if adopter is not None:
                    self._set_owners(pod, [*references, owner_reference(adopter)])
            elif reference["uid"] in replica_sets and not _selects(
                replica_sets[reference["uid"]], pod
            ):
                self._set_owners(pod, [each for each in references if each != reference])

    def _set_owners(self, pod: Obj, references: list[Obj]) -> None:
        patch = {"metadata": {"ownerReferences": references or None}}
        self.store.patch(PODS, namespace_of(pod), name_of(pod), patch, MERGE_PATCH)

    def _sync(self, replica_set: Obj, pods: Sequence[Obj], now: datetime) -> None:
        active = [pod for pod in pods if is_active(pod)]
        error = None if is_terminating(replica_set) else self._manage(replica_set, active)
        min_ready = timedelta(seconds=replica_set["spec"].get("minReadySeconds") or 0)
        moments = filter(None, (available_at(pod, min_ready) for pod in active))
        labels = labels_of(replica_set["spec"]["template"]).items()
        counts = {
            "fullyLabeledReplicas": sum(1 for pod in active if labels <= labels_of(pod).items()),
            "readyReplicas": sum(1 for pod in active if is_ready(pod)),
            "availableReplicas": sum(map(self.is_due, moments)),
        }
        leaving = sum(1 for pod in pods if is_terminating(pod) and not is_finished(pod))
        conditions = _failures(replica_set, error, now)
        status = {
            "replicas": len(active),
            "terminatingReplicas": leaving,
            "observedGeneration": generation_of(replica_set),
            # Zeros aren't written.
            **{key: count for key, count in counts.items() if count},
            **({"conditions": conditions} if conditions else {}),
        }
        self.put_status(REPLICASETS, replica_set, status)

    def _manage(self, replica_set: Obj, active: Sequence[Obj]) -> ApiError | None:
        missing = int(replica_set["spec"].get("replicas", 1)) - len(active)
        for _ in range(missing):
            error = self.attempt(
                uid_of(replica_set), lambda: self.store.create(PODS, pod_from(replica_set))
            )
            if error is not None:
                return error
        if missing < 0:
            for pod in by_worth(active)[:-missing]:
                self.delete(PODS, pod)
        return None


def _selects(replica_set: Obj, pod: Obj) -> bool:
    selector = pod_selector({"labelSelector": replica_set["spec"].get("selector")}, {})
    return selector is not None and selector.matches(labels_of(pod))


def by_worth(pods: Sequence[Obj]) -> list[Obj]:
    """Return Pods in the order in which they are given up.

    First who has no Node, who is pending, who isn't ready, who shares a Node with
    most others, and who was ready or created last. Ages are compared as they are; the real one
    compares their logarithms and then the UIDs.
    """
    crowds = Counter(node_name_of(pod) for pod in pods)

    def worth(pod: Obj) -> tuple[bool, int, bool, int, float, float]:
        ready = available_at(pod, timedelta())
        return (
            bool(node_name_of(pod)),
            _PHASES.get(phase_of(pod), 1),
            ready is not None,
            -crowds[node_name_of(pod)],
            -ready.timestamp() if ready is not None else 0.0,
            -datetime.fromisoformat(metadata_of(pod)["creationTimestamp"]).timestamp(),
        )

    return sorted(pods, key=worth)


def _failures(replica_set: Obj, error: ApiError | None, now: datetime) -> list[Obj]:
    """Return the conditions: a failure that goes on keeps its first message."""
    known = condition_of(replica_set, _FAILURE)
    if error is None:
        return []
    if known is not None:
        return [known]
    return [
        {
            "type": _FAILURE,
            "status": "True",
            "reason": "FailedCreate",
            "message": str(error),
            "lastTransitionTime": stamp(now),
        }
    ]
