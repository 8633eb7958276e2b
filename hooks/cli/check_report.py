"""What ``noderotation check`` reports: which policy governs which pool, and what is wrong there.

Owns the collecting. Leaves the findings to :mod:`hooks.rotation.policy.findings` and their looks to
:mod:`hooks.cli.check_output`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime

from hooks.cli.inputs import Inputs
from hooks.rotation.model.codes import Finding, ObjectCode, fatal, warning
from hooks.rotation.model.objects import BrokenPolicy, Claim, Malformed, Policy, Pool
from hooks.rotation.model.selectors import matches
from hooks.rotation.policy.feasibility import listed
from hooks.rotation.policy.findings import findings, policy_findings, short_lead
from hooks.rotation.policy.governance import Governance, Kind, govern
from hooks.rotation.policy.schedule import Schedule, derive
from hooks.rotation.policy.unrotatable import unrotatable
from hooks.rotation.policy.zones import fixed_time
from hooks.rotation.reports.held_by import policy_holds, pool_holds


@dataclass(frozen=True, slots=True)
class Row:
    """A finding with what it is about."""

    finding: Finding
    policy: str | None = None
    pool: str | None = None


@dataclass(frozen=True, slots=True)
class Figures:
    """A governed pool and its derived figures."""

    pool: str
    policy: str
    schedule: Schedule
    readable: bool
    """Whether the pool's expireAfter is."""


@dataclass(slots=True)
class Report:
    """Everything that ``check`` has to say."""

    rows: list[Row] = field(default_factory=list)
    figures: list[Figures] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    @property
    def is_fatal(self) -> bool:
        """Whether something keeps a pool from being rotated."""
        return any(row.finding.severity == "fatal" for row in self.rows)

    @property
    def is_clean(self) -> bool:
        """Whether there is nothing to say but figures."""
        return not self.rows and not self.notes


def report(inputs: Inputs, now: datetime) -> Report:
    """Look at all policies, pools and claims, in the order of their names."""
    made = Report(notes=list(inputs.notes))
    for policy in inputs.policies:
        if isinstance(policy, BrokenPolicy):
            made.rows += [Row(found, policy.name) for found in policy_findings(policy, now)]
    used: set[str] = set()
    for pool in inputs.pools:
        governance = govern(inputs.policies, pool.labels)
        used.update(governance.names)
        governing = None if governance.policy is None else governance.policy.name
        made.rows += [Row(found, governing, pool.name) for found in inputs.refusals(pool.name)]
        if governance.policy is None:
            _not_governed(
                made, pool, governance, doubt=any(p.selector is None for p in inputs.policies)
            )
        else:
            claims = tuple(claim for claim in inputs.claims if claim.pool == pool.name)
            holds = policy_holds(governance.policy, now, suspended=inputs.suspended)
            made.notes += [
                f"NodePool {pool.name}: {hold.why}, so nothing starts"
                for hold in (*holds, *pool_holds(pool, governance.policy, now))
            ]
            _governed(made, governance.policy, pool, claims, now)
    for policy in inputs.policies:
        if isinstance(policy, Policy):
            made.notes += _clocks(policy)
            if policy.name not in used:
                made.rows += [Row(found, policy.name) for found in policy_findings(policy, now)]
                _unused(made, policy, inputs)
    made.notes += _strays(inputs)
    return made


def _not_governed(made: Report, pool: Pool, governance: Governance, *, doubt: bool) -> None:
    policies = " and ".join(governance.names)
    if governance.kind is Kind.CONFLICT:
        message = (
            f"policies {policies} select it with equally many constraints, so it isn't rotated: "
            "make one selector more specific, or keep them apart"
        )
        made.rows.append(Row(fatal(ObjectCode.POLICY_CONFLICT, message), None, pool.name))
    elif governance.kind is Kind.INVALID:
        made.notes.append(f"NodePool {pool.name}: its policy {policies} is invalid")
    else:
        which = "no selector that can be read" if doubt else "no policy"
        made.notes.append(f"NodePool {pool.name}: {which} selects it, so it isn't rotated")


def _governed(
    made: Report, policy: Policy, pool: Pool, claims: tuple[Claim, ...], now: datetime
) -> None:
    schedule = derive(policy, pool, now)
    readable = not isinstance(pool.expire_after, Malformed)
    made.figures.append(Figures(pool.name, policy.name, schedule, readable))
    found = [*findings(policy, pool, claims, schedule, now), *unrotatable(policy, pool)]
    if not any(finding.severity == "fatal" for finding in found):
        found += _short_leads(policy, schedule, claims)
    made.rows += [Row(finding, policy.name, pool.name) for finding in found]


def _clocks(policy: Policy) -> Iterator[str]:
    """Zones whose clocks may show another time than people think."""
    for name in dict.fromkeys(window.timezone for window in policy.windows):
        if fixed_time(name):
            yield f"policy {policy.name}: timezone {fixed_time(name)}"


def _short_leads(
    policy: Policy, schedule: Schedule, claims: tuple[Claim, ...]
) -> Iterator[Finding]:
    """All short leads of a pool as one finding: a thousand lines would help nobody."""
    short = [
        (claim.name, found)
        for claim in claims
        if (found := short_lead(policy, schedule, claim)) is not None
    ]
    if len(short) == 1:
        yield short[0][1]
    elif short:
        yield Finding(
            "warning",
            short[0][1].code,
            f"{len(short)} NodeClaims have a short lead ({listed([name for name, _ in short])}); "
            f"the first: {short[0][1].message}",
        )


def _unused(made: Report, policy: Policy, inputs: Inputs) -> None:
    if not inputs.pools:
        made.notes.append(
            f"policy {policy.name}: without a NodePool its windows can't be judged; "
            "give its file too"
        )
        return
    if any(matches(policy.selector, pool.labels) for pool in inputs.pools):
        made.notes.append(f"policy {policy.name}: governs none of the NodePools")
        return
    message = (
        "its nodePoolSelector matches none of the NodePools: it is compared with the labels of the "
        "NodePool itself (metadata.labels), not with those of its nodes"
    )
    made.rows.append(Row(warning(ObjectCode.POLICY_UNUSED, message), policy.name))


def _strays(inputs: Inputs) -> Iterator[str]:
    pools = {pool.name for pool in inputs.pools}
    strays = [claim.name for claim in inputs.claims if claim.pool not in pools]
    if strays:
        yield f"{len(strays)} NodeClaims belong to no NodePool here: {listed(strays)}"
