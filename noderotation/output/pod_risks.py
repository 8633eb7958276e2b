"""Describe the Pods that a drain harms, grouped by the kind of harm."""

from collections.abc import Iterator
from datetime import UTC, tzinfo
from itertools import groupby

from hooks.rotation.model.codes import Finding
from noderotation.forecast.check_report import Row
from noderotation.forecast.model.comparison.pod_risks import EXPLANATIONS, PodRisk
from noderotation.forecast.report import Report
from noderotation.forecast.wording import counted, local
from noderotation.output import words
from noderotation.output.members import finding_fields


def describe_risk(risk: PodRisk, time_zone: tzinfo) -> str:
    """Return a sentence that names the Pod and says what is special about it."""
    time = "" if risk.at is None else f" {local(risk.at, time_zone)}"
    return f"Pod {risk.pod.key} {risk.detail}{time}."


def _by_code(report: Report) -> Iterator[tuple[str, list[PodRisk]]]:
    return ((code, list(risks)) for code, risks in groupby(report.risks, lambda risk: risk.code))


def risk_blocks(report: Report) -> Iterator[list[str]]:
    """Yield the lines of one warning for each kind of harm."""
    for code, risks in _by_code(report):
        meaning = EXPLANATIONS[code][0]
        lines = [f"Warning for {counted(len(risks), 'Pod')} ({code}): {meaning.sentence}"]
        lines += [
            f"  {words.claim_and_node(risk.claim.name, risk.claim.node_name)}:"
            f" {describe_risk(risk, report.zone_of(risk.claim.pool))}"
            for risk in risks
        ]
        # The longest advice includes what helps only some of the Pods.
        yield [*lines, f"  What to do: {max((risk.advice for risk in risks), key=len)}"]


def risk_summaries(report: Report) -> Iterator[str]:
    """Yield one warning for each kind of harm, which names only the first Pod."""
    for code, (first, *rest) in _by_code(report):
        more = f" The same applies to {counted(len(rest), 'more Pod')}." if rest else ""
        yield f"warning {code}: {describe_risk(first, report.zone_of(first.claim.pool))}{more}"


def risk_findings(report: Report) -> Iterator[dict[str, object]]:
    """Yield an entry of the JSON member ``findings`` for each Pod and kind of harm."""
    for risk in report.risks:
        meaning = EXPLANATIONS[risk.code][0]
        policy = report.policy_of(risk.claim.pool)
        message = f"{meaning.sentence} {describe_risk(risk, UTC)} {risk.advice}"
        claim, finding = risk.claim, Finding("warning", risk.code, message)
        row = Row(finding, None if policy is None else policy.name, claim.pool)
        yield finding_fields(row, nodeClaim=claim.name, node=claim.node_name, pod=risk.pod.key)
