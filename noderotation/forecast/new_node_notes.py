"""Report the Pods that are not Ready on the nodes of a new image, although they work on the old nodes.

Until such Pods have had their time to start, nothing counts as failed. A user would see only that their
PodDisruptionBudget blocks the old nodes, and might relax it.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Final

from hooks.rotation.context import View
from hooks.rotation.health.controllers import workload_of
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.reports.present.workloads import moves_in_progress, untested_nodes
from hooks.rotation.successor.pod_requests import reschedulable_pods
from noderotation.forecast.inputs import Note
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.wording import counted, named

NEW_NODES: Final = "new nodes"
"""The topic of these notes."""


def new_node_notes(fleet: Fleet, pools: Iterable[Pool], now: datetime) -> Iterator[Note]:
    """Yield a note for each NodePool with such Pods, about the workload that has the most."""
    for pool in pools:
        view = View(fleet.observation(pool, now), fleet)
        if view.situation is not None and (text := _describe(fleet, view)):
            yield Note(text, pool.name, NEW_NODES)


def _describe(fleet: Fleet, view: View) -> str:
    # A move reports the Pods on its successor itself.
    successors = {move.successor for _, move in moves_in_progress(view)}
    untested = set(untested_nodes(view)) - successors
    new = {claim.node_name: claim for claim in view.obs.claims if claim.node_name in untested}
    unready = _pods_by_workload(fleet, new.values(), ready=False)
    if not unready:
        return ""
    old = (claim for claim in view.obs.claims if claim.drifted)
    working = _pods_by_workload(fleet, old, ready=True)
    titles = sorted(unready.keys() & working.keys(), key=lambda each: (-len(unready[each]), each))
    if not titles:
        return ""
    title, *others = titles
    claims = [new[pod.node_name] for pod in unready[title]]
    image = claims[0].revision.image
    text = (
        f"{title} has {counted(len(claims), 'unready Pod')} on the new"
        f" {named('NodeClaim', sorted({claim.name for claim in claims}), 2)}"
        f"{f' (image {image!r})' if image else ''}, and {counted(len(working[title]), 'Ready Pod')} on"
        " Drifted nodes."
    )
    if others:
        text += f" The same is true of {counted(len(others), 'other workload')}."
    if view.pool.halt is None:
        text += (
            " If that lasts, suspect the new image or template, and do not relax a PodDisruptionBudget."
            " Any forecast depends on whether those Pods become Ready."
        )
    return text


def _pods_by_workload(
    fleet: Fleet, claims: Iterable[Claim], *, ready: bool
) -> dict[str, list[Pod]]:
    """Return the Ready or the unready long-running Pods of these nodes, by the title of their workload."""
    found = defaultdict(list)
    for claim in claims:
        for pod in reschedulable_pods(fleet.pods_on(claim.node_name)):
            workload = workload_of(pod)
            if workload and not pod.runs_to_completion and pod.ready == ready:
                found[workload.title].append(pod)
    return found
