"""Share as few policies as possible among the NodePools, and give each policy a name and a selector."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from itertools import count

from forecast.suggest.needs import NAME, Needs, is_suggested, suits
from forecast.suggest.selectors import POLICY_LABEL, selector_for, winning
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import InvalidPolicy, Jobs, Policy
from hooks.rotation.model.selectors import Selector, matches
from hooks.values import value_class


@value_class
class Draft:
    """A suggested policy, and the NodePools that it is written for."""

    policy: Policy
    members: Sequence[Needs]

    @property
    def uses_own_label(self) -> bool:
        """Whether the policy selects its NodePools by a label that the user has to add."""
        return (POLICY_LABEL, self.policy.name) in self.policy.selector.match_labels


@dataclass(slots=True, eq=False)
class _Group:
    members: list[Needs]
    selector: Selector | None = None
    """A selector that uses the NodePools' present labels, or None if they need a new label."""

    @property
    def policy(self) -> Policy:
        base = self.members[0].base
        longest = max(each.job_time for each in self.members)
        jobs = Jobs(close_before=longest) if longest and not base.closes_ahead else base.jobs
        return replace(base, chances=min(e.chances for e in self.members), jobs=jobs)

    @property
    def pools(self) -> list[Pool]:
        return [each.pool for each in self.members]


def draft_policies(
    needs: Sequence[Needs], existing: Sequence[Policy | InvalidPolicy], now: datetime
) -> list[Draft]:
    """Return the mildest policies for the NodePools. The most general policy comes first.

    No policy ties with another one or selects a NodePool that it does not suit, whether or not the user
    makes the changes to the NodePools.
    """
    groups = _with_selectors(list(_groups(needs)), needs, now)
    # A stored policy from an earlier run is updated. Any other policy is left as it is.
    taken = {p.name for p in existing if not (p.uid and is_suggested(p.name))}
    drafts = []
    for group in groups:
        name = _free_name(f"{NAME}-recreate" if group.policy.recreate else NAME, taken)
        taken.add(name)
        selector = group.selector or Selector(((POLICY_LABEL, name),))
        drafts.append(Draft(replace(group.policy, name=name, selector=selector), group.members))
    names = {draft.policy.name for draft in drafts}
    rivals = [p.selector for p in existing if p.selector is not None and p.name not in names]
    pools = [*(each.pool for each in needs), *changed_pools(needs, drafts)]
    for index, draft in enumerate(drafts):
        rivals.append(winning(draft.policy.selector, rivals, pools))
        drafts[index] = replace(draft, policy=replace(draft.policy, selector=rivals[-1]))
    return drafts


def changed_pools(needs: Sequence[Needs], drafts: Sequence[Draft]) -> list[Pool]:
    """Return each NodePool with the labels, limits and ``expireAfter`` that the policies need."""
    labelled = [draft for draft in drafts if draft.uses_own_label]
    wanted = {each.pool.name: draft.policy.name for draft in labelled for each in draft.members}
    pools = []
    for pool in (each.changed for each in needs):
        labels = dict(pool.labels)
        if pool.name in wanted:
            labels[POLICY_LABEL] = wanted[pool.name]
        elif any(matches(draft.policy.selector, labels) for draft in labelled):
            del labels[POLICY_LABEL]
        pools.append(replace(pool, labels=labels))
    return pools


def _groups(needs: Sequence[Needs]) -> Iterator[_Group]:
    """Yield the sets of NodePools that can share a policy."""
    alike: defaultdict[tuple[Policy, bool], list[Needs]] = defaultdict(list)
    for each in needs:
        if each.chances:
            alike[each.base, each.needs_longer_life].append(each)
    for members in alike.values():
        # Short-lived nodes get a policy of their own, unless that would take a new label.
        short = _Group([each for each in members if each.chances < each.base.chances])
        if 0 < len(short.members) < len(members) and _exact_selector(short, needs):
            yield _Group([each for each in members if each.chances == each.base.chances])
            yield short
        else:
            yield _Group(members)


def _with_selectors(groups: list[_Group], needs: Sequence[Needs], now: datetime) -> list[_Group]:
    ready = [group for group in groups if not group.members[0].needs_longer_life]
    surging = [group for group in ready if not group.policy.recreate]
    general = max(surging, key=lambda g: (g.policy.chances, len(g.members)), default=None)
    special = [group for group in groups if group is not general]
    for group in special:
        group.selector = _exact_selector(group, needs) if group in ready else None
    if general is not None:
        # The general policy may match a NodePool for which a more specific policy wins.
        covered = {pool.name for g in groups if g.selector or g is general for pool in g.pools}
        avoided = [
            each.pool
            for each in needs
            if each.pool.name not in covered
            and not (each.chances and suits(general.policy, each.pool, now))
        ]
        general.selector = selector_for(general.pools, avoided, narrow=False)
    merged: dict[object, _Group] = {}
    for group in ([] if general is None else [general]) + special:
        key = group if group.selector else group.policy
        if merged.setdefault(key, group) is not group:
            merged[key].members += group.members
    return list(merged.values())


def _exact_selector(group: _Group, needs: Sequence[Needs]) -> Selector | None:
    names = {pool.name for pool in group.pools}
    others = [each.pool for each in needs if each.pool.name not in names]
    return selector_for(group.pools, others, narrow=True)


def _free_name(stem: str, taken: set[str]) -> str:
    candidates = (stem if number == 1 else f"{stem}-{number}" for number in count(1))
    return next(name for name in candidates if name not in taken)
