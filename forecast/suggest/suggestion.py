"""Build the result of ``noderotation suggest``: tested policies, NodePool changes and unsolved problems."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from forecast.check_report import PoolSchedule, Row, build_check_report
from forecast.model.plan import initial_states_of
from forecast.model.simulated_node import Assumptions
from forecast.node_life import WORTHWHILE_SAVING
from forecast.snapshot import Snapshot
from forecast.suggest.drafts import Draft, changed_pools, draft_policies
from forecast.suggest.needs import Needs, Request, needs_of
from forecast.suggest.pool_changes import PoolChange, pool_changes
from forecast.suggest.problems import Problem, find_problems
from forecast.suggest.runs import plan_runs
from forecast.suggest.tuning import Tuner, pessimistic
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import InvalidPolicy, Policy
from hooks.rotation.policy.governance import resolve_governance
from hooks.rotation.policy.unrotatable import allows_only_reserved_capacity
from hooks.rotation.policy.windows import DAY
from hooks.values import value_class

_SHORTEST_SPAN: Final = 31 * DAY
"""This covers the default period of `noderotation plan`, and Karpenter's default ``expireAfter``."""
_SHORTEST_SLOW_SPAN: Final = 10 * DAY


@value_class
class Suggestion:
    """The suggested policies, and what the forecast says about them."""

    now: datetime
    request: Request
    drafts: Sequence[Draft]
    changes: Sequence[PoolChange]
    problems: Sequence[Problem]
    findings: Sequence[Row]
    """What ``noderotation check`` reports once the policies and the required changes are applied."""
    slow: Assumptions
    """The assumptions of the pessimistic forecast."""
    spans: Mapping[str, timedelta]
    """How far the forecast looks ahead, by NodePool name."""
    notes: Sequence[str]
    savings: Mapping[str, str]
    """The advice for each NodePool whose nodes expire just before one more window, by NodePool name."""

    @property
    def span(self) -> timedelta:
        """The period that the forecast covers for all NodePools."""
        return min(self.spans.values(), default=_SHORTEST_SPAN)

    @property
    def expiring(self) -> int:
        """The number of nodes that expire in the forecast with the usual durations."""
        return sum(len(each.nodes) for each in self.problems if each.outcome == "expires")

    @property
    def is_bad(self) -> bool:
        """Whether a node will expire, a NodePool gets no policy, or ``check`` has a fatal finding."""
        fatal = any(row.finding.severity == "fatal" for row in self.findings)
        return fatal or any(each.outcome in {"expires", "notRotated"} for each in self.problems)


def suggest(cluster: Snapshot, now: datetime, request: Request) -> Suggestion:
    """Return the mildest policies for the cluster that the forecast finds to work.

    Raise :class:`forecast.model.event_queue.ForecastTooLarge` if there are too many rotations to simulate.
    """
    fleet = cluster.fleet
    needs = [needs_of(fleet, pool, request, now) for pool in fleet.pools()]
    drafts = draft_policies(needs, fleet.policies, now)
    pools, mildest = changed_pools(needs, drafts), {d.policy.name: d.policy for d in drafts}
    others = tuple(policy for policy in fleet.policies if policy.name not in mildest)
    applied = (*others, *mildest.values())
    changed = replace(
        fleet, policies=applied, node_pools={p.name: p for p in pools}, suspended=False
    )
    states, slow = initial_states_of(changed, now), pessimistic(mildest.values())
    tuner = Tuner(list(plan_runs(states, _SHORTEST_SLOW_SPAN, request.span)), now, slow)
    every_form = [*fleet.pools(), *pools]
    tuned = tuner.tune(mildest, {name: _governed(applied, name, every_form) for name in mildest})
    runs = list(plan_runs(states, _SHORTEST_SPAN, request.span))
    expected = Tuner(runs, now, Assumptions()).forecast(tuned)
    inputs = replace(
        cluster.inputs, policies=(*others, *tuned.values()), pools=tuple(pools), policy_warnings=()
    )
    drafts = [replace(draft, policy=tuned[draft.policy.name]) for draft in drafts]
    checked = build_check_report(inputs, now)
    return Suggestion(
        now,
        request,
        drafts,
        pool_changes(needs, pools),
        find_problems(needs, expected, tuner.forecast(tuned)),
        checked.rows,
        slow,
        {state.obs.pool.name: run.span for run in runs for state in run.states},
        [
            *_policy_notes(drafts, others, fleet.pools(), suspended=fleet.suspended),
            *_pool_notes([each for each in needs if each.chances], request),
            *(note.text for note in cluster.inputs.notes if note.topic != "ignored objects"),
        ],
        _savings(checked.figures),
    )


def _governed(
    policies: tuple[Policy | InvalidPolicy, ...], name: str, pools: Sequence[Pool]
) -> list[Pool]:
    return [pool for pool in pools if name in resolve_governance(policies, pool.labels).names]


def _policy_notes(
    drafts: Sequence[Draft],
    others: tuple[Policy | InvalidPolicy, ...],
    pools: Sequence[Pool],
    *,
    suspended: bool,
) -> Iterator[str]:
    members = {each.pool.name for draft in drafts for each in draft.members}
    overridden = {
        name
        for pool in pools
        if pool.name in members
        for name in resolve_governance(others, pool.labels).names
    }
    if overridden:
        yield f"These policies take precedence over RotationPolicy {_listed(overridden)}."
    if suspended or any(draft.policy.suspend or draft.policy.dry_run for draft in drafts):
        yield "Your suspension or dry run stays in effect. The test assumes that you end it."
    for policy in (draft.policy for draft in drafts if draft.policy.recreate):
        operators = {each.operator for each in policy.selector.match_expressions}
        if not policy.selector.match_labels and "In" not in operators:
            yield f"Policy {policy.name} also selects future NodePools without labels."


def _pool_notes(needs: Sequence[Needs], request: Request) -> Iterator[str]:
    topics = {
        "Nodes of {} never expire, so they are not rotated unless ageThreshold is a duration.": [
            e for e in needs if e.pool.expire_after is None and e.base.age_threshold is None
        ],
        "The spec.limits of {} allow no extra node. To avoid Recreate, raise them and run this again.": [
            e
            for e in needs
            if e.base.recreate and not e.pool.static and e.pool.name not in request.recreate
        ],
        "If {} cannot get an extra node, its nodes will expire. In that case, use --recreate.": [
            e
            for e in needs
            if not e.base.recreate
            and (allows_only_reserved_capacity(e.pool) or (e.current and e.current.recreate))
        ],
        "In {}, workloadChecks changes from Warn to Enforce.": [
            e for e in needs if e.current and not e.current.safety.enforce
        ],
    }
    for text, affected in topics.items():
        if affected:
            yield text.format(_listed({each.pool.name for each in affected}))


def _savings(pools: Sequence[PoolSchedule]) -> dict[str, str]:
    changes = {
        e.pool: change
        for e in pools
        if e.life and e.last_windows and (change := e.life.longer_life)
    }
    return {
        pool: f"To replace {change.saving:.0%} fewer nodes of {pool}, {change.description}."
        for pool, change in changes.items()
        if change.saving >= WORTHWHILE_SAVING
    }


def _listed(names: set[str]) -> str:
    return format_name_list(sorted(names), limit=10)
