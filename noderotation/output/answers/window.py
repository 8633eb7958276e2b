"""Answer which nodes are rotated in the next maintenance window."""

from collections import Counter
from collections.abc import Iterator
from datetime import timedelta

from hooks.rotation.model.name_lists import format_name_list
from noderotation.forecast.report import Report
from noderotation.forecast.selection import Selection
from noderotation.forecast.wording import counted, local
from noderotation.output import failed_nodes, words
from noderotation.output.answers import parts
from noderotation.output.layout import Block, Items


def next_window(
    whole: Report, report: Report, selection: Selection, *, complete: bool
) -> Iterator[Block]:
    """Yield the answer to ``--next-window``. ``report`` is the part of ``whole`` that is selected."""
    lives = parts.expected_lives(report)
    expiring = sum(life.missed for life in lives)
    first, *others = list(window_sentences(report, selection))
    by_pool = _rotations_by_pool(report, selection)
    if others:
        nodes = counted(by_pool.total(), "node") if by_pool else "No node"
        first, others = (
            f"{nodes} will be rotated in the next window of each NodePool.",
            [first, *others],
        )
    until = parts.when(report, selection.until, selection.pool or "")
    expiries = f"{counted(expiring, 'node') if expiring else 'No node'} will expire"
    if not expiring:
        end = selection.until or report.plan.until
        at_risk = [node for node in report.plan.failed if node.first_expiry < end]
        expiries = failed_nodes.conditional(expiries, at_risk)
    if by_pool and others:
        first = failed_nodes.conditional(first, report.plan.failed)
    yield f"{first} {expiries} by {until}."
    if drifted := sum(bool(life.drift) for life in lives):
        yield f"By then, Karpenter also replaces {counted(drifted, 'Drifted node')} on its own."
    yield Items("window", others, wanted=5, is_urgent=True)
    if selection.windows and not by_pool:
        yield from _next_rotation(whole, selection)
    if len(by_pool) > 1 and not others:
        counts = ", ".join(f"{name} {count}" for name, count in by_pool.most_common())
        yield Items("line", [f"Rotations in each NodePool: {counts}."], wanted=20)
    yield parts.fatal_findings(report)
    yield parts.node_table(report, words.worst_first(lives), wanted=13)
    yield parts.late_nodes(report)._replace(wanted=1, is_urgent=True)
    if lives and report.comparison.replicas:
        yield parts.outage_sentence(report.comparison.expected.outages)
    yield from parts.remarks(report, complete=complete)
    if not report.plan.pools:
        yield parts.SUGGEST


def window_sentences(report: Report, selection: Selection) -> Iterator[str]:
    """Yield a sentence for each distinct next window of the selected NodePools, earliest first."""
    if not selection.windows:
        if any(each.policy for each in report.plan.pools):
            yield f"No maintenance window opens {parts.period(report)}. Use a longer --for."
        else:
            yield "No RotationPolicy applies, so there is no maintenance window."
        return
    pools: dict[tuple[object, object], list[str]] = {}
    for name, window in sorted(selection.windows.items(), key=lambda item: item[1].start):
        pools.setdefault((window.start, window.end), []).append(name)
    by_pool = _rotations_by_pool(report, selection)
    for names in pools.values():
        window, zone = selection.windows[names[0]], report.zone_of(names[0])
        count = sum(by_pool[name] for name in names)
        state = "open window" if window.start <= report.plan.now else "next window"
        owner = f" of {format_name_list(names, 3)}" if len(pools) > 1 or selection.pool else ""
        end = local(window.end, zone, "%H:%M %Z")
        if window.end - window.start >= timedelta(days=1):
            end = local(window.end, zone, "%a %d %b %H:%M %Z")
        hours = f"{local(window.start, zone, '%a %d %b %H:%M')} to {end}"
        nodes = counted(count, "node") if count else "No node"
        text = f"{nodes} will be rotated in the {state}{owner} ({hours})."
        if count:
            failed = [node for node in report.plan.failed if node.life.claim.pool in names]
            text = failed_nodes.conditional(text, failed)
        if not any(selection.windows[name].capacity for name in names):
            text += " An exclusion or a pause covers that window."
        if window.end > report.plan.until:
            text += " The plan ends before that window closes."
        yield text


def _rotations_by_pool(report: Report, selection: Selection) -> Counter[str]:
    """Count the rotations that start in each NodePool's window. One in progress may have started earlier."""
    windows = selection.windows or {}
    return Counter(
        life.claim.pool
        for life in report.plan.lives
        if life.rotation
        and (window := windows.get(life.claim.pool))
        and window.start <= life.rotation.start < window.end
    )


def _next_rotation(whole: Report, selection: Selection) -> Iterator[str]:
    for life in whole.plan.lives:
        is_ahead = life.rotation is not None and life.rotation.start >= whole.plan.now
        if is_ahead and life.claim.pool in (selection.windows or ()):
            name = words.claim_and_node(life.claim.name, life.node_name)
            start = parts.when(whole, life.turn, life.claim.pool)
            yield f"The next rotation is that of {name} on {start}."
            return
