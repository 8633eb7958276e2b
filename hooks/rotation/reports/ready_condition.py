"""Whether a RotationPolicy is valid and uncontested, and if not, what to change: its Ready condition.

Owns the reasons, their order (Invalid before Conflict) and the messages. No message has anything in
it that changes by the clock alone, but for what begins and ends with an exclusion or a freeze. Leaves the
figures of a status to :mod:`hooks.rotation.reports.status`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Final

from hooks.rotation.model.durations import format_stamp
from hooks.rotation.model.objects import BrokenPolicy, Policy, Pool
from hooks.rotation.model.selectors import matches
from hooks.rotation.policy.due import is_excluded
from hooks.rotation.policy.feasibility import listed
from hooks.rotation.policy.findings import fatal_findings, policy_findings
from hooks.rotation.policy.governance import govern
from hooks.rotation.policy.schedule import derive
from hooks.rotation.reports.held_by import SUSPEND_SETTING, pool_holds

HOLDS: Final = "True"
HOLDS_NOT: Final = "False"
LONGEST_MESSAGE: Final = 4096
"""The CRD takes more; nobody reads more."""
_MOST_PROBLEMS: Final = 5


class ReadyReason(StrEnum):
    """Why the condition is as it is."""

    ACCEPTED = "Accepted"
    INVALID = "Invalid"
    CONFLICT = "Conflict"


@dataclass(frozen=True, slots=True)
class Shown:
    """A Ready condition as a status shows it already: ``True``, ``False`` or ``Unknown``."""

    status: str
    since: datetime


@dataclass(frozen=True, slots=True)
class Ready:
    """The Ready condition; ``since`` is when its status last changed."""

    reason: ReadyReason
    message: str
    since: datetime

    @property
    def status(self) -> str:
        """``True`` or ``False``."""
        return HOLDS if self.reason is ReadyReason.ACCEPTED else HOLDS_NOT


@dataclass(frozen=True, slots=True)
class Standing:
    """How a policy stands to the NodePools that it selects; all are in the order of their names."""

    policy: Policy | BrokenPolicy
    governed: tuple[Pool, ...] = ()
    """Those that it wins."""
    contested: tuple[tuple[Pool, tuple[str, ...]], ...] = ()
    """Each that nobody wins, and the names of the rivals."""
    outranked: int = 0
    """How many a more specific policy takes."""


def standing(
    policy: Policy | BrokenPolicy,
    policies: tuple[Policy | BrokenPolicy, ...],
    pools: tuple[Pool, ...],
) -> Standing:
    """Hold a policy against all policies (itself among them) for each pool that it selects."""
    if policy.selector is None:
        return Standing(policy)
    governed: list[Pool] = []
    contested: list[tuple[Pool, tuple[str, ...]]] = []
    outranked = 0
    for pool in sorted(pools, key=lambda pool: pool.name):
        if not matches(policy.selector, pool.labels):
            continue
        winners = govern(policies, pool.labels).names
        if winners == (policy.name,):
            governed.append(pool)
        elif policy.name in winners:
            contested.append((pool, tuple(name for name in winners if name != policy.name)))
        else:
            outranked += 1
    return Standing(policy, tuple(governed), tuple(contested), outranked)


def ready(
    standing: Standing, shown: Shown | None, now: datetime, *, suspended: bool = False
) -> Ready:
    """Judge a policy; the time of the change is that of ``shown`` while the status is the same."""
    reason, message = _verdict(standing, now)
    message = "; ".join([message, *_held(standing, now, suspended=suspended)])
    judged = Ready(reason, message[:LONGEST_MESSAGE], now)
    if shown is not None and shown.status == judged.status:
        return replace(judged, since=shown.since)
    return judged


def _verdict(standing: Standing, now: datetime) -> tuple[ReadyReason, str]:
    policy = standing.policy
    if isinstance(policy, BrokenPolicy):
        return ReadyReason.INVALID, _joined(tuple(found.message for found in policy.problems))
    problems = tuple(_infeasible(policy, standing, now))
    if problems:
        return ReadyReason.INVALID, _joined(problems)
    if standing.contested:
        return ReadyReason.CONFLICT, _conflict(standing)
    notes = _notes(policy, standing, now)
    return ReadyReason.ACCEPTED, "; ".join(["valid and uncontested", *notes])


def _infeasible(policy: Policy, standing: Standing, now: datetime) -> Iterator[str]:
    """What keeps all pools, or a pool under the policy, from being rotated at all.

    A contested pool counts: its conflict may end in favour of this policy.
    """
    of_policy = [found for found in policy_findings(policy, now) if found.severity == "fatal"]
    if of_policy:
        yield from (found.message for found in of_policy)
        return
    contested = (pool for pool, _ in standing.contested)
    for pool in sorted((*standing.governed, *contested), key=lambda pool: pool.name):
        for found in fatal_findings(policy, pool, derive(policy, pool, now)):
            yield f"NodePool {pool.name}: {found.message}"


def _joined(problems: tuple[str, ...]) -> str:
    more = len(problems) - _MOST_PROBLEMS
    rest = [f"and {more} more"] if more > 0 else []
    return "; ".join([*problems[:_MOST_PROBLEMS], *rest])


def _conflict(standing: Standing) -> str:
    pools = listed(
        [f"{pool.name} (also by {' and '.join(rivals)})" for pool, rivals in standing.contested]
    )
    one = len(standing.contested) == 1
    subject = f"NodePool {pools} is" if one else f"NodePools {pools} are"
    return (
        f"{subject} selected with equally many constraints, so {'it is' if one else 'they are'} not"
        " rotated: give spec.nodePoolSelector of one policy one constraint more, or let the"
        " policies select different NodePools"
    )


def _notes(policy: Policy, standing: Standing, now: datetime) -> Iterator[str]:
    """Why nothing happens all the same."""
    if not standing.governed:
        yield (
            "more specific policies govern every NodePool that it selects"
            if standing.outranked
            else "spec.nodePoolSelector selects no NodePool: it is compared with the labels of the"
            " NodePool itself (metadata.labels), not with those of its nodes"
        )
    if policy.suspend:
        yield "suspended (spec.suspend), so nothing starts"
    if policy.dry_run:
        yield "a dry run (spec.dryRun), so nothing starts"
    exclusion = is_excluded(policy, now)
    if exclusion is not None:
        why = f" ({exclusion.reason})" if exclusion.reason else ""
        yield f"nothing starts until {format_stamp(exclusion.end)}, by spec.exclusions{why}"


def _held(standing: Standing, now: datetime, *, suspended: bool) -> Iterator[str]:
    """What is in the way outside of the policy, whatever the verdict on it is."""
    if suspended:
        yield f"the hook server is suspended ({SUSPEND_SETTING}), so nothing starts"
    held = tuple(
        f"NodePool {pool.name}: {hold.why}, so nothing starts there"
        for pool in standing.governed
        for hold in pool_holds(pool, standing.policy, now)
    )
    if held:
        yield _joined(held)
