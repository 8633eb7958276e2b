"""Predict for ``noderotation rotate`` what blocks the requested nodes, and when they will be rotated.

The estimate comes from the same simulation as ``plan`` and ``status``, without failed attempts.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime

from forecast.model import causes
from forecast.model.fleet import Fleet
from forecast.model.life import Assumptions, Life
from forecast.model.plan import outsets_of
from forecast.model.play import play_until
from hooks import names
from hooks.rotation.model.codes import Code, ObjectCode
from hooks.rotation.model.objects import Policy, Pool
from hooks.rotation.policy.feasibility import listed
from hooks.rotation.policy.findings import findings
from hooks.rotation.policy.governance import Governance, Kind, govern
from hooks.rotation.policy.schedule import derive
from hooks.rotation.policy.unrotatable import unrotatable
from hooks.rotation.policy.windows import HORIZON
from hooks.rotation.reports.held_by import policy_holds, pool_holds


@dataclass(frozen=True, slots=True)
class Outlook:
    """What delays or blocks the rotations that a user requested, and when those rotations will be done.

    If ``done_by`` is set, all ``obstacles`` are temporary, and ``done_by`` includes the wait for them.
    None means that no completion time can be predicted.
    """

    obstacles: tuple[str, ...] = ()
    done_by: datetime | None = None


def outlook(fleet: Fleet, pool: Pool, asked: Collection[str], now: datetime) -> Outlook:
    """Return what blocks the rotation of the NodeClaims named in ``asked``, and when they will be rotated.

    The snapshot ``fleet`` must already contain the annotations that request the rotations.
    """
    governance = govern(fleet.policies, pool.labels)
    policy = governance.policy
    if policy is None:
        return Outlook((_explain_missing_policy(governance),))

    def is_requested(node: Life) -> bool:
        return node.claim.name in asked

    pauses = (*policy_holds(policy, now, suspended=fleet.suspended), *pool_holds(pool, policy, now))
    initial_states = outsets_of(fleet, now)
    nodes = [node for state in initial_states for node in state.lives if is_requested(node)]
    lasting_obstacles = (*_blocking_findings(pool, policy, now), *_never_rotated(nodes))
    obstacles = (*(pause.why for pause in pauses), *lasting_obstacles)
    if lasting_obstacles or not nodes or any(pause.until is None for pause in pauses):
        return Outlook(obstacles)
    results = play_until(initial_states, now, Assumptions(span=HORIZON), is_requested)
    nodes = [node for node in results.get(pool.name, nodes) if is_requested(node)]
    late = sorted(node.claim.name for node in nodes if node.missed)
    if late:
        return Outlook((*obstacles, f"these NodeClaims expire before their turn: {listed(late)}"))
    ends = [node.rotation.end for node in nodes if node.rotation and node.rotation.end]
    if len(ends) < len(nodes):
        why = "the forecast does not finish them in the coming year: noderotation plan shows why"
        return Outlook((*obstacles, why))
    return Outlook(obstacles, max(ends))


def _explain_missing_policy(governance: Governance) -> str:
    """Return a message that explains why no RotationPolicy applies to the NodePool."""
    policies = " and ".join(governance.names)
    if governance.kind is Kind.CONFLICT:
        return f"policies {policies} select the NodePool with equally many constraints"
    if governance.kind is Kind.INVALID:
        return f"its policy {policies} is invalid: noderotation check says why"
    return "no policy selects the NodePool: apply a RotationPolicy that matches its labels"


def _blocking_findings(pool: Pool, policy: Policy, now: datetime) -> Iterator[str]:
    """Yield a message for each configuration problem that keeps the NodePool's nodes from being rotated."""
    for finding in findings(policy, pool, (), derive(policy, pool, now), now):
        if finding.severity == "fatal" or finding.code == Code.NO_HEADROOM:
            yield finding.message
    yield from (
        finding.message
        for finding in unrotatable(policy, pool)
        if finding.code != ObjectCode.DRIFT_OUTSIDE_WINDOWS
    )
    if pool.static and policy.fallback and not policy.recreate:
        yield "a static NodePool (spec.replicas) gives up a node only just before its deadline"


def _never_rotated(nodes: Sequence[Life]) -> Iterator[str]:
    """Yield one sentence for each reason why some of the nodes are skipped, with their names."""
    skipped = defaultdict(list)
    for node in nodes:
        if node.refusal is not None:
            skipped[node.refusal.code].append(node.claim.name)
    wording = {
        causes.OPTED_OUT: f"opted out by {names.DO_NOT_DISRUPT} on the Node",
        causes.NOT_READY: "passed over while not Ready",
    }
    for code, claims in skipped.items():
        yield f"{wording.get(code) or causes.meaning(code)}: {listed(sorted(claims))}"
