"""Work out and describe the reserve that ``--apply`` offers: an ``expireAfter`` longer than ``maxAge``."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from hooks import names
from hooks.cluster.connection import Connection
from hooks.cluster.resources import ROTATIONPOLICIES
from hooks.protocol.policy import parse_policy
from hooks.rotation.model.durations import format_human_duration, format_manifest_duration
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.max_age import (
    expire_after_with_reserve,
    lowered_max_age,
)
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.unrotatable import is_retired
from hooks.rotation.policy.windows import window_figures
from noderotation.apply.edits import Edit, as_written_by_user
from noderotation.apply.proposal import Proposal
from noderotation.apply.readiness import NotReady, why_not_ready
from noderotation.apply.writer import ChangedMeanwhile
from noderotation.forecast.suggest.needs import Needs, longer_expire_after
from noderotation.forecast.suggest.suggestion import Suggestion
from noderotation.forecast.wording import named_pools
from noderotation.inputs.merging import patched
from noderotation.output.suggest.manifest import manifest_of


@dataclass(frozen=True, slots=True)
class Reserve:
    """The longer ``expireAfter`` of one NodePool."""

    edit: Edit
    policy: Policy
    """The policy that rotates the nodes that the edit drifts."""
    length: timedelta
    """By how much a blocked node can outlive ``maxAge``."""
    lower_max_age: timedelta | None
    """The ``maxAge`` that gives a reserve without the edit, unless the policy has that one already."""
    is_managed: bool
    """Whether it is the hook server that blocks Karpenter's drift."""
    raises_age: bool
    """Whether the present ``expireAfter`` is below ``maxAge``, so that all nodes get older."""


def reserves_of(proposal: Proposal) -> list[Reserve]:
    """Return the reserves that are safe to add once the proposal is written and its policies are Ready."""
    suggestion = proposal.suggestion
    stored = {
        each["metadata"]["name"]: as_written_by_user(each)
        for each in suggestion.cluster.inputs.pool_manifests
    }
    for edit in proposal.writes:
        if not edit.is_policy:
            stored[edit.name] = patched(dict(stored[edit.name]), edit.patch)
    changes = [change for change in suggestion.changes if change.adds_reserve]
    patches = {name: change.patch for change in changes for name in change.pools}
    reserves = []
    for policy, needs in _policies_of_pools(suggestion):
        name = needs.pool.name
        longer = longer_expire_after(needs, suggestion.request, suggestion.now)
        if name not in patches or longer is None or policy.max_age is None:
            continue
        if _is_postponed(proposal, policy, name):
            continue
        lower = lowered_max_age(Timetable(policy, needs.pool, suggestion.now))
        if lower is not None and lower >= policy.max_age:
            lower = None
        edit = Edit(names.NODEPOOL_KIND, name, stored[name], dict(patches[name]))
        raises_age = (duration_or_none(needs.pool.expire_after) or longer) < policy.max_age
        length = longer - policy.max_age
        reserves.append(Reserve(edit, policy, length, lower, name in proposal.managed, raises_age))
    return reserves


def _policies_of_pools(suggestion: Suggestion) -> Iterator[tuple[Policy, Needs]]:
    for draft in suggestion.drafts:
        for needs in draft.members:
            if not needs.is_skipped:
                yield draft.policy, needs


def _is_postponed(proposal: Proposal, policy: Policy, pool: str) -> bool:
    """Return whether the user must act before the nodes of the NodePool may become Drifted."""
    # Until the disruption budgets arrive from Git, Karpenter would replace all nodes at once.
    is_in_git = any(edit.name == pool for edit in proposal.for_git if not edit.is_policy)
    if is_in_git and pool not in proposal.managed:
        return True
    gap = proposal.suggestion.gaps.get(pool)
    if gap is not None and gap.drift:
        return True
    # A policy with a fatal finding may never replace the Drifted nodes.
    return policy.name not in proposal.awaited


def require_policies_in_place(connection: Connection, reserves: Sequence[Reserve]) -> None:
    """Raise ClusterError unless each policy is still Ready, with the settings that the user was shown."""
    for name, policy in {each.policy.name: each.policy for each in reserves}.items():
        stored = connection.get(ROTATIONPOLICIES.object_path(name))
        current = parse_policy(stored)
        # A manifest has only the settings, and not the UID and the generation that the API server adds.
        if not isinstance(current, Policy) or manifest_of(current) != manifest_of(policy):
            raise ChangedMeanwhile(f"{names.POLICY_KIND} {name}")
        if problem := why_not_ready(stored):
            raise NotReady(f"RotationPolicy {name} is not Ready: {problem}")


def consequence_lines(reserves: Sequence[Reserve]) -> Iterator[str]:
    """Yield what the user must know before lengthening ``expireAfter``."""
    longest = format_human_duration(max(each.length for each in reserves))
    effect = (
        f"A blocked node can then outlive maxAge by up to {longest}. The change drifts all nodes, which"
        " noderotation replaces in the windows."
    )
    deadlines = [each.policy.drift_deadline for each in reserves if each.policy.drift_deadline]
    if deadlines:
        effect += (
            f" One that is still blocked after {format_human_duration(min(deadlines))} (drift.deadline)"
            " can be drained by force."
        )
    yield effect
    if shorter := [each.edit.name for each in reserves if each.raises_age]:
        yield (
            f"The nodes of {named_pools(shorter)} now expire before maxAge, so healthy ones will live longer"
            " too. To avoid that, give them a policy with a lower maxAge."
        )
    instead = "do not make this change"
    lower = {each.lower_max_age for each in reserves}
    if len(lower) == 1 and (only := lower.pop()):
        instead = f"use --max-age {format_manifest_duration(only)} instead"
    elif any(lower):
        instead = "use a lower --max-age instead"
    yield f"If no node may ever exceed today's expireAfter, {instead}."


def unchanged_lines(proposal: Proposal, reserves: Sequence[Reserve]) -> Iterator[str]:
    """Yield why ``--add-reserve`` does not lengthen the ``expireAfter`` of the other NodePools."""
    offered = {each.edit.name for each in reserves}
    pools_by_cause = defaultdict(list)
    for policy, needs in _policies_of_pools(proposal.suggestion):
        if needs.pool.name not in offered:
            cause = _why_not_possible(policy, needs.pool, proposal.suggestion.now)
            pools_by_cause[cause or _why_not_yet(proposal, policy, needs)].append(needs.pool.name)
    for cause, pools in pools_by_cause.items():
        yield f"The expireAfter of {named_pools(pools)} stays, because {cause}."


def _why_not_possible(policy: Policy, pool: Pool, now: datetime) -> str:
    """Return why the NodePool needs or allows no longer ``expireAfter``, or ""."""
    current = duration_or_none(pool.expire_after)
    if current is None:
        return "the nodes never expire"
    if is_retired(pool):
        return "a limit of 0 allows no new node"
    figures = window_figures(policy.windows, now)
    longer = expire_after_with_reserve(pool, policy.max_age or current, figures)
    if longer is None:
        return "EKS Auto Mode allows no longer one. A lower --max-age gives a reserve instead"
    if longer <= current:
        return "it leaves a reserve already"
    return ""


def _why_not_yet(proposal: Proposal, policy: Policy, needs: Needs) -> str:
    """Return what the user must change before the NodePool can get a longer ``expireAfter``."""
    if not needs.can_change_template:
        return "noderotation would not be the one to replace the Drifted nodes"
    if policy.max_age is None:
        return "the policy has no maxAge. To set one, add --max-age"
    if policy.name not in proposal.awaited:
        return f"RotationPolicy {policy.name} has a fatal finding"
    return (
        "the required change is still left for Git. Without the disruption budgets, Karpenter would"
        " replace all nodes at once. Run this command again when that change is in the cluster"
    )
