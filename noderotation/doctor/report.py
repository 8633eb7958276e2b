"""Prints the results of the checks, and derives the exit status from them."""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from noderotation.console import print_result, print_text
from noderotation.doctor.results import Result, Status
from noderotation.forecast.wording import named_pools
from noderotation.output.layout import SCREEN_HEIGHT, Screen
from noderotation.output.one_screen import Part, one_screen

EXIT_FAILED: Final = 1
EXIT_INCOMPLETE: Final = 3
_LABELS: Final = {
    Status.PASSED: "passed",
    Status.WARNING: "warning",
    Status.FAILED: "FAILED",
    Status.NOT_CHECKED: "not checked",
}
_WIDTH: Final = 13


def print_report(checks: Iterable[Result], output: str, *, everything: bool = False) -> int:
    """Print the problems and a summary, or all results as JSON. Return the exit status.

    With ``everything``, the text has each result as it arrives.
    """
    results = []
    for result in checks:
        results.append(result)
        if output == "text" and everything:
            print_text(result_text(result))
    counts = Counter(result.outcome.status for result in results)
    verdict, status = "passed", 0
    if counts[Status.FAILED]:
        verdict, status = "failed", EXIT_FAILED
    elif counts[Status.NOT_CHECKED]:
        verdict, status = "incomplete", EXIT_INCOMPLETE
    numbers = ", ".join(f"{_LABELS[one].lower()}: {counts[one]}" for one in Status)
    summary = f"Result: {verdict} ({numbers})"
    print_result(
        output,
        {
            # `passed`, `failed` or `incomplete`.
            "result": verdict,
            # The number of checks with each status.
            "summary": {one.value: counts[one] for one in Status},
            "checks": [_as_json(result) for result in results],
        },
        f"\n{summary}" if everything else _problems_text(results, summary),
    )
    return status


def _problems_text(results: Sequence[Result], summary: str) -> str:
    """Return the checks that have not passed, the worst first. A check appears once for all NodePools."""
    screen = Screen()
    parts: list[Part] = []
    for rank, status in enumerate((Status.FAILED, Status.NOT_CHECKED, Status.WARNING), 1):
        by_check = defaultdict(list)
        for result in _by_outcome(each for each in results if each.outcome.status is status):
            by_check[result.check, _gist(result)].append(result)
        for first, *others in by_check.values():
            lines = list(_wrapped(first, others, screen))
            # Even a long refusal must leave the first problem on the screen.
            forms = [lines] if parts else [lines, lines[: SCREEN_HEIGHT - 3]]
            parts.append(Part(rank, forms))
    hint = "Run `noderotation doctor --all` to see the other problems."
    return "\n".join(one_screen([parts, [Part(0, [[summary]])]], screen, hint))


def _by_outcome(results: Iterable[Result]) -> Iterator[Result]:
    """Yield one result for all checks of a NodePool that have the same outcome, such as a missing node."""
    checks = defaultdict(list)
    for result in results:
        checks[result.nodepool, result.outcome].append(result.check)
    for (nodepool, outcome), names in checks.items():
        yield Result(", ".join(names), outcome, nodepool)


def _gist(result: Result) -> tuple[str, str]:
    """Return what tells a result from those of the same check in other NodePools."""
    outcome = result.outcome
    if not result.nodepool:
        return outcome.message, outcome.refusal
    # The names of a NodePool's NodeClaims and Pods contain its own name.
    own_names = re.compile(rf"(?<![a-z0-9]){re.escape(result.nodepool)}(?![a-z0-9])[a-z0-9-]*")
    return own_names.sub("", outcome.fix), own_names.sub("", outcome.refusal)


def _wrapped(first: Result, others: Sequence[Result], screen: Screen) -> Iterator[str]:
    outcome = first.outcome
    yield from screen.wrap(f"{_LABELS[outcome.status]} {_name(first)}: {outcome.message}", "", "  ")
    if pools := [each.nodepool for each in others if each.nodepool]:
        yield from screen.wrap(f"The same applies to {named_pools(pools, 5)}.", "  ")
    for text in _further_texts(first):
        yield from screen.wrap(text, "  ")


def result_text(result: Result) -> str:
    """Return the lines for one result."""
    outcome = result.outcome
    lines = [f"{_LABELS[outcome.status]:<{_WIDTH}}{_name(result)}: {outcome.message}"]
    lines += (f"{'':<{_WIDTH}}{text}" for text in _further_texts(result))
    return "\n".join(lines)


def _name(result: Result) -> str:
    return f"{result.check} ({result.nodepool})" if result.nodepool else result.check


def _further_texts(result: Result) -> Iterator[str]:
    for label, text in (("Response", result.outcome.refusal), ("To do", result.outcome.fix)):
        if text:
            # The text can come from the cluster, and can have several lines.
            yield f"{label}: {' '.join(text.split())}"


def _as_json(result: Result) -> dict[str, object]:
    outcome = result.outcome
    return {
        "check": result.check,
        "nodePool": result.nodepool or None,
        # `passed`, `warning`, `failed` or `notChecked`.
        "status": outcome.status.value,
        "message": outcome.message,
        "refusal": outcome.refusal or None,
        "fix": outcome.fix or None,
    }
