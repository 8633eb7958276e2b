"""The answer to ``noderotation rotate``: what blocks the requested nodes, and when they will be rotated.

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
    """With ``done_by``, all obstacles end by themselves, and it counts them."""

    obstacles: tuple[str, ...] = ()
    done_by: datetime | None = None


def outlook(fleet: Fleet, pool: Pool, asked: Collection[str], now: datetime) -> Outlook:
    """Return the outlook for the NodeClaims named in ``asked``, whose request ``fleet`` already shows."""
    governance = govern(fleet.policies, pool.labels)
    policy = governance.policy
    if policy is None:
        return Outlook((_not_governed(governance),))

    def is_asked(life: Life) -> bool:
        return life.claim.name in asked

    holds = (*policy_holds(policy, now, suspended=fleet.suspended), *pool_holds(pool, policy, now))
    outsets = outsets_of(fleet, now)
    lives = [life for outset in outsets for life in outset.lives if is_asked(life)]
    lasting = (*_findings(pool, policy, now), *_never_rotated(lives))
    obstacles = (*(hold.why for hold in holds), *lasting)
    if lasting or not lives or any(hold.until is None for hold in holds):
        return Outlook(obstacles)
    played = play_until(outsets, now, Assumptions(span=HORIZON), is_asked)
    lives = [life for life in played.get(pool.name, lives) if is_asked(life)]
    late = sorted(life.claim.name for life in lives if life.missed)
    if late:
        return Outlook((*obstacles, f"these NodeClaims expire before their turn: {listed(late)}"))
    ends = [life.rotation.end for life in lives if life.rotation and life.rotation.end]
    if len(ends) < len(lives):
        why = "the forecast does not finish them in the coming year: noderotation plan shows why"
        return Outlook((*obstacles, why))
    return Outlook(obstacles, max(ends))


def _not_governed(governance: Governance) -> str:
    policies = " and ".join(governance.names)
    if governance.kind is Kind.CONFLICT:
        return f"policies {policies} select the NodePool with equally many constraints"
    if governance.kind is Kind.INVALID:
        return f"its policy {policies} is invalid: noderotation check says why"
    return "no policy selects the NodePool: apply a RotationPolicy that matches its labels"


def _findings(pool: Pool, policy: Policy, now: datetime) -> Iterator[str]:
    for found in findings(policy, pool, (), derive(policy, pool, now), now):
        if found.severity == "fatal" or found.code == Code.NO_HEADROOM:
            yield found.message
    yield from (
        found.message
        for found in unrotatable(policy, pool)
        if found.code != ObjectCode.DRIFT_OUTSIDE_WINDOWS
    )
    if pool.static and policy.fallback and not policy.recreate:
        yield "a static NodePool (spec.replicas) gives up a node only just before its deadline"


def _never_rotated(lives: Sequence[Life]) -> Iterator[str]:
    """Yield one sentence for each reason why some of the nodes are skipped, with their names."""
    skipped = defaultdict(list)
    for life in lives:
        if life.refusal is not None:
            skipped[life.refusal.code].append(life.claim.name)
    wording = {
        causes.OPTED_OUT: f"opted out by {names.DO_NOT_DISRUPT} on the Node",
        causes.NOT_READY: "passed over while not Ready",
    }
    for code, claims in skipped.items():
        yield f"{wording.get(code) or causes.meaning(code)}: {listed(sorted(claims))}"
