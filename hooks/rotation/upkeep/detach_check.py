"""Records in the NodePool's ``detach-check`` annotation what keeps noderotation from detaching Pods.

Only the hook server can try the patch, so the commands learn the result from this annotation. No decision
depends on it, because the start checks try the patch themselves.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.budgets import deployment_name
from hooks.rotation.checks.may_move.detach import needs_extra_pod, obstacle_in_namespace
from hooks.rotation.context import View
from hooks.rotation.health.dead_pods import read_siblings
from hooks.rotation.health.sampling import share_of, turn_at
from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY, Decision, Upkeep
from hooks.rotation.model.detach_check import ANY_POD, format_detach_check, without_quote
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Workload

_PDB_REASONS: Final = frozenset({Reason.DISRUPTION_NOT_ALLOWED, Reason.DRAIN_CANNOT_END})


def review_detach_check(view: View, decision: Decision) -> Upkeep:
    """Return the change that records the obstacles on the nodes just skipped, and forgets ended ones."""
    pool = view.pool
    policy = view.policy
    if not policy.safety.detaches:
        return Upkeep({names.DETACH_CHECK: None} if pool.detach_check else {})
    known = pool.detach_obstacles
    found: dict[str, str] = {}
    # The permission is tested once. After that, only an obstacle causes any read.
    to_test = sorted(known) if pool.detach_check else [ANY_POD]
    with suppress(ReadError):
        for key in share_of(to_test, 1, turn_at(view.now, DEFAULT_RESYNC_DELAY)):
            found[key] = _test_again(view, key)
        if not (known | found).get(ANY_POD):
            found |= _on_skipped_nodes(view, policy.safety, decision)
    # Each write causes a sync, and some webhooks put a request ID into each of their messages.
    news = {k: v for k, v in found.items() if without_quote(v) != without_quote(known.get(k, ""))}
    if not found or (pool.detach_check and not news):
        return Upkeep()
    return Upkeep({names.DETACH_CHECK: format_detach_check(known | news)})


def _test_again(view: View, key: str) -> str:
    if key == ANY_POD:
        return view.reader.detach_denial(Pod(names.PROBE_POD, view.obs.settings.namespace))
    namespace, _, name = key.partition("/")
    sample = (claim.node_name for claim in view.obs.claims[:1])
    pods = read_siblings(view.reader, Workload(namespace, "Deployment", name), sample)
    return obstacle_in_namespace(view.reader, pods[0]) if pods else ""


def _on_skipped_nodes(view: View, safety: Safety, decision: Decision) -> Iterator[tuple[str, str]]:
    for claim in view.obs.claims:
        result = decision.examined.get(claim.uid)
        blocker = result and result.obstacle
        if not blocker or blocker.reason not in _PDB_REASONS:
            continue
        for pod in view.reader.pods_on(claim.node_name):
            if needs_extra_pod(view.reader, safety, pod):
                key = f"{pod.namespace}/{deployment_name(pod)}"
                yield key, obstacle_in_namespace(view.reader, pod)
