"""Build label selectors that match chosen NodePools, and that win against other policies' selectors."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.selectors import Requirement, Selector, matches
from hooks.rotation.policy.governance import specificity

POLICY_LABEL: Final = names.PREFIX + "policy"
"""The label that the user adds to NodePools which their other labels do not tell apart."""
_UNUSED_LABEL: Final = names.PREFIX + "unused"
_UNSTABLE_KEY: Final = re.compile("version|chart|revision|hash|commit|sha$")
"""The label keys whose values tend to change with each deployment of the NodePool."""
_MAX_VALUES: Final = 64


def selector_for(
    wanted: Sequence[Pool], unwanted: Sequence[Pool], *, narrow: bool
) -> Selector | None:
    """Return a selector for all ``wanted`` and no ``unwanted`` NodePools, or None if there is none.

    A ``narrow`` selector avoids future NodePools where it can. Any other selector prefers to match them.
    """
    options = list(_requirements(wanted, unwanted, narrow=narrow))
    chosen: list[Requirement] = []
    remaining = list(unwanted)
    while remaining:
        ranked = []
        for index, each in enumerate(options):
            left = [pool for pool in remaining if matches(Selector((), (each,)), pool.labels)]
            if len(left) < len(remaining):
                is_second_choice = (each.operator == "In") != narrow
                ranked.append((is_second_choice, len(left), len(each.values), index, left))
        if not ranked:
            return None
        *_, index, remaining = min(ranked)
        chosen.append(options[index])
    if narrow and not any(each.operator == "In" for each in chosen):
        chosen += [each for each in options if each.operator == "In"][:1]
    simple = [each for each in chosen if each.operator == "In" and len(each.values) == 1]
    return Selector(
        tuple(sorted((each.key, each.values[0]) for each in simple)),
        tuple(each for each in chosen if each not in simple),
    )


def winning(selector: Selector, rivals: Iterable[Selector], pools: Iterable[Pool]) -> Selector:
    """Return ``selector``, made more specific than each rival that matches one of the same NodePools.

    The added expressions are true for every NodePool, so they change only which policy wins.
    """
    shared = [pool for pool in pools if matches(selector, pool.labels)]
    contested = (rival for rival in rivals if any(matches(rival, p.labels) for p in shared))
    missing = max(map(specificity, contested), default=-1) + 1 - specificity(selector)
    padding = (Requirement(f"{_UNUSED_LABEL}-{n + 1}", "DoesNotExist", ()) for n in range(missing))
    return replace(selector, match_expressions=(*selector.match_expressions, *padding))


def _requirements(
    wanted: Sequence[Pool], unwanted: Sequence[Pool], *, narrow: bool
) -> Iterator[Requirement]:
    """Yield the requirements that all ``wanted`` NodePools meet."""
    keys = {key for pool in (*wanted, *unwanted) for key in pool.labels} - {POLICY_LABEL}
    for key in sorted(key for key in keys if not _UNSTABLE_KEY.search(key)):
        own = {pool.labels[key] for pool in wanted if key in pool.labels}
        foreign = {pool.labels[key] for pool in unwanted if key in pool.labels} - own
        if all(key in pool.labels for pool in wanted) and len(own) <= _MAX_VALUES:
            yield Requirement(key, "In", tuple(sorted(own)))
        if narrow and not own:
            yield Requirement(key, "DoesNotExist", ())
        elif 0 < len(foreign) <= _MAX_VALUES:
            yield Requirement(key, "NotIn", tuple(sorted(foreign)))
