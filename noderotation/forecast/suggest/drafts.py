"""Share as few policies as possible among the NodePools, and give each policy a name and a selector.

An existing policy keeps its name and its selector. NodePools that need other settings than the rest of that
policy's NodePools get a new, more specific policy.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from itertools import count
from typing import Final

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import InvalidPolicy, Policy
from hooks.rotation.model.selectors import Selector
from noderotation.forecast.suggest.needs import NAME, Needs, is_suggested, is_usable, suits
from noderotation.forecast.suggest.selectors import POLICY_LABEL, selector_for, winning

_MAX_NAMED: Final = 2
"""The most NodePools after which a policy is named, if its settings offer a name too."""
_MAX_STEM_LENGTH: Final = 58


@dataclass(frozen=True, slots=True)
class Draft:
    """A suggested policy, and the NodePools that it is written for."""

    policy: Policy
    members: Sequence[Needs]

    @property
    def origin(self) -> Policy | None:
        """The existing policy from which the settings were taken, or None."""
        return self.members[0].current

    @property
    def replaced(self) -> Policy | None:
        """The existing policy of the same name, which ``kubectl apply`` updates, or None."""
        return self.origin if self.origin and self.origin.name == self.policy.name else None

    @property
    def names(self) -> list[str]:
        """The names of the NodePools."""
        return [each.pool.name for each in self.members]


def group_by_policy(needs: Sequence[Needs]) -> list[Draft]:
    """Return the sets of NodePools that have the same policy today, and need the same settings."""
    alike: defaultdict[Policy, list[Needs]] = defaultdict(list)
    for each in needs:
        if each.policy is not None:
            alike[each.policy].append(each)
    groups = [Draft(policy, members) for policy, members in alike.items()]
    return sorted(groups, key=lambda g: (g.policy.recreate, -g.policy.chances, -len(g.members)))


def draft_policies(
    needs: Sequence[Needs], existing: Sequence[Policy | InvalidPolicy], now: datetime
) -> list[Draft]:
    """Return the policy of each NodePool that gets or keeps one.

    No new policy ties with another one or selects a NodePool that is left out, whether or not the user makes
    the changes to the NodePools.
    """
    groups = group_by_policy(needs)
    kept = {group.policy.name: group for group in groups if group.policy == group.origin}
    for group in groups:
        # An existing policy takes the group's settings, unless they change whether it recreates nodes.
        if group.origin is None or group.origin.recreate != group.policy.recreate:
            continue
        # A NodePool that moves to a new policy stays with this one until the user has labelled it.
        governed = (each.pool for each in needs if each.current == group.origin)
        if all(is_usable(group.policy, pool, now) for pool in governed):
            kept.setdefault(group.policy.name, group)
    others = [group for group in groups if kept.get(group.policy.name) is not group]
    added = list(_new_policies(others, needs, {policy.name for policy in existing}, now))
    rivals = [policy.selector for policy in existing if policy.selector is not None]
    pools = [*(each.pool for each in needs), *changed_pools(needs, added)]
    drafts = [group for group in groups if kept.get(group.policy.name) is group]
    for draft in added:
        selector = draft.policy.selector
        # The policy for all other NodePools is meant to lose against the specific ones.
        is_catch_all = selector == Selector() and _has_only_specific_suggestions(needs)
        rivals.append(selector if is_catch_all else winning(selector, rivals, pools))
        drafts.append(replace(draft, policy=replace(draft.policy, selector=rivals[-1])))
    return drafts


def changed_pools(needs: Sequence[Needs], drafts: Sequence[Draft]) -> list[Pool]:
    """Return each NodePool with the label and the other changes that its policy needs."""
    labels = {
        name: {POLICY_LABEL: draft.policy.name}
        for draft in drafts
        if (POLICY_LABEL, draft.policy.name) in draft.policy.selector.match_labels
        for name in draft.names
    }
    return [
        replace(each.changed, labels={**each.pool.labels, **labels.get(each.pool.name, {})})
        for each in needs
    ]


def _new_policies(
    groups: Sequence[Draft], needs: Sequence[Needs], taken: set[str], now: datetime
) -> Iterator[Draft]:
    for group in groups:
        others = [each for each in needs if each.pool.name not in group.names]
        labelled = {each.pool.labels.get(POLICY_LABEL, "") for each in others}
        name = next(name for name in _names_for(group) if name not in taken | labelled)
        taken = taken | {name}
        is_general = group is groups[0] and not group.policy.recreate
        selector = _exact_selector(group, needs)
        if is_general and not any(each.is_skipped for each in needs):
            general = _general_selector(group, groups[1:], needs, now)
            is_first_run = not any(each.current for each in needs)
            completes_run = group.origin is None and _has_only_specific_suggestions(needs)
            if is_first_run or (completes_run and general == Selector()):
                selector = general
        selector = selector or Selector(((POLICY_LABEL, name),))
        yield replace(group, policy=replace(group.policy, name=name, selector=selector))


def _has_only_specific_suggestions(needs: Sequence[Needs]) -> bool:
    """Return whether some NodePools have no policy, and all others have one from an earlier run."""
    selected = [each for each in needs if each.governance.names]
    if len(selected) == len(needs):
        return False
    return all(each.current and is_suggested(each.current.name) for each in selected)


def _general_selector(
    group: Draft, special: Sequence[Draft], needs: Sequence[Needs], now: datetime
) -> Selector | None:
    """Return a selector that may also match future NodePools, and those for which another policy wins."""
    allowed = {*group.names, *(each.pool.name for each in needs if each.current)}
    for other in special:
        wins = _exact_selector(other, needs) is not None
        allowed |= {e.pool.name for e in other.members if wins or suits(group.policy, e.pool, now)}
    avoided = [each.pool for each in needs if each.pool.name not in allowed]
    return selector_for([each.pool for each in group.members], avoided, narrow=False)


def _exact_selector(group: Draft, needs: Sequence[Needs]) -> Selector | None:
    others = [each.pool for each in needs if each.pool.name not in group.names]
    return selector_for([each.pool for each in group.members], others, narrow=True)


def _names_for(group: Draft) -> Iterator[str]:
    """Yield the names that a new policy may get. All but the first say what sets the policy apart."""
    policy = group.policy
    stem = f"{NAME}-recreate" if policy.recreate else NAME
    yield stem
    if len(group.names) > _MAX_NAMED and policy.closes_ahead:
        yield f"{stem}-jobs"
    # The name is also used as a label's value.
    own = "-".join((stem, *group.names))[:_MAX_STEM_LENGTH].rstrip("-.")
    yield own
    yield from (f"{own}-{number}" for number in count(2))
