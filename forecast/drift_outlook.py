"""Say who replaces the Drifted nodes of each NodePool, and when, for ``check``, ``plan`` and ``status``."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Final, NamedTuple

from forecast.nodepool_budgets import Disruption, DriftBudgets, drift_budgets_of
from forecast.wording import counted, roughly
from hooks.rotation.model.codes import Finding, ObjectCode, warning
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.governance import resolve_governance

if TYPE_CHECKING:
    from forecast.model.simulated_node import SimulatedNode

_SET_POLICY: Final = "set rotateDrifted: true in the RotationPolicy"
_CREATE_POLICY: Final = "apply a RotationPolicy with rotateDrifted: true"
_ADD_BUDGET: Final = (
    'add {nodes: "0", reasons: [Drifted]} to the NodePool\'s existing disruption budgets'
)


class DriftOutlook(NamedTuple):
    """One NodePool's nodes, and the settings that decide what happens to those that are Drifted."""

    pool: Pool
    policy: Policy | None
    budgets: DriftBudgets
    # The NodeClaims that are not being deleted.
    claims: Sequence[Claim]
    now: datetime
    # When the budgets first allow a replacement, which may be NEVER.
    opens: datetime
    # The Drifted nodes in a forecast. Empty if only the settings are known.
    lives: Sequence[SimulatedNode]

    @property
    def drifted(self) -> int:
        """The number of Drifted nodes."""
        return sum(claim.drifted for claim in self.claims)

    @property
    def is_held(self) -> bool:
        """Whether the disruption budgets never let Karpenter replace a Drifted node."""
        return self.pool.drift_is_held or self.opens == NEVER

    @property
    def is_rotated(self) -> bool:
        """Whether the RotationPolicy makes Drifted nodes due."""
        return self.policy is not None and self.policy.rotate_drifted

    def findings(self) -> Iterator[Finding]:
        """Yield a warning for an invalid budget, and one if the Drifted nodes do not follow the windows."""
        if problem := self.budgets.problem:
            yield warning(
                ObjectCode.DISRUPTION_BUDGET_INVALID,
                "Karpenter neither consolidates nodes nor replaces Drifted nodes, because the NodePool's"
                f" {problem}",
            )
        if not self.drifted or (self.is_held and self.is_rotated):
            return
        code, effects = ObjectCode.KARPENTER_REPLACES_DRIFTED, self._effects()
        if self.is_held:
            code = ObjectCode.DRIFTED_NODES_STAY
            effects = iter(["A disruption budget keeps them running until they are due or expire."])
        yield warning(code, " ".join((_count([self]), *effects, advice([self]))).rstrip())

    def _effects(self) -> Iterator[str]:
        opens = self.opens
        allowed, _ = self.budgets.allowance(len(self.claims), opens)
        pace = (
            "all at once"
            if allowed >= self.drifted > 1
            else f"{min(allowed, self.drifted)} at a time"
        )
        when = "now, at any hour" if opens <= self.now else f"in {roughly(opens - self.now)}"
        if opens <= self.now and self.budgets.has_pauses:
            when = "now, except during their scheduled pauses"
        yield f"The disruption budgets let Karpenter replace them {when}, {pace}."
        if ends := [each.end or each.deleted for life in self.lives if (each := life.drift)]:
            left = roughly(max(ends) - self.now)
            yield f"Replacing {len(ends):,} of them takes about {left} from now."
        if skipped := [(n.claim.name, n.drift_blocker) for n in self.lives if n.drift_blocker]:
            name, why = skipped[0]
            which = f"{len(skipped):,} nodes, such as " if skipped[1:] else ""
            yield f"Karpenter skips {which}NodeClaim {name}, because {why}."


def drift_outlook_of(
    obs: Observation, disruption: Disruption | None, lives: Iterable[SimulatedNode]
) -> DriftOutlook:
    """Return the outlook of a NodePool. ``lives`` are its nodes in a forecast, if there is one."""
    budgets = drift_budgets_of(disruption)
    return DriftOutlook(
        obs.pool,
        resolve_governance(obs.policies, obs.pool.labels).policy,
        budgets,
        [claim for claim in obs.claims if not (claim.deleting or obs.pool.deleting)],
        obs.now,
        budgets.pause_end(obs.now) if any(claim.drifted for claim in obs.claims) else obs.now,
        [life for life in lives if life.claim.drifted],
    )


def headline(outlooks: Sequence[DriftOutlook]) -> str:
    """Return how many nodes are Drifted and who replaces them in the forecast, or "" if none is Drifted."""
    if not any(each.drifted for each in outlooks):
        return ""
    free = [each for each in outlooks if each.drifted and not each.is_held]
    sentences = [_count(outlooks), *_replacements(free)]
    held = [each for each in outlooks if each.drifted and each.is_held]
    if rotated := sum(each.drifted for each in held if each.is_rotated):
        sentences.append(f"The policy makes {rotated:,} of them due for rotation.")
    if kept := sum(each.drifted for each in held if not each.is_rotated):
        sentences.append(
            f"A disruption budget keeps {kept:,} of them until they are due or expire."
        )
    return " ".join(sentences)


def _replacements(pools: Sequence[DriftOutlook]) -> Iterator[str]:
    """Yield sentences about the NodePools whose budgets let Karpenter replace Drifted nodes."""
    lives = [life for each in pools for life in each.lives]
    queued = sum(not (life.turn or life.drift_blocker) for life in lives)
    if drifts := [life.drift for life in lives if life.drift]:
        first, last = min(e.start for e in drifts), max(e.end or e.deleted for e in drifts)
        when = f"in {roughly(first - pools[0].now)}" if first > pools[0].now else "now"
        has_pauses = all(each.budgets.has_pauses for each in pools)
        hours = "when its disruption budgets allow" if has_pauses else "at any hour"
        yield f"Karpenter replaces {len(drifts) + queued:,} of them {hours}, starting {when}."
        yield f"That takes {'more than' if queued else 'about'} {roughly(last - first)}."
    if skipped := sum(bool(life.drift_blocker) for life in lives):
        yield f"Karpenter is blocked from replacing {skipped:,} of them."


def advice(outlooks: Sequence[DriftOutlook]) -> str:
    """Return how to have the Drifted nodes replaced in maintenance windows, or "" if nothing can change."""
    pools = [each for each in outlooks if each.drifted and not each.pool.built_in]
    steps = []
    if not all(each.is_rotated for each in pools):
        steps.append(_SET_POLICY if all(each.policy for each in pools) else _CREATE_POLICY)
    if not all(each.is_held for each in pools):
        steps.append(_ADD_BUDGET)
    return (
        f"To replace Drifted nodes in maintenance windows, {', and '.join(steps)}." if steps else ""
    )


def _count(outlooks: Sequence[DriftOutlook]) -> str:
    drifted, nodes = sum(e.drifted for e in outlooks), sum(len(e.claims) for e in outlooks)
    return f"{drifted:,} of {counted(nodes, 'node')} {'is' if drifted == 1 else 'are'} Drifted."
