"""The further rules for clusters without an incident: every rollout finishes, and nobody is needed."""

from collections.abc import Iterator
from datetime import datetime

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES, listed
from noderotation.simulator.cluster.objects import Obj, is_terminating, name_of, namespace_of
from tests.support.twin.clusters import HOUR
from tests.support.twin.detach_rules import can_be_detached
from tests.support.twin.standstill import outdated_since, uncalled_pages
from tests.support.twin.timeline import Timeline, is_protected, is_serving, is_work, node_of


def unfinished_business(run: Timeline) -> list[str]:
    """Return every breach of these rules in the run with noderotation."""
    return [
        *(f"command: {each.text}" for each in run.commands),
        *(f"page: {each.alert} on {each.at:%a %d %b %H:%M}" for each in uncalled_pages(run)),
        *(f"unpatched: {text}" for text in _late_patches(run)),
    ]


def _late_patches(run: Timeline) -> Iterator[str]:
    """Yield each node that has outlived the first window after its drift deadline without an excuse."""
    deadline = run.cluster.drift_deadline
    assert deadline is not None
    for life in run.lives("NodeClaim"):
        drifted = life.first(lambda claim: is_true(claim, "Drifted"))
        later = (e for e in run.cluster.windows if drifted and e.start >= drifted.at + deadline)
        window = next(later, None)
        # A move continues for an hour after its window. See docs/reference/safety.md#stopping.
        if window is None or (end := window.end + HOUR) > run.cluster.end:
            continue
        claim = life.before(end)
        if claim is None or is_terminating(claim):
            continue
        node = claim["status"]["nodeName"]
        pods = (pod for pod in run.before("Pod", end) if is_work(pod) and node_of(pod) == node)
        if not any(_is_excuse(run, pod, end) for pod in pods):
            yield f"NodeClaim {name_of(claim)} was still there after {window.end:%a %d %b %H:%M}"


def hours_to_patch_movable_nodes(run: Timeline) -> float:
    """Return the longest time for which a node that could be moved has outlived the release of a good image.

    A node's time begins again after each window at whose end one of its Pods could not be moved. If the
    node is still there when the run ends, its time until then counts.
    """
    longest = 0.0
    for uid, released in outdated_since(run).items():
        life = run.life_of("NodeClaim", uid)
        node = life[-1].obj.get("status", {}).get("nodeName")
        since, gone = released, run.end_of(life)
        for end in (each.end for each in run.cluster.windows if released < each.end < gone):
            pods = (pod for pod in run.before("Pod", end) if is_work(pod) and node_of(pod) == node)
            if any(_is_excuse(run, pod, end) for pod in pods):
                since = end
            longest = max(longest, (end - since) / HOUR)
        longest = max(longest, (gone - since) / HOUR)
    return longest


def _is_excuse(run: Timeline, pod: Obj, at: datetime) -> bool:
    """Return whether the Pod cannot start elsewhere, or may never be forced.

    See docs/evaluate.md#an-app-that-cannot-start-elsewhere-keeps-its-node-unpatched. Without a
    ``terminationGracePeriod``, a forced drain could not finish (docs/reference/safety.md#the-last-chance).
    """
    image = pod["spec"]["containers"][0]["image"]
    if any(image in listed(node, MISSING_IMAGES) for node in run.before("Node", at)):
        return True
    if run.cluster.grace is not None or not run.is_blocked(pod, at):
        return False
    # An extra Pod opens the PDB of a healthy Deployment, so nothing has to be forced.
    is_healthy = all(map(is_serving, run.before("Pod", at, namespace_of(pod))))
    return is_protected(pod, at) or not (is_healthy and can_be_detached(run, pod, at))
