"""Build the sentences, tables and lists that several short answers contain."""

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from typing import Final

from hooks.rotation.model.durations import format_human_duration
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Workload
from hooks.rotation.reports.events import with_period
from noderotation.forecast import drift_outlook
from noderotation.forecast.model.comparison.moves import Outage
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.new_node_notes import NEW_NODES
from noderotation.forecast.report import JOB_NOTE, Report
from noderotation.forecast.wording import counted, local
from noderotation.output import failed_nodes, words
from noderotation.output.layout import Block, Items, Table
from noderotation.output.pod_risks import risk_blocks, risk_summaries

SUGGEST: Final = "No RotationPolicy applies. To get one, run `noderotation suggest`."
_DAYS_WITHOUT_YEAR: Final = 300


def when(report: Report, at: datetime | None, pool: str = "") -> str:
    """Format a time in the time zone of the NodePool, or of the working hours."""
    is_near = at is not None and (at - report.plan.now).days < _DAYS_WITHOUT_YEAR
    return local(at, report.zone_of(pool), f"%a %d %b {'' if is_near else '%Y '}%H:%M %Z")


def period(report: Report) -> str:
    """Return a phrase for the period of the plan, such as "in the next 30d"."""
    return f"in the next {format_human_duration(report.alone.assumed.span)}"


def expected_lives(report: Report) -> list[SimulatedNode]:
    """Return the plan's nodes, and the nodes that Karpenter expires in NodePools that no policy selects."""
    planned = {each.pool.name for each in report.plan.pools}
    others = (life for life in report.alone.lives if life.claim.pool not in planned)
    return sorted((*report.plan.lives, *others), key=lambda life: life.turn or report.plan.until)


def node_table(report: Report, lives: Iterable[SimulatedNode], wanted: int = 1) -> Table:
    """Return a table that says when each node is rotated or expires."""
    rows = [
        (
            life.claim.name,
            life.node_name or "-",
            when(report, life.turn, life.claim.pool),
            words.fate(life),
        )
        for life in lives
    ]
    return Table("node", ("NODECLAIM", "NODE", "WHEN", "OUTCOME"), rows, wanted)


def by_workload(outages: Iterable[Outage]) -> list[list[Outage]]:
    """Return the outages of each workload. The workloads with the most replicas come first."""
    groups: dict[Workload, list[Outage]] = {}
    for outage in outages:
        groups.setdefault(outage.workload, []).append(outage)
    return sorted(groups.values(), key=lambda group: (-group[0].replicas, bool(group[0].end)))


def outage_sentence(outages: Sequence[Outage]) -> str:
    """Return a sentence that names the workloads that lose all their replicas."""
    titles = [group[0].workload.title for group in by_workload(outages)]
    if not titles:
        return "No workload loses all its replicas."
    return (
        f"{counted(len(titles), 'workload')} will lose all replicas: {format_name_list(titles, 3)}."
    )


def downtime_headline(report: Report) -> str:
    """Return how many workloads go down, with and without noderotation, or "" if the input has no Pods."""
    comparison = report.comparison
    if not comparison.replicas:
        return ""
    count = comparison.expected.total.workloads_down
    text = f"{counted(count, 'workload') if count else 'No workload'} will go down {period(report)}"
    moved = (comparison.replicas[workload] for workload in comparison.expected.moves)
    stranded = {risk.pod.key for risk in report.risks if risk.code == Reason.NO_SUCCESSOR_POSSIBLE}
    if not count and (lost := sum(all(r.pod.key in stranded for r in own) for own in moved)):
        return f"{counted(lost, 'workload')} can get no new node, and will go down with the present nodes."
    if not count:
        if any(node.last.has_outage for node in report.plan.failed):
            text = f"No further workload will go down {period(report)}"
        text = failed_nodes.conditional(text, report.plan.failed)
    if comparison.expected is comparison.alone:
        return f"{text}."
    return (
        f"{text}, against {comparison.alone.total.workloads_down or 'none'} with Karpenter alone."
    )


def drift_headline(report: Report) -> str:
    """Return how many nodes are Drifted and when they are replaced, or "" if none is Drifted."""
    text = drift_outlook.headline(report.drift)
    affected = (claim for node in report.plan.failed for claim in node.affected)
    if text and any(claim.drifted for claim in affected):
        return f"{text} That assumes that the next attempts succeed."
    lives = (life for each in report.drift for life in each.lives)
    if report.plan.assumed.job_time is None and any(life.counts_on_job for life in lives):
        return f"{text} That assumes that their Jobs finish. If not, see --job-time 1000d."
    return text


def next_image_hint(report: Report) -> str:
    """Return a pointer to ``--new-image`` if the plan is calm only because a NodePool has no drift, or ""."""
    idle = [
        each.pool.name
        for each in report.drift
        if each.claims
        and not each.drifted
        and not report.comparison.expected.pools[each.pool.name].drained
        if each.pool.expire_after is None and (each.policy is None or each.policy.max_age is None)
    ]
    if not idle:
        return ""
    return (
        f"The nodes of NodePool {format_name_list(idle, 2)} never expire, but the next machine image"
        " makes them Drifted. To see what happens then, add --new-image."
    )


def fatal_findings(report: Report) -> Items:
    """Return the problems that prevent all rotations in the report's NodePools."""
    return Items("fatal finding", list(_findings(report, "fatal")), wanted=2, is_urgent=True)


def _findings(report: Report, severity: str) -> Iterator[str]:
    return (words.finding_line(row) for row in report.findings if row.finding.severity == severity)


def late_troubles(report: Report) -> list[tuple[str, words.Trouble]]:
    """Return each cause of late nodes with its NodePool's name. Those with the most nodes come first."""
    late = [
        (pool.pool.name, trouble)
        for pool in report.plan.pools
        for trouble in words.troubles(pool)
        if trouble.fate
    ]
    return sorted(late, key=lambda each: -len(each[1].nodes))


def with_names(advice: str, code: str, life: SimulatedNode) -> str:
    """Return the advice for a cause, with the node's names in place of POOL and NAME."""
    advice = advice.replace("POOL", life.claim.pool)
    name = life.node_name if code == Reason.OPTED_OUT else life.claim.name
    return advice if life.generation else advice.replace("NAME", name)


def late_nodes(report: Report) -> Items:
    """Return why nodes are not rotated in time, each cause with the best change that was tested."""
    rows = [
        f"In NodePool {name}, {trouble.title}, because {trouble.meaning.clause}."
        f" {trouble.tried[0] if trouble.tried else trouble.advice}"
        for name, trouble in late_troubles(report)
    ]
    return Items("cause", rows, wanted=3)


def node_warnings(report: Report, pods: set[str] | None = None) -> Iterator[str]:
    """Yield the plan's warnings about nodes, one for each code. ``pods`` keeps those about these Pods."""
    details: dict[str, list[str]] = {}
    for obstacle in (each for pool in report.plan.pools for each in pool.obstacles):
        is_cause = obstacle.life.cause is not None and obstacle.life.cause.code == obstacle.code
        if not (is_cause if pods is None else pods.isdisjoint(obstacle.pods)):
            detail = with_period(obstacle.detail) if obstacle.detail else ""
            text = f"{obstacle.meaning.sentence} {detail}".rstrip()
            details.setdefault(obstacle.code, []).append(text)
    for code, (first, *rest) in details.items():
        more = f" The same applies to {counted(len(rest), 'more node')}." if rest else ""
        yield f"warning {code}: {first}{more}"


def remarks(
    report: Report, *, complete: bool, pods: set[str] | None = None, settings: bool = False
) -> list[Block]:
    """Return the warnings and the notes. With ``settings``, warnings about the configuration are included."""
    risks = (
        [line for block in risk_blocks(report) for line in block]
        if complete
        else list(risk_summaries(report))
    )
    warnings = [*risks, *node_warnings(report, pods)]
    warnings += _findings(report, "warning") if settings else ()
    return [Items("warning", warnings), *note_lists(report)]


def note_lists(report: Report, wanted: int = 1) -> list[Block]:
    """Return the notes. The one about Jobs is the first to be left out."""
    # A doubt about the plan's pace matters more than remarks on the input.
    in_order = sorted(report.notes, key=lambda note: note.topic != "pace")
    shown_apart = {"overlay", "not running", NEW_NODES}
    notes = [f"note: {n}" for n in in_order if n != JOB_NOTE and n.topic not in shown_apart]
    # The answer to a what-if means nothing unless the user sees how the manifest was understood.
    overlays = [f"note: {note}" for note in report.notes if note.topic == "overlay"]
    return [
        Items("note", overlays, wanted=3, required=min(len(overlays), 1)),
        Items("note", notes, wanted=wanted, is_urgent=True),
        Items("note", [f"note: {JOB_NOTE}"] if JOB_NOTE in report.notes else [], wanted=0),
    ]
