"""Predicts how the webhook protects a Deployment, by running its decision on an imagined eviction.

The forecast and the checks before a rotation use this module, so that they need no copy of the rules.
"""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from typing import Final

from hooks.drain.consequences import Verdict
from hooks.drain.model import (
    Deployment,
    DrainContext,
    EvictionCase,
    KeptPod,
    Kind,
    Node,
    Owner,
    Pod,
    Read,
    ReplicaSet,
    Review,
)
from hooks.drain.verdict import decide_eviction

DEFAULT_TIMEOUT: Final = timedelta(minutes=10)


def preview_eviction(
    deployment: Deployment,
    terms: DrainContext,
    is_single_node: Callable[[str], bool],
    shared_volume: str = "",
) -> Verdict:
    """Return the webhook's decision when a future drain first evicts the Deployment's last Ready Pod.

    ``is_single_node`` returns whether only one node can mount the named PersistentVolumeClaim.
    ``shared_volume`` is that of the running Pod, and may be missing from the template.
    """
    namespace, name, uid = deployment.namespace, deployment.name, deployment.uid

    def owned_by(kind: Kind) -> tuple[Owner, ...]:
        return (Owner("apps/v1", kind.value, name, uid, controller=True),)

    pod = Pod(
        namespace,
        name,
        uid,
        owned_by(Kind.REPLICA_SET),
        ready=True,
        claims=deployment.claims,
        shared_volume=shared_volume,
    )
    case = EvictionCase(
        Review(namespace, name),
        terms,
        pod,
        ReplicaSet(namespace, name, uid, owned_by(Kind.DEPLOYMENT), template=deployment.template),
        replace(deployment, ready=1, restarted_at=None, last_pod_uid=None, kept_pod=KeptPod()),
        replicas=(pod,),
        replica_nodes={pod.node_name: Node(pod.node_name)},
    )
    while isinstance(result := decide_eviction(case), Read):
        case = replace(case, claims={**case.claims, result.name: is_single_node(result.name)})
    return result
