"""Tell a reader that fetches objects on demand which ones a simulation of some NodePools will need."""

from collections.abc import Container
from contextlib import suppress
from datetime import datetime

from hooks.rotation.health.controllers import read_health, ready_pods_to_move, workloads_of_pods
from hooks.rotation.model.reader import ReadError
from hooks.rotation.policy.governance import resolve_governance
from noderotation.forecast.model.engine.fleet import Fleet


def look_up_workloads(fleet: Fleet, pools: Container[str], now: datetime) -> None:
    """Look up the nodes of the named NodePools, their Pods, and the workloads that a rotation would move.

    Such a reader repeats a question until no object is missing. This question costs a fraction of the
    examination of each node, which then usually finds all its objects at the first attempt.
    """
    for pool in fleet.pools():
        if pool.name not in pools or not resolve_governance(fleet.policies, pool).names:
            continue
        claims = fleet.observation(pool, now).claims
        pods = (pod for claim in claims for pod in fleet.pods_on(claim.node_name))
        lasting = (pod for pod in pods if not pod.runs_to_completion)
        for workload in workloads_of_pods(ready_pods_to_move(lasting)):
            with suppress(ReadError):
                read_health(fleet, workload)
