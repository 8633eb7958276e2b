"""Group the problems of all NodePools by their cause, so that the page explains each cause only once."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final

from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Workload
from noderotation.forecast.check_report import Row
from noderotation.forecast.model.comparison import pod_risks
from noderotation.forecast.model.comparison.moves import Outage
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.causes import Meaning
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.report import Report
from noderotation.forecast.wording import counted, local
from noderotation.output import words
from noderotation.page.overview import ALONE, FATAL, LEVELS, WARNING, PoolRow
from noderotation.page.titles import TITLES

_MAX_NAMED: Final = 3
_IMPACTS: Final = {
    words.EXPIRED: "{} will expire",
    words.FALLBACK: "{} will be drained without waiting for a new node",
    ALONE: "{} will expire",
    WARNING: "warning for {}",
}


@dataclass(frozen=True, slots=True)
class Affected:
    """A node, Pod or workload that a cause affects."""

    noun: str
    name: str
    pool: str
    level: str = WARNING
    # The specifics, such as the Pods that cannot be evicted.
    detail: str = ""
    # What the cause leads to, if the heading does not say so.
    effect: str = ""
    # Set only for a node.
    life: SimulatedNode | None = None


@dataclass(slots=True)
class CauseGroup:
    """Everything that the forecast and the configuration check report about one cause."""

    # The code that the other outputs use for the cause.
    code: str
    title: str
    affected: list[Affected] = field(default_factory=list)
    rows: list[Row] = field(default_factory=list)
    # The names of the NodePools for which each piece of advice is given.
    advice: dict[str, list[str]] = field(default_factory=dict)
    # The results of the simulated policy changes, by the name of the NodePool.
    tried: dict[str, list[str]] = field(default_factory=dict)

    @property
    def level(self) -> str:
        """The most serious consequence of the cause, as one of ``LEVELS``."""
        levels = {each.level for each in self.affected} | {r.finding.severity for r in self.rows}
        return min(levels, key=LEVELS.index)

    @property
    def impact(self) -> str:
        """A phrase that counts what is affected, such as "3 nodes will expire"."""
        counts = Counter((each.level, each.noun) for each in self.affected)
        parts = ["no rotation can start"] if self.level == FATAL else []
        parts += [_IMPACTS[lvl].format(counted(n, noun)) for (lvl, noun), n in counts.items()]
        return _heading(", ".join(parts) or "warning")

    @property
    def counts(self) -> str:
        """A phrase that counts the entries of ``affected``, such as "3 nodes and 1 Pod"."""
        counts = Counter(each.noun for each in self.affected)
        return " and ".join(counted(number, noun) for noun, number in counts.items())

    @property
    def place(self) -> str:
        """A phrase that names the affected NodePools, or the RotationPolicies if there is no NodePool."""
        pools = [each.pool for each in self.affected] + [row.pool for row in self.rows if row.pool]
        if pools:
            return f"{'NodePools' if len(set(pools)) > 1 else 'NodePool'} {first_few(pools)}"
        return f"RotationPolicy {first_few(row.policy or '' for row in self.rows)}"

    @property
    def effect(self) -> str:
        """What the cause leads to for most of the affected objects, or "" if the heading says so."""
        effects = Counter(each.effect for each in self.affected)
        return max(effects, key=effects.__getitem__, default="")

    @property
    def messages(self) -> list[tuple[str, list[str]]]:
        """Each distinct message of the configuration check, with the objects that it is about."""
        subjects: dict[str, list[str]] = {}
        for row in sorted(self.rows, key=lambda row: row.finding.severity != FATAL):
            subjects.setdefault(row.finding.message, []).append(row.pool or row.policy or "")
        return list(subjects.items())


def group_by_cause(report: Report, pools: Sequence[PoolRow]) -> list[CauseGroup]:
    """Return one group for each cause in the report, the most serious first."""
    groups = _Groups()
    for pool in pools:
        for trouble in words.troubles(pool.plan):
            groups.add_trouble(pool, trouble)
    groups.add_outages(report)
    for risk in report.risks:
        groups.add_risk(risk, report)
    for row in report.findings:
        code = row.finding.code
        groups.of(code, Meaning(f"the configuration check reports {code}")).rows.append(row)
    for group in groups.by_code.values():
        group.affected.sort(key=lambda each: LEVELS.index(each.level))
    return sorted(groups.by_code.values(), key=_rank)


def first_few(names: Iterable[str]) -> str:
    """Return a short list of the distinct names, such as "a, b, c and 2 more"."""
    names = list(dict.fromkeys(names))
    return format_name_list(names, _MAX_NAMED if len(names) > _MAX_NAMED + 1 else len(names))


class _Groups:
    """The groups while they are collected from the parts of a report."""

    def __init__(self) -> None:
        self.by_code: dict[str, CauseGroup] = {}

    def of(self, code: str, meaning: Meaning) -> CauseGroup:
        title = TITLES.get(code) or _heading(meaning.cause)
        return self.by_code.setdefault(code, CauseGroup(code, title))

    def add_trouble(self, pool: PoolRow, trouble: words.Trouble) -> None:
        level = (trouble.fate or WARNING) if pool.is_selected else ALONE
        effect = "" if trouble.fate else _effect(trouble.code, trouble.meaning)
        for life, detail in trouble.nodes:
            node = Affected("node", life.claim.name, pool.name, level, detail, effect, life)
            self._add(trouble.code, trouble.meaning, trouble.advice, node)
        if trouble.tried:
            tried = self.by_code[trouble.code].tried
            tried[pool.name] = list(dict.fromkeys([*tried.get(pool.name, ()), *trouble.tried]))

    def add_outages(self, report: Report) -> None:
        """Add the workloads that lose all replicas, unless a warning about a node or Pod covers them."""
        first: dict[Workload, Outage] = {}
        for outage in report.comparison.expected.outages:
            first.setdefault(outage.workload, outage)
        codes = {
            Reason.NO_SUCCESSOR_POSSIBLE,
            pod_risks.REPLICAS_ON_ONE_NODE,
            pod_risks.REPLICAS_TIED_TO_NODE,
            pod_risks.GRACEFUL_DRAIN_TOO_SHORT,
        }
        meaning, advice = pod_risks.EXPLANATIONS[pod_risks.ALL_REPLICAS_DOWN]
        named = {risk.pod.key for risk in report.risks if risk.code in codes}
        for workload, outage in first.items():
            pods = (each.pod.key for each in report.comparison.replicas[workload])
            if outage.replicas == 1 or not named.isdisjoint(pods):
                continue
            start = local(outage.start, report.zone_of(outage.pool), "%a %d %b %H:%M %Z")
            replicas = counted(outage.replicas, "replica")
            detail = f"The workload has {replicas}, and is first down on {start}."
            effect = _effect(pod_risks.ALL_REPLICAS_DOWN, meaning)
            each = Affected("workload", workload.title, outage.pool, WARNING, detail, effect)
            self._add(pod_risks.ALL_REPLICAS_DOWN, meaning, advice, each)

    def add_risk(self, risk: pod_risks.PodRisk, report: Report) -> None:
        meaning = pod_risks.EXPLANATIONS[risk.code][0]
        pool, node = risk.claim.pool, words.claim_and_node(risk.claim.name, risk.claim.node_name)
        at = f" {local(risk.at, report.zone_of(pool))}" if risk.at else ""
        detail = f"The Pod {risk.detail}{at}. It runs on {node}."
        pod = Affected("Pod", risk.pod.key, pool, WARNING, detail, _effect(risk.code, meaning))
        self._add(risk.code, meaning, risk.advice, pod)

    def _add(self, code: str, meaning: Meaning, advice: str, affected: Affected) -> None:
        group = self.of(code, meaning)
        group.affected.append(affected)
        # A NodePool keeps only the advice that it got for its most serious problem with this cause.
        if not any(affected.pool in pools for pools in group.advice.values()):
            group.advice.setdefault(advice, []).append(affected.pool)


def _effect(code: str, meaning: Meaning) -> str:
    """Return the part of a cause's description that the heading leaves out, as a sentence, or ""."""
    clause = meaning.effect or (meaning.cause if code in TITLES else "")
    return clause and causes.as_sentence(clause)


def _heading(clause: str) -> str:
    return causes.as_sentence(clause).removesuffix(".")


def _rank(group: CauseGroup) -> tuple[int, int]:
    """Order the groups by level, and those of late nodes also by the number of nodes."""
    level = group.level
    late = sum(each.level == level != WARNING for each in group.affected)
    return LEVELS.index(level), -late
