"""Format the result of ``noderotation suggest`` as YAML with a summary, or as JSON."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from hooks.rotation.model.codes import Code, ObjectCode
from hooks.rotation.model.durations import ZERO, format_human_duration
from hooks.rotation.model.policy import DEFAULT_POLICY
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.governance import specificity
from hooks.rotation.policy.windows import next_opening, open_occurrence
from hooks.rotation.reports.events import with_period
from noderotation.console import printable
from noderotation.forecast.model.engine import causes
from noderotation.forecast.nightly import DEFAULT_WINDOW
from noderotation.forecast.ownership import KUBECTL
from noderotation.forecast.suggest.drafts import Draft
from noderotation.forecast.suggest.problems import MORE_HOURS, Problem
from noderotation.forecast.suggest.steps import Step
from noderotation.forecast.suggest.suggestion import Suggestion
from noderotation.forecast.suggest.tuning import SLOWDOWN
from noderotation.forecast.wording import counted, local, named_pools
from noderotation.output import failed_nodes
from noderotation.output.compact_yaml import yaml_line, yaml_lines
from noderotation.output.comparison import MEASURES, measure_fields, measure_rows
from noderotation.output.layout import Screen, table_lines
from noderotation.output.members import finding_fields, node_fields
from noderotation.output.one_screen import one_screen, paragraph
from noderotation.output.protection import gap_sentences
from noderotation.output.suggest.manifest import (
    Fields,
    changed_settings,
    manifest_of,
    with_inert_parts,
)
from noderotation.output.words import zone_of

_OUTCOMES: Final = {
    "notRotated": "noderotation will not rotate {}",
    "unchanged": "Your flags are not applied to {}",
    "expires": "{} will expire",
    "atRisk": "If rotations are slow or fail, {} may expire",
    "forced": "{} will be drained by force",
}
_GISTS: Final[Mapping[str, str]] = {
    Code.THROUGHPUT_BURST_SHORTFALL: "The windows may be too short for so many nodes of a similar age",
    ObjectCode.KARPENTER_REPLACES_DRIFTED: "Drifted nodes are left to Karpenter's own schedule",
    ObjectCode.DRIFTED_NODES_STAY: "NodePool disruption budgets block the replacement of Drifted nodes",
}
"""The meaning of the findings whose own message does not begin with it."""
_OF_A_GAP: Final = {ObjectCode.DRIFT_OUTSIDE_WINDOWS, ObjectCode.CONSOLIDATION_NOT_PAUSED}
_BENEFITS_SHOWN: Final = 2
_WHOLE_SUMMARY: Final = "Add --all to see the benefits, any nodes at risk, and more advice."


def policies_yaml(suggestion: Suggestion) -> str:
    """Return the policies as YAML documents."""
    return "\n---\n".join("\n".join(_document(suggestion, draft)) for draft in suggestion.drafts)


def policy_manifest(suggestion: Suggestion, draft: Draft) -> Fields:
    """Return the RotationPolicy object of one suggested policy."""
    for original in suggestion.cluster.inputs.policy_manifests:
        if draft.origin and original["metadata"]["name"] == draft.origin.name:
            manifest = manifest_of(draft.policy, original if draft.replaced else None)
            return with_inert_parts(manifest, original)
    return manifest_of(draft.policy)


def _document(suggestion: Suggestion, draft: Draft) -> Iterator[str]:
    pools = named_pools(draft.names)
    if not specificity(draft.policy.selector):
        pools = "every NodePool that no other policy selects"
    comments = {"  nodePoolSelector:": f"for {pools}"}
    comments["metadata:"] = "unchanged" if draft.policy == draft.origin else ""
    if draft.policy.chances < (draft.origin or DEFAULT_POLICY).chances:
        comments["  minRotationChances:"] = "expireAfter is too short for a higher value."
    comments["  jobs:"] = _jobs_caveat(draft)
    savings = _describe_savings(suggestion, draft.names)
    comments["  maxAge:"] = " ".join(savings)
    if not (suggestion.request.hours or draft.origin) and draft.policy.windows == (DEFAULT_WINDOW,):
        comments["spec:"] = "the default hours; see --days, --start, --end, --timezone"
    elif not (suggestion.request.has_zone or draft.origin):
        comments["spec:"] = f"The hours are in {zone_of(draft.policy)}. See --timezone."
    for line in yaml_lines(policy_manifest(suggestion, draft)):
        comment = comments.get(line.partition(":")[0] + ":")
        yield f"{line} # {printable(comment)}" if comment else line


def _describe_savings(suggestion: Suggestion, pools: Iterable[str]) -> Iterator[str]:
    """Yield how to rotate the named NodePools less often. NodePools with the same advice share it."""
    pools_by_advice = defaultdict(list)
    for pool in pools:
        if advice := suggestion.savings.get(pool):
            pools_by_advice[advice].append(pool)
    for advice, names in pools_by_advice.items():
        subject = names[0] if len(names) == 1 else named_pools(names)
        yield f"To rotate {subject} {advice}"


def _jobs_caveat(draft: Draft) -> str:
    pools = [each.pool.name for each in draft.members if each.job_time]
    if not pools or draft.policy.jobs is None:
        return ""
    limit = format_human_duration(draft.policy.jobs.close_before)
    return f"Nodes of {named_pools(pools)} can expire if a Job runs over {limit}."


def verdict_text(suggestion: Suggestion) -> str:
    """Return the benefit and the cost of the policies, as YAML comments."""
    return "\n".join((*_comment(_verdict(suggestion)), *_comparison_lines(suggestion)))


def details_text(suggestion: Suggestion) -> str:
    """Return the changes to policies and NodePools, and the unsolved problems, as YAML comments."""
    return "\n".join(_detail_lines(suggestion, suggestion.steps, _describe_unsolved(suggestion)))


def outlook_text(suggestion: Suggestion) -> str:
    """Return the summary without the steps, for a user who does not take them by hand."""
    details = _detail_lines(suggestion, (), _describe_unsolved(suggestion))
    return "\n".join((verdict_text(suggestion), *details))


def short_outlook(suggestion: Suggestion, height: int) -> list[str]:
    """Return the verdict, the cost, and as many of the problems as fit into ``height`` lines."""
    screen = Screen()
    problems = (
        *_describe_left_out(suggestion),
        *gap_sentences(suggestion.gaps),
        *_describe_unsolved(suggestion),
        *_describe_findings(suggestion),
    )
    parts = [paragraph(0, _verdict(suggestion), screen)]
    parts += (paragraph(2, text, screen) for text in _describe_costs(suggestion))
    parts += (
        paragraph(1, text, screen)._replace(is_required=not n) for n, text in enumerate(problems)
    )
    parts += (paragraph(2, text, screen) for text in (*suggestion.notes, *suggestion.drift))
    return one_screen([parts], screen, "`noderotation suggest --all` shows more.", height)


def _describe_costs(suggestion: Suggestion) -> Iterator[str]:
    costs = "; ".join(
        f"{row.label} {row.alone} -> {row.planned}"
        for row in measure_rows(suggestion.comparison)
        if row.is_cost and row.change
    )
    if costs:
        yield f"Cost in {format_human_duration(suggestion.compared_span)}: {costs}."


def brief_text(suggestion: Suggestion) -> str:
    """Return a summary that omits the benefits and the causes of unsolved problems."""
    texts = (_verdict(suggestion), *_describe_costs(suggestion), _WHOLE_SUMMARY)
    closing = (line for text in texts for line in _comment(text))
    return "\n".join((*_detail_lines(suggestion, suggestion.steps, ()), *closing))


def _detail_lines(
    suggestion: Suggestion, steps: Sequence[Step], unsolved: Sequence[str]
) -> list[str]:
    decisions = (
        # The comparison does not count the gaps, because Karpenter can use them at any time.
        *gap_sentences(suggestion.gaps),
        *_describe_left_out(suggestion),
        *_describe_edits(suggestion),
        *suggestion.drift,
    )
    lines = [line for text in decisions for line in _comment(text)]
    for number, step in enumerate(steps, 1):
        commands = (*step.commands, *git_edits(step))
        lines += _comment(f"{number}. {step.message}{':' if commands else ''}")
        lines += (f"#   {printable(line)}" for line in commands)
    texts = (*unsolved, *_describe_findings(suggestion), *suggestion.notes)
    return lines + [line for text in texts for line in _comment(text)]


def git_edits(step: Step) -> Iterator[str]:
    """Yield a line for each of the step's changes that the user has to commit."""
    for change in step.for_git:
        pools = named_pools(change.pools, len(change.pools))
        place = f"In Git, for {pools} ({change.manager})"
        if change.manager == KUBECTL:
            place = f"Also in the manifest of {pools}"
        yield f"{place}: {yaml_line(change.patch)}"


def _describe_unsolved(suggestion: Suggestion) -> list[str]:
    alike = defaultdict(list)
    for problem in (each for each in suggestion.problems if each.nodes):
        alike[problem.outcome, problem.code].append(problem)
    texts = [_describe_nodes(suggestion, problems) for problems in alike.values()]
    if any(each.advice == MORE_HOURS and each.outcome != "forced" for each in suggestion.problems):
        texts.append(MORE_HOURS)
    return texts


def _comment(text: str) -> list[str]:
    return Screen().wrap(text, "# ", "#   ")


def _comparison_lines(suggestion: Suggestion) -> list[str]:
    """Return a table with the first benefits and all costs, or no lines if no measure changes."""
    comparison = suggestion.comparison
    if comparison.expected.total == comparison.alone.total:
        return []
    # The verdict already has the number of expiries.
    expiries = next(label for attribute, _, label in MEASURES if attribute == "expired")
    rows = [row for row in measure_rows(comparison) if row.label != expiries]
    benefits = [row for row in rows if row.verdict == "better" and not row.is_cost]
    # A new image would drain the nodes of such a NodePool at any hour, which no forecast can count.
    if any(gap.drift for gap in suggestion.gaps.values()):
        benefits = [row for row in benefits if "working hours" not in row.label]
    # What happens to the workloads matters most.
    benefits.sort(key=lambda row: not row.label.startswith("Workloads that"))
    shown = (*benefits[:_BENEFITS_SHOWN], *(row for row in rows if row.is_cost))
    span = format_human_duration(suggestion.compared_span)
    table = table_lines(
        (f"BENEFIT AND COST IN {span}", "NO CHANGE", "SUGGESTED", ""),
        [(row.label, row.alone, row.planned, row.verdict) for row in shown],
        Screen().width - len("# "),
    )
    hours = f" Working hours: {comparison.hours.title}." if "working" in "".join(table) else ""
    scope = "all NodePools"
    if suggestion.request.pools or suggestion.request.skipped_pools:
        scope = named_pools(comparison.expected.pools, 3)
    return [*(f"# {line}" for line in table), *_comment(f"This covers {scope}.{hours}")]


def _verdict(suggestion: Suggestion) -> str:
    forecast = f"{_expiry_verdict(suggestion)} {suggestion.next_image.sentences}".rstrip()
    if not suggestion.failed:
        return forecast
    return f"{failed_nodes.headline(suggestion.failed)} `noderotation plan` says why. {forecast}"


def _expiry_verdict(suggestion: Suggestion) -> str:
    drafts, count = suggestion.drafts, suggestion.expiring
    if not drafts:
        return "No policy can rotate these NodePools."
    if not suggestion.cluster.fleet.claims:
        return "These policies are untested."
    nodes = counted(count, "node") if count else "no node"
    is_partial = any(
        each.outcome == "notRotated" and each.pool not in suggestion.spans
        for each in suggestion.problems
    )
    if is_partial or suggestion.request.pools or suggestion.request.skipped_pools:
        nodes += f" of {named_pools(suggestion.spans)}"
    outcome = f"{nodes} will expire in the next {format_human_duration(suggestion.span)}"
    if (longest := max(suggestion.spans.values(), default=ZERO)) > suggestion.span:
        outcome += f" (up to {format_human_duration(longest)} where nodes live longer)"
    if suggestion.failed:
        outcome += f", but only {failed_nodes.condition(suggestion.failed).lower()}"
    if not any(each.is_changed for draft in drafts for each in draft.members):
        is_refused = any(each.outcome == "unchanged" for each in suggestion.problems)
        why = "your flags would make nodes expire" if is_refused else "no tested change is better"
        return f"Keep your current policies: {why}. If you keep them, {outcome}."
    is_enough = all(step.action == "applyPolicies" for step in suggestion.steps)
    changes = "" if is_enough else " and steps"
    today = f"If you change nothing, {suggestion.expiring_today or 'none'} will."
    text = f"With these policies{changes}, {outcome}. {today}"
    if count == suggestion.expiring_today and suggestion.is_strengthened:
        text += f" The changes help if rotations take {SLOWDOWN - 1:.0%} longer than usual."
    return text


def _describe_left_out(suggestion: Suggestion) -> Iterator[str]:
    alike = defaultdict(list)
    for each in (each for each in suggestion.problems if not each.nodes):
        advice = "" if each.advice == MORE_HOURS else f" {each.advice}"
        alike[each.outcome, causes.as_sentence(each.meaning) + advice].append(each.pool)
    for (outcome, text), pools in alike.items():
        yield f"{_OUTCOMES[outcome].format(named_pools(pools))}. {text}"


def _describe_edits(suggestion: Suggestion) -> Iterator[str]:
    """Yield a sentence for each policy that says how it differs from the user's policy."""
    for draft in suggestion.drafts:
        policy, origin = draft.policy, draft.origin
        if origin is None or policy == origin:
            continue
        edits = ["your new hours"] if policy.windows != origin.windows else []
        edits += (f"{k}: {yaml_line(v)}" for k, v in changed_settings(policy, origin).items())
        subject = (
            f"RotationPolicy {policy.name} gets"
            if draft.replaced
            else f"The new RotationPolicy {policy.name} for {named_pools(draft.names)} is a copy of"
            f" {origin.name}, with"
        )
        yield f"{subject} {', '.join(edits)}."


def _describe_nodes(suggestion: Suggestion, problems: Sequence[Problem]) -> str:
    """Return what happens to the nodes of problems that have the same outcome and cause, and why."""
    first, nodes = problems[0], [node for each in problems for node in each.nodes]
    node, subject, when = nodes[0], counted(len(nodes), "node"), ""
    if len(nodes) == 1 and not node.generation:
        policy = next(d.policy for d in suggestion.drafts if first.pool in d.names)
        subject = f"NodeClaim {node.claim.name}"
        when = local(node.turn, zone_of(policy), " on %a %d %b")
    elif any(each.generation for each in nodes):
        subject = counted(
            len(nodes),
            "future node" if all(n.generation for n in nodes) else "current and future node",
        )
    what = _OUTCOMES[first.outcome].format(f"{subject} of {named_pools(e.pool for e in problems)}")
    details = sorted(
        {h.hazard.detail for n in nodes for h in n.load.hazards if h.hazard.reason == first.code}
    )
    if first.code == Reason.DRAIN_CANNOT_END:
        details = sorted({n.skip_cause.detail for n in nodes if n.skip_cause} - {""})
    why = f"{'for example, ' if details[1:] else ''}{details[0]}" if details else first.meaning
    if first.code == causes.WINDOWS_FULL:
        why = "the maintenance windows are too short to rotate all nodes"
    return f"{what}{when}. {_late_start(suggestion, problems) or causes.as_sentence(why)}"


def _late_start(suggestion: Suggestion, problems: Sequence[Problem]) -> str:
    """Return a sentence if all the nodes expire before their first window, which happens only once."""
    policies = {each.pool.name: d.policy for d in suggestion.drafts for each in d.members}
    times = set()
    for problem in problems:
        if problem.code != causes.NO_WINDOW:
            return ""
        policy = policies[problem.pool]
        first = next_opening(policy.windows, suggestion.now)
        if first is None or open_occurrence(policy.windows, suggestion.now):
            return ""
        if any(node.deadline is None or node.deadline > first for node in problem.nodes):
            return ""
        times.add(local(first, zone_of(policy), "%a %d %b %H:%M %Z"))
    opening = f" ({times.pop()})" if len(times) == 1 else ""
    return f"The first maintenance window{opening} opens too late. This happens only once."


def _describe_findings(suggestion: Suggestion) -> Iterator[str]:
    """Yield the gist of each finding of ``check``."""
    alike = defaultdict(list)
    for row in suggestion.findings:
        # The gap has its own sentence, with the fix.
        if row.pool in suggestion.gaps and row.finding.code in _OF_A_GAP:
            continue
        alike[row.finding.severity, row.finding.code, None if row.pool else row.policy].append(row)
    for (severity, code, policy), rows in alike.items():
        gists = [_GISTS.get(code) or row.finding.message.partition(". ")[0] for row in rows]
        pools = {row.pool for row in rows if row.pool}
        place = named_pools(pools, len(pools)) if pools else f"RotationPolicy {policy}"
        example = (
            f". For example, in {rows[0].pool}" if len(pools) > 1 and len(set(gists)) > 1 else ""
        )
        kind = "Error" if severity == "fatal" else "Warning"
        yield f"{kind} {code} for {place}{example}: {with_period(gists[0])}"
    if alike:
        yield "For the fixes, run `noderotation check` once the policies are applied."


def suggestion_json(suggestion: Suggestion) -> dict[str, object]:
    """Return the JSON object that ``noderotation suggest --output json`` prints."""
    slow = suggestion.slow
    return {
        "at": suggestion.now,
        "until": suggestion.now + suggestion.span,
        "summary": {
            # The number of nodes that still expire under the suggested policies.
            "missed": suggestion.expiring,
            # The number of nodes that expire if you change nothing.
            "missedWithoutChanges": suggestion.expiring_today,
            # The NodePools that you must change.
            "dependsOnChangesTo": sorted(
                {pool for each in suggestion.changes for pool in each.pools}
            ),
        },
        "nextImage": {
            # The time until the last rotation for an image that is released now. Null if the forecast ends
            # before that.
            "secondsByNodePool": dict(suggestion.next_image.times),
            # The number of nodes that those times leave out.
            "blockedNodes": suggestion.next_image.blocked,
            "message": suggestion.next_image.sentences,
        },
        "comparison": {
            "until": suggestion.now + suggestion.compared_span,
            "withoutChanges": measure_fields(suggestion.comparison.alone.total),
            "suggested": measure_fields(suggestion.comparison.expected.total),
        },
        # The RotationPolicies.
        "policies": [policy_manifest(suggestion, draft) for draft in suggestion.drafts],
        # The suggested policy of each NodePool, and when its simulation ends.
        "nodePools": [
            {
                "nodePool": each.pool.name,
                "policy": draft.policy.name,
                "until": suggestion.now + suggestion.spans.get(each.pool.name, ZERO),
            }
            for draft in suggestion.drafts
            for each in draft.members
            if not each.is_skipped
        ],
        "steps": [
            {
                # `changeNodePools`, `install` or `applyPolicies`. The steps are in their order.
                "action": step.action,
                # Always true.
                "required": True,
                "message": ". ".join((step.message, *git_edits(step))),
                "commands": list(step.commands),
                # Always empty, because the chart needs no values.
                "helmValues": {},
            }
            for step in suggestion.steps
        ],
        "nodePoolChanges": [
            {
                "nodePools": list(change.pools),
                # Always true.
                "required": True,
                # Always false.
                "driftsNodes": False,
                "message": f"{change.purpose}.",
                # A JSON merge patch.
                "patch": change.patch,
                "command": change.command,
            }
            for change in suggestion.changes
        ],
        "unsolved": [
            {
                "nodePool": problem.pool,
                # `expires`, `atRisk` (only in the pessimistic forecast), `forced` (drained despite a risk
                # to Pods), `unchanged` (the current policy stays) or `notRotated`.
                "outcome": problem.outcome,
                "reason": problem.code,
                "message": causes.as_sentence(problem.meaning),
                "advice": problem.advice,
                "nodes": [node_fields(n) | {"deadline": n.deadline} for n in problem.nodes],
            }
            for problem in suggestion.problems
        ],
        # What `check` will report even after the required changes to the NodePools.
        "findings": [finding_fields(row) for row in suggestion.findings],
        **failed_nodes.failed_fields(suggestion.failed),
        # The pessimistic values with which the policies are tested.
        "margin": {
            "provisioningSeconds": slow.provisioning or ZERO,
            "drainSeconds": slow.drain or ZERO,
            "failureRate": slow.failure_rate,
        },
        "notes": [
            *gap_sentences(suggestion.gaps),
            *_describe_edits(suggestion),
            *suggestion.drift,
            *filter(None, map(_jobs_caveat, suggestion.drafts)),
            *_describe_savings(suggestion, suggestion.savings),
            *suggestion.notes,
        ],
    }
