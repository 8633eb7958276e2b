"""Prints the results of the checks, and derives the exit status from them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import Final

from noderotation.console import print_result, print_text
from noderotation.doctor.results import Result, Status

EXIT_FAILED: Final = 1
EXIT_INCOMPLETE: Final = 3
_LABELS: Final = {
    Status.PASSED: "passed",
    Status.WARNING: "warning",
    Status.FAILED: "FAILED",
    Status.NOT_CHECKED: "not checked",
}
_WIDTH: Final = 13


def print_report(checks: Iterable[Result], output: str) -> int:
    """Print each result as it arrives, or all as JSON at the end. Return the exit status."""
    results = []
    for result in checks:
        results.append(result)
        if output == "text":
            print_text(result_text(result))
    counts = Counter(result.outcome.status for result in results)
    verdict, status = "passed", 0
    if counts[Status.FAILED]:
        verdict, status = "failed", EXIT_FAILED
    elif counts[Status.NOT_CHECKED]:
        verdict, status = "incomplete", EXIT_INCOMPLETE
    print_result(
        output,
        {
            "result": verdict,
            "summary": {one.value: counts[one] for one in Status},
            "checks": [_as_json(result) for result in results],
        },
        f"\nResult: {verdict} ({', '.join(f'{_LABELS[one].lower()}: {counts[one]}' for one in Status)})",
    )
    return status


def result_text(result: Result) -> str:
    """Return the lines for one result."""
    outcome = result.outcome
    name = f"{result.check} ({result.nodepool})" if result.nodepool else result.check
    lines = [f"{_LABELS[outcome.status]:<{_WIDTH}}{name}: {outcome.message}"]
    for label, text in (("Response", outcome.refusal), ("To do", outcome.fix)):
        if text:
            # The text can come from the cluster, and can have several lines.
            one_line = " ".join(text.split())
            lines.append(f"{'':<{_WIDTH}}{label}: {one_line}")
    return "\n".join(lines)


def _as_json(result: Result) -> dict[str, object]:
    outcome = result.outcome
    return {
        "check": result.check,
        "nodePool": result.nodepool or None,
        "status": outcome.status.value,
        "message": outcome.message,
        "refusal": outcome.refusal or None,
        "fix": outcome.fix or None,
    }
