"""Answer what happens to the whole cluster or to one NodePool, with and without noderotation."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from hooks.rotation.model.codes import ObjectCode
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.policy import Exclusion
from hooks.rotation.model.selectors import format_selector
from noderotation.forecast import drift_outlook
from noderotation.forecast.model.comparison.comparison import downtime_of
from noderotation.forecast.model.engine.protected_pods import advice_on_protection
from noderotation.forecast.model.plan.plan import PoolPlan
from noderotation.forecast.report import Report
from noderotation.forecast.selection import Question, narrow, select
from noderotation.forecast.wording import counted, named, roughly
from noderotation.output import words
from noderotation.output.answers import parts
from noderotation.output.answers.window import window_sentences
from noderotation.output.comparison import cost_sentence, hours_sentence, measures_table
from noderotation.output.harms import harms_of
from noderotation.output.layout import GAP, Block, Items, Table
from noderotation.output.protection import gap_groups

_MAX_NAMED: Final = 2


def _alone_headline(report: Report, pool: str | None) -> str:
    """Return a sentence on how many nodes Karpenter expires, and when."""
    total = report.comparison.expected.total
    if not report.fleet.claims:
        return "There are no nodes to plan for."
    place = "" if pool is None else f" of NodePool {pool}"
    if not total.drained:
        return f"Karpenter expires no node{place} {parts.period(report)}."
    burst = f"up to {total.most_at_once:,} at once ({parts.when(report, total.most_at_once_at)})"
    setup = (
        "With only the graceful drain" if report.fleet.graceful_drain else "Without noderotation"
    )
    verb = "expires" if total.expired == total.drained else "replaces"
    return (
        f"{setup}, Karpenter {verb} {counted(total.drained, 'node')}{place}"
        f" {parts.period(report)}: {total.in_working_hours:,} in working hours, and"
        f" {burst if total.most_at_once > 1 else 'only one at a time'}."
    )


def _workloads_first(report: Report, headline: str) -> str:
    """Return the first paragraph, which begins with the workloads that go down and names the worst ones."""
    text = parts.downtime_headline(report)
    titles = [
        own[0].workload.title for own in parts.by_workload(report.comparison.expected.outages)
    ]
    if titles:
        text = f"{text.removesuffix('.')}: {format_name_list(titles, _MAX_NAMED)}."
    return f"{text} {headline}".lstrip()


def karpenter_alone(report: Report, pool: str | None, *, complete: bool) -> Iterator[Block]:
    """Yield the answer for a cluster without a RotationPolicy, or for a NodePool that none selects."""
    side = report.comparison.expected
    if report.has_policy and pool is None:
        yield _why_unselected(report)
    yield _workloads_first(report, _alone_headline(report, pool))
    if side.drains:
        yield cost_sentence(report.comparison)
    yield from _findings(report)
    # Beside the drift, too few NodePools would fit to give a true picture.
    has_room = complete or not any(each.drifted for each in report.drift)
    if pool is None and report.fleet.claims and has_room:
        yield _pool_table(report)
    outages = [
        (
            own[0].workload.title,
            str(own[0].replicas),
            parts.when(report, own[0].start),
            str(len(own)),
            roughly(downtime_of(own)) if own[-1].end else "for good",
        )
        for own in parts.by_workload(side.outages)
    ]
    header = ("LOSES ALL REPLICAS", "REPLICAS", "FIRST TIME", "TIMES", "DOWNTIME")
    yield Table("workload", header, outages, wanted=2, spare=("TIMES", "REPLICAS", "DOWNTIME"))
    drains = [
        (
            drain.life.claim.name,
            drain.life.node_name or "-",
            parts.when(report, drain.start),
            "in working hours" if drain.life in side.in_working_hours else "",
        )
        for drain in side.drains
    ]
    yield Table("drain", ("NODECLAIM", "NODE", "DRAINED", ""), drains, wanted=2)
    yield from _remarks(report, complete=complete)
    if side.drains:
        yield Items("", [hours_sentence(report.comparison)], wanted=4)
    yield GAP
    if pool is not None or not report.has_policy:
        yield (
            "No RotationPolicy applies. Run `noderotation suggest` to get one. To see only its cost and"
            " benefit, run `noderotation suggest --output cost`."
        )


def _why_unselected(report: Report) -> str:
    policy = report.fleet.policies[0]
    if policy.selector is None or not report.alone.pools:
        return "Your RotationPolicies select no NodePool."
    return (
        f"RotationPolicy {policy.name} selects {format_selector(policy.selector)}, but no NodePool has"
        " such labels. Label a NodePool, or change the nodePoolSelector."
    )


def _pool_table(report: Report) -> Table:
    rows = []
    for each in sorted(report.alone.pools, key=lambda e: -len(report.fleet.claims_of(e.pool.name))):
        measures = report.comparison.expected.pools[each.pool.name]
        numbers = (
            len(report.fleet.claims_of(each.pool.name)),
            measures.drained,
            measures.in_working_hours,
            measures.most_at_once,
            measures.workloads_down if report.comparison.replicas else "?",
        )
        first = min(
            filter(None, (life.deleted_at or life.deadline for life in each.lives)), default=None
        )
        rows.append((each.pool.name, *map(str, numbers), parts.when(report, first)))
    header = (
        "POOL",
        "NODES",
        "DRAINS",
        "IN WORKING HOURS",
        "AT ONCE",
        "WORKLOADS DOWN",
        "FIRST DRAIN",
    )
    return Table("NodePool", header, rows, wanted=6, spare=("FIRST DRAIN", "AT ONCE"))


def planned(report: Report, pool: str | None, *, complete: bool) -> Iterator[Block]:
    """Yield the summary of the plan for one NodePool, or for all NodePools."""
    yield _workloads_first(report, _planned_headline(report, pool))
    yield Items("finding", list(_exclusions(report)), wanted=4, is_urgent=True)
    yield from _findings(report)
    yield Items("finding", list(words.later_expiries(report.plan)), is_urgent=True)
    if complete or not report.plan.failed:
        yield measures_table(report.comparison, complete=complete)
        yield from filter(None, [drift_outlook.baseline_caveat(report.drift)])
    else:
        # The failed nodes take the table's place on the screen.
        yield Items("cost", [cost_sentence(report.comparison)])
    yield Items("", [hours_sentence(report.comparison)], wanted=4)
    if pool is not None or complete:
        tonight = select(report, Question(pool, next_window=True))
        yield Items("window", list(window_sentences(narrow(report, tonight), tonight)), wanted=3)
        # Of the nodes that do not exist yet, only those that are late deserve a row on a short list.
        lives = (
            each for each in report.plan.lives if complete or each.cause or not each.generation
        )
        yield parts.node_table(report, words.worst_first(lives), wanted=3)
    yield from _remarks(report, complete=complete)
    if pool is None and not complete:
        yield Items(
            "", ["For details, add --next-window, --pool, --node, -n, --workload or --all."]
        )


def after_change(report: Report, pool: str | None) -> Iterator[Block]:
    """Yield the summary that follows a comparison of before and after, without a second comparison."""
    headline = _planned_headline if report.plan.pools else _alone_headline
    yield _workloads_first(report, headline(report, pool))
    yield Items("finding", list(_exclusions(report)), wanted=4, is_urgent=True)
    harms = harms_of(report)
    # The comparison has the first claim to the screen, so none of these rows is required.
    if worst := next(harms, None):
        rows = [f"Worst finding ({worst.code}): {worst.message}", *filter(None, [worst.advice])]
        rows += (f"Also ({harm.code}): {harm.message}" for harm in harms)
        yield Items("finding", rows, wanted=2, is_urgent=True)
    yield _unprotected(report)
    if drift := parts.drift_headline(report):
        yield Items("finding", [drift], is_urgent=True)
    yield Items("finding", list(words.later_expiries(report.plan)), is_urgent=True)
    yield from _remarks(report, complete=False)


def _planned_headline(report: Report, pool: str | None) -> str:
    side, names = report.comparison.expected, {each.pool.name for each in report.plan.pools}
    others = [measures.expired for name, measures in side.pools.items() if name not in names]
    verdict = words.verdict(report.plan)
    # Without a valid policy, the plan has only today's nodes, but the table also counts their successors.
    invalid = {each.pool.name for each in report.plan.pools if each.policy is None}
    lives = (drain.life for drain in side.drains if drain.life.claim.pool in invalid)
    if later := sum(life.missed for life in lives if life.generation):
        verdict += f", not counting {counted(later, 'future node')}"
    verdict += words.not_counting(others) if any(others) else ""
    nodes = counted(sum(len(report.fleet.claims_of(name)) for name in side.pools), "node")
    place = "" if pool is None else f" of NodePool {pool}"
    rotations = sum(drain.life.rotation is not None for drain in side.drains)
    work = counted(rotations, "rotation")
    if rest := side.total.drained - rotations:
        work += f" and {counted(rest, 'replacement')} by Karpenter"
    return (
        f"{verdict}. Starting with {nodes}{place}, the plan has {work} in"
        f" {roughly(report.alone.assumed.span)} from {parts.when(report, report.plan.now)}."
    )


def _exclusions(report: Report) -> Iterator[str]:
    """Yield how many nodes expire during each exclusion within the plan, the highest number first."""
    plan = report.plan
    pools: dict[Exclusion, list[PoolPlan]] = {}
    for each in plan.pools:
        for exclusion in each.policy.exclusions if each.policy else ():
            if plan.now < exclusion.end and exclusion.start < plan.until:
                pools.setdefault(exclusion, []).append(each)

    def expiries(period: Exclusion) -> Counter[str]:
        return Counter(
            each.pool.name
            for each in pools[period]
            for life in each.lives
            if life.missed and life.deadline and period.start <= life.deadline < period.end
        )

    for period in sorted(pools, key=lambda each: expiries(each).total(), reverse=True):
        by_pool = expiries(period)
        nodes = counted(by_pool.total(), "node") if by_pool else "No node"
        place = named("NodePool", by_pool or (each.pool.name for each in pools[period]))
        title = (
            f'"{period.reason.strip()}"'
            if period.reason
            else f"from {parts.when(report, period.start)}"
        )
        limit = " The plan ends before the exclusion does, so raise --for." * (
            period.end > plan.until
        )
        yield f"{nodes} in {place} will expire during the exclusion {title}.{limit}"


def _findings(report: Report) -> Iterator[Block]:
    """Yield the worst finding, as many other findings as fit, and the drift."""
    # If no policy applies at all, the first line says so.
    harms = (e for e in harms_of(report) if report.plan.pools or e.code != ObjectCode.POLICY_UNUSED)
    if worst := next(harms, None):
        yield GAP
        yield Items("finding", [f"Worst finding ({worst.code}): {worst.message}"], required=1)
        yield Items("", [worst.advice] if worst.advice else [], wanted=3, is_urgent=True)
        yield Items("finding", [f"Also ({harm.code}): {harm.message}" for harm in harms], wanted=2)
    if late := next((life for life in report.plan.lives if life.load.missed_window), None):
        missed = f"NodeClaim {late.claim.name} is blocked. {late.load.missed_window}"
        protected = late.load.protected
        remedy = advice_on_protection(late.load, protected.detachable | protected.lack_move_first)
        yield Items("finding", [f"{missed} {remedy}".rstrip()], required=1)
    yield _unprotected(report)
    if drift := parts.drift_headline(report):
        yield GAP
        yield Items("finding", [drift], required=1)
        if advice := drift_outlook.advice(report.drift):
            yield Items("finding", [advice], wanted=3, is_urgent=True)


def _unprotected(report: Report) -> Items:
    """Return a short line for each cause. ``status`` and ``plan --all`` have the advice."""
    rows = [
        f"{subject} {gap.why} See `noderotation status`."
        for subject, gap in gap_groups(report.gaps)
    ]
    # A missing pause of consolidation must not push the advice on the worst finding off the screen.
    if not any(gap.drift for gap in report.gaps.values()):
        return Items("finding", rows, wanted=2)
    return Items("finding", rows, required=1, is_urgent=True)


def _remarks(report: Report, *, complete: bool) -> list[Block]:
    if not complete:
        # The headline already says that NodePools have no policy, if that lets a node expire.
        notes = [note for note in report.notes if note.topic != "no policy"]
        return parts.note_lists(replace(report, notes=notes), wanted=2)
    details = parts.remarks(report, complete=True, settings=True)
    return [parts.fatal_findings(report), parts.late_nodes(report), *details]
