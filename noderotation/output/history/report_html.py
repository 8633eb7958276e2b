"""Render the output of ``noderotation report`` as one HTML document without scripts, for print or archive."""

from collections import defaultdict

from jinja2 import Environment, PackageLoader, StrictUndefined

from noderotation.console import printable
from noderotation.forecast.history.age_report import AgeReport, Row
from noderotation.forecast.history.node_ages import NOT_RECORDED, RUNNING
from noderotation.output.history.report_text import unknown_sections


def report_html(report: AgeReport) -> str:
    """Return the document. All text is escaped, and control characters are shown as escape sequences."""
    templates = Environment(
        loader=PackageLoader("noderotation.output.history"),
        autoescape=True,
        finalize=lambda value: printable(value) if type(value) is str else value,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    return templates.get_template("report.html").render(
        report=report,
        causes=_by_cause(report),
        period=report.period,
        sections=unknown_sections(report, everything=True),
        without_end={RUNNING, NOT_RECORDED},
    )


def _by_cause(report: AgeReport) -> dict[str, dict[str, list[Row]]]:
    """Return the findings by the summary of their cause, and then by its detail, with "" first."""
    groups: dict[str, dict[str, list[Row]]] = {}
    for row in report.findings:
        if row.cause is not None:
            details = groups.setdefault(row.cause.summary, defaultdict(list, {"": []}))
            details[row.cause.detail].append(row)
    return groups
