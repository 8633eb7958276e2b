"""Format the result of ``noderotation suggest`` as YAML with a summary, or as JSON."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from forecast.model import causes
from forecast.suggest.drafts import Draft
from forecast.suggest.needs import DEFAULT_WINDOW
from forecast.suggest.problems import MORE_HOURS, Problem
from forecast.suggest.suggestion import Suggestion
from forecast.suggest.tuning import SLOWDOWN
from forecast.wording import counted, local
from hooks.rotation.model.durations import ZERO, format_human_duration
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.policy import DEFAULT_POLICY
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.windows import next_opening, open_occurrence
from noderotation.output.compact_yaml import yaml_line, yaml_lines
from noderotation.output.layout import Screen, printable
from noderotation.output.members import finding_fields, node_fields
from noderotation.output.suggest.manifest import changed_settings, manifest_of
from noderotation.output.words import zone_of

_HEADINGS: Final = {
    "notRotated": "Left to Karpenter",
    "unchanged": "Flags not applied",
    "expires": "Will expire",
    "atRisk": "May expire if rotations are slow",
    "forced": "Forced drain",
}


def policies_yaml(suggestion: Suggestion) -> str:
    """Return the policies as YAML documents."""
    return "\n---\n".join("\n".join(_document(suggestion, draft)) for draft in suggestion.drafts)


def _document(suggestion: Suggestion, draft: Draft) -> Iterator[str]:
    state = " (unchanged)" if draft.policy == draft.origin else ""
    comments = {"metadata:": f"for {format_name_list(draft.names, limit=8)}{state}"}
    if draft.policy.chances < (draft.origin or DEFAULT_POLICY).chances:
        comments["  minRotationChances:"] = "These nodes live through too few windows for more."
    comments["  jobs:"] = _jobs_caveat(draft)
    savings = (suggestion.savings.get(each.pool.name) for each in draft.members)
    comments["  ageThreshold:"] = " ".join(filter(None, savings))
    if not (suggestion.request.window or draft.origin) and draft.policy.windows == (
        DEFAULT_WINDOW,
    ):
        comments["spec:"] = "the default hours; see --days, --start, --end, --timezone"
    for line in yaml_lines(manifest_of(draft.policy, draft.replaced)):
        comment = comments.get(line.partition(":")[0] + ":")
        yield f"{line} # {printable(comment)}" if comment else line


def _jobs_caveat(draft: Draft) -> str:
    pools = [each.pool.name for each in draft.members if each.job_time]
    if not pools or draft.policy.jobs is None:
        return ""
    limit = format_human_duration(draft.policy.jobs.close_before)
    return f"Nodes of {', '.join(pools)} can expire if a Job runs over {limit}."


def summary_text(suggestion: Suggestion) -> str:
    """Return the verdict, the NodePool changes and the unsolved problems, as YAML comments."""
    answer = (
        _verdict(suggestion),
        *_describe_left_out(suggestion),
        *_describe_invalid(suggestion),
        *_describe_edits(suggestion),
        *suggestion.drift,
    )
    lines = [line for text in answer for line in _comment(text)]
    for change in suggestion.changes:
        need = "Required" if change.required else "Optional"
        effect = ". This replaces all nodes" if change.drifts else ""
        warning = f" (warning {change.fixes})" if change.fixes else ""
        heading = _comment(f"{need}, {change.purpose}{warning}{effect}:")
        lines += [] if heading[0] in lines else heading
        lines.append(f"#   {printable(change.command)}")
    alike = defaultdict(list)
    for problem in (each for each in suggestion.problems if each.nodes):
        alike[problem.outcome, problem.code].append(problem)
    by_cause = defaultdict(list)
    for problems in alike.values():
        by_cause[_describe_cause(suggestion, problems)].append(_describe_outcome(problems))
    texts = [" ".join((*outcomes, cause)) for cause, outcomes in by_cause.items()]
    texts += _describe_findings(suggestion)
    if any(each.advice == MORE_HOURS and each.outcome != "forced" for each in suggestion.problems):
        texts.append(MORE_HOURS)
    return "\n".join(
        lines + [line for text in (*texts, *suggestion.notes) for line in _comment(text)]
    )


def _comment(text: str) -> list[str]:
    return Screen().wrap(text, "# ", "#   ")


def _verdict(suggestion: Suggestion) -> str:
    drafts, count = suggestion.drafts, suggestion.expiring
    if not drafts:
        return "No policy can rotate these NodePools."
    nodes = counted(count, "node") if count else "no node"
    is_partial = any(
        each.outcome == "notRotated" and each.pool not in suggestion.spans
        for each in suggestion.problems
    )
    if is_partial or suggestion.request.pools or suggestion.request.skipped_pools:
        nodes += f" of {format_name_list(sorted(suggestion.spans))}"
    outcome = f"{nodes} will expire in the next {_period(suggestion)}"
    if not any(each.is_changed for draft in drafts for each in draft.members):
        is_refused = any(each.outcome == "unchanged" for each in suggestion.problems)
        why = "your flags would make nodes expire" if is_refused else "no tested change is better"
        return f"Keep your current policies: {why}. If you keep them, {outcome}."
    changes = " and the required changes" if _dependent_pools(suggestion) else ""
    today = "your current policies" if any(draft.origin for draft in drafts) else "Karpenter alone"
    text = f"With these policies{changes}, {outcome} ({suggestion.expiring_today} with {today})."
    if count == suggestion.expiring_today and suggestion.is_strengthened:
        text += f" The changes help if rotations take {SLOWDOWN - 1:.0%} longer than usual."
    return text


def _describe_left_out(suggestion: Suggestion) -> Iterator[str]:
    alike = defaultdict(list)
    for each in (each for each in suggestion.problems if not each.nodes):
        advice = "" if each.advice == MORE_HOURS else f" {each.advice}"
        alike[each.outcome, causes.as_sentence(each.meaning) + advice].append(each)
    return (f"{_describe_outcome(problems)} {text}" for (_, text), problems in alike.items())


def _describe_invalid(suggestion: Suggestion) -> Iterator[str]:
    for row in suggestion.findings:
        if row.finding.severity == "fatal" and row.pool is None:
            yield f"Policy {row.policy} is invalid: {causes.with_period(row.finding.message)}"


def _describe_edits(suggestion: Suggestion) -> Iterator[str]:
    """Yield a sentence for each policy that says how it differs from the user's policy."""
    for draft in suggestion.drafts:
        policy, origin = draft.policy, draft.origin
        if origin is None or policy == origin:
            continue
        edits = ["your new hours"] if policy.windows != origin.windows else []
        edits += (f"{k}: {yaml_line(v)}" for k, v in changed_settings(policy, origin).items())
        subject = (
            f"Policy {policy.name} gets"
            if draft.replaced
            else f"New policy {policy.name} for {format_name_list(draft.names)} copies {origin.name}, with"
        )
        yield f"{subject} {', '.join(edits)}."


def _period(suggestion: Suggestion) -> str:
    text, longest = (
        format_human_duration(suggestion.span),
        max(suggestion.spans.values(), default=ZERO),
    )
    if longest <= suggestion.span:
        return text
    return f"{text} (up to {format_human_duration(longest)} where nodes live longer)"


def _dependent_pools(suggestion: Suggestion) -> list[str]:
    return sorted(
        {pool for change in suggestion.changes if change.required for pool in change.pools}
    )


def _describe_outcome(problems: Sequence[Problem]) -> str:
    places = ", ".join(
        f"{counted(len(each.nodes), 'node')} in {each.pool}" if each.nodes else each.pool
        for each in problems
    )
    nodes = [node for each in problems for node in each.nodes]
    if len(nodes) == 1 and not nodes[0].generation:
        places = f"{nodes[0].claim.name} in {problems[0].pool}"
    return f"{_HEADINGS[problems[0].outcome]}: {places}."


def _describe_cause(suggestion: Suggestion, problems: Sequence[Problem]) -> str:
    # This cause often has two outcomes, which leave little room on the line.
    if problems[0].code == Reason.DISRUPTION_NOT_ALLOWED:
        return "A PDB allows no eviction."
    return _late_start(suggestion, problems) or causes.as_sentence(problems[0].meaning)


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
    return f"The first window{opening} opens too late. This happens only once."


def _describe_findings(suggestion: Suggestion) -> Iterator[str]:
    """Yield one sentence with the findings of ``check`` that no optional change has named."""
    named = {(change.fixes, pool) for change in suggestion.changes for pool in change.pools}
    places = defaultdict(list)
    for row in (row for row in suggestion.findings if (row.finding.code, row.pool) not in named):
        code = row.finding.code
        title = f"fatal {code}" if row.finding.severity == "fatal" else code
        places[title].append(row.pool or row.policy or "")
    if places:
        listed = (f"{code} ({', '.join(dict.fromkeys(names))})" for code, names in places.items())
        yield f"Afterwards, run `noderotation check`, which explains these findings: {', '.join(listed)}."


def suggestion_json(suggestion: Suggestion) -> dict[str, object]:
    """Return the JSON object that ``noderotation suggest --output json`` prints."""
    slow = suggestion.slow
    return {
        "at": suggestion.now,
        "until": suggestion.now + suggestion.span,
        "summary": {
            "missed": suggestion.expiring,
            "missedWithoutChanges": suggestion.expiring_today,
            "dependsOnChangesTo": _dependent_pools(suggestion),
        },
        "policies": [manifest_of(draft.policy, draft.replaced) for draft in suggestion.drafts],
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
        "nodePoolChanges": [
            {
                "nodePools": list(change.pools),
                "required": change.required,
                "driftsNodes": change.drifts,
                "message": f"Make this change {change.purpose}.",
                "patch": change.patch,
                "command": change.command,
            }
            for change in suggestion.changes
        ],
        "unsolved": [
            {
                "nodePool": problem.pool,
                "outcome": problem.outcome,
                "reason": problem.code,
                "message": causes.as_sentence(problem.meaning),
                "advice": problem.advice,
                "nodes": [node_fields(n) | {"deadline": n.deadline} for n in problem.nodes],
            }
            for problem in suggestion.problems
        ],
        "findings": [finding_fields(row) for row in suggestion.findings],
        "margin": {
            "provisioningSeconds": slow.provisioning or ZERO,
            "drainSeconds": slow.drain or ZERO,
            "failureRate": slow.failure_rate,
        },
        "notes": [
            *_describe_edits(suggestion),
            *suggestion.drift,
            *filter(None, map(_jobs_caveat, suggestion.drafts)),
            *suggestion.savings.values(),
            *suggestion.notes,
        ],
    }
