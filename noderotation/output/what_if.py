"""Sum up a what-if for every output format: what the forecast cannot tell, or else before and after."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Final, NamedTuple

from hooks.rotation.model.name_lists import format_name_list
from noderotation.forecast.report import Report
from noderotation.forecast.what_if import WhatIf
from noderotation.forecast.wording import counted
from noderotation.output import words
from noderotation.output.answers import parts
from noderotation.output.comparison import MEASURES, format_measure
from noderotation.output.layout import GAP, Block, Items, Screen, Table, screen_lines
from noderotation.output.one_screen import fit_to_screen

_LABELS: Final = {
    "workloadsDownForGood": "Workloads that go down for good",
    "fatalFindings": "Problems that stop all rotations",
    "nodesWithoutPolicy": "Nodes without a valid RotationPolicy",
    "overdueNodes": "Nodes that exceed maxAge",
    "driftedNodesLeft": "Drifted nodes that are not replaced",
    **{member: label for _, member, label in MEASURES},
    "driftSeconds": "Time until the last Drifted node is drained",
}
"""The label of each measure, by its JSON member."""
_NEUTRAL: Final = frozenset(
    {"drains", "evictions", "extraNodeSeconds", "driftSeconds", "mostDrainsAtOnce"}
)
"""The measures of cost and pace. Whether less is better depends on what the user wants."""
_REQUIRED_ROWS: Final = 4


class Row(NamedTuple):
    """One measure that the change alters. ``verdict`` is "better", "worse" or ""."""

    label: str
    before: str
    after: str
    verdict: str


@dataclass(frozen=True, slots=True)
class Summary:
    """What every output says about a what-if, before anything else."""

    what_if: WhatIf
    rows: Sequence[Row]
    earlier_answer: str
    """The answer to the user's question without the change, or "" if the rows are that answer."""

    @property
    def doubts(self) -> Sequence[str]:
        """Why the forecast cannot tell. Empty if it can."""
        return self.what_if.doubts

    @property
    def is_worse(self) -> bool:
        """Whether the change does any harm."""
        return bool(self.what_if.stranded or self.what_if.new_findings or self._worse_rows)

    @property
    def _worse_rows(self) -> int:
        return sum(row.verdict == "worse" for row in self.rows)

    @property
    def verdict(self) -> str:
        """The verdict in one word, for scripts."""
        if self.doubts:
            return "cannotTell"
        if any(row.verdict == "better" for row in self.rows):
            return "mixed" if self.is_worse else "better"
        return "worse" if self.is_worse else "same"

    @property
    def headline(self) -> str:
        """The verdict as the first paragraph."""
        if self.doubts:
            return f"Cannot tell: {self.doubts[0]}"
        if self.what_if.stranded:
            return _describe_stranded(self.what_if)
        if self.is_worse and not self._worse_rows:
            gain = "makes some things better, but " if self.verdict == "mixed" else ""
            return f"The change {gain}causes a new warning."
        if self.verdict == "same":
            return (
                "The change alters only cost and pace."
                if self.rows
                else "The change makes no difference to the numbers of this forecast."
            )
        if self.verdict == "mixed":
            return "The change makes some things worse, and others better."
        return f"The change makes things {self.verdict}."

    @property
    def warnings(self) -> list[str]:
        """What must follow the headline."""
        what_if = self.what_if
        if self.doubts:
            stranded = [_describe_stranded(what_if)] if what_if.stranded else []
            return [*stranded, *(f"Also: {text}" for text in self.doubts[1:])]
        if what_if.stranded or self._worse_rows:
            return list(what_if.caveats)
        texts = [words.finding_line(row) for row in what_if.new_findings]
        texts += what_if.caveats
        if not any(each.drifted for each in what_if.after.drift):
            texts.append("No node is Drifted. To compare a rollout too, add --new-image.")
        return texts

    @property
    def details(self) -> list[str]:
        """The warnings, and how the manifests were understood."""
        return [*self.warnings, *self.what_if.changes]

    @property
    def scope(self) -> str:
        """The title of the rows."""
        return "Only what is modelled" if self.doubts else "What changes"

    @property
    def transition(self) -> str:
        """The sentence that introduces the forecast with the change."""
        if self.doubts:
            return "The following leaves out what is not modelled, so do not rely on it."
        return "After the change:"

    def sentences(self) -> list[str]:
        """Return the whole summary without a table."""
        rows = (f"{row.label}: {row.before} before, {row.after} after." for row in self.rows)
        return [self.headline, *self.details, *rows, self.transition]

    def around(self, answer: Sequence[Block], *, complete: bool) -> list[Block]:
        """Return the summary, followed by the usual answer unless that could mislead."""
        if not self.doubts:
            return [*self._blocks(), f"After: {answer[0]}", *answer[1:]]
        return [*self._blocks(), GAP, self.transition, *answer] if complete else self._blocks()

    def before_text(self, answer: str, *, complete: bool) -> str:
        """Like :meth:`around`, for an answer that is already laid out."""
        screen = Screen(unlimited=complete)
        lines = screen_lines(fit_to_screen(self._blocks(), screen), screen)
        if complete or not self.doubts:
            lines += ["", self.transition, answer]
        if complete:
            # The end of a long output is what the user sees first in a terminal.
            lines += ["", self.headline]
        return "\n".join(lines)

    def _blocks(self) -> list[Block]:
        header = self.scope.upper(), "BEFORE", "AFTER", ""
        warnings = self.warnings
        changes = self.what_if.changes
        blocks: list[Block] = [
            self.headline,
            Items("warning", warnings, wanted=3, required=len(warnings[:1])),
            Items("change", changes, wanted=3, required=len(changes[:1])),
            Table(
                "measure",
                header,
                self.rows,
                len(self.rows),
                required=len(self.rows[: max(self._worse_rows, _REQUIRED_ROWS)]),
            ),
        ]
        if self.earlier_answer and not self.doubts:
            blocks.append(f"Before: {self.earlier_answer}")
        return blocks


def summarize(what_if: WhatIf, earlier_answer: str = "") -> Summary:
    """Return the summary of a what-if, with the measures that get worse first."""
    rows = sorted(_rows(what_if), key=lambda row: ("worse", "better", "").index(row.verdict))
    if what_if.doubts:
        rows = [row._replace(verdict="") for row in rows]
    return Summary(what_if, rows, earlier_answer)


def _measures(report: Report) -> Mapping[str, int | timedelta]:
    side = report.comparison.expected
    lives = parts.expected_lives(report)
    drifted = [life.deleted_at for life in lives if life.claim.drifted]
    now = report.plan.now
    ungoverned = {name for name in side.pools if report.policy_of(name) is None}
    return {
        "workloadsDownForGood": len({each.workload for each in side.outages if each.end is None}),
        "fatalFindings": sum(row.finding.severity == "fatal" for row in report.findings),
        "nodesWithoutPolicy": sum(e.claim.pool in ungoverned for e in lives if not e.generation),
        "overdueNodes": sum(life.overdue_cause is not None for life in lives),
        "driftedNodesLeft": drifted.count(None),
        **{member: getattr(side.total, attribute) for attribute, member, _ in MEASURES},
        "driftSeconds": max([now, *filter(None, drifted)]) - now,
    }


def _rows(what_if: WhatIf) -> Iterator[Row]:
    before = _measures(what_if.before)
    after = _measures(what_if.after)
    # These durations leave out what never ends.
    incomparable = set()
    if before["workloadsDownForGood"] != after["workloadsDownForGood"]:
        incomparable.add("downtimeSeconds")
    has_rollouts = before["driftSeconds"] and after["driftSeconds"]
    if not has_rollouts or before["driftedNodesLeft"] != after["driftedNodesLeft"]:
        incomparable.add("driftSeconds")
    for member, label in _LABELS.items():
        old, new = (format_measure(member, side[member]) for side in (before, after))
        if old == new or member in incomparable:
            continue
        verdict = "worse" if _number(after[member]) > _number(before[member]) else "better"
        if member in _NEUTRAL:
            verdict = ""
        # A workload that is gone is not evicted again, which is no improvement.
        if verdict == "worse" or not what_if.stranded:
            yield Row(label, old, new, verdict)


def _number(value: int | timedelta) -> float:
    return value.total_seconds() if isinstance(value, timedelta) else value


def _describe_stranded(what_if: WhatIf) -> str:
    titles = list(dict.fromkeys(each.workload.title for each in what_if.stranded))
    first = what_if.stranded[0]
    return (
        f"The change leaves Pods of {counted(len(titles), 'workload')} without a NodePool, so they go down"
        f" with their nodes: {format_name_list(titles, 2)}. Pod {first.pod.key} {first.why}."
    )


def what_if_fields(summary: Summary | None) -> dict[str, object]:
    """Return the member ``whatIf`` of the plan's JSON object, or no member without a what-if."""
    if summary is None:
        return {}
    what_if = summary.what_if
    stranded = [
        {
            "namespace": each.workload.namespace,
            "kind": each.workload.kind,
            "name": each.workload.name,
            "pod": each.pod.name,
            "message": f"Pod {each.pod.key} {each.why}.",
        }
        for each in what_if.stranded
    ]
    return {
        # Present with a manifest. The other members then describe the cluster after the modelled part of
        # the change.
        "whatIf": {
            # `cannotTell`, `worse`, `mixed`, `better`, or `same` apart from cost and pace.
            "verdict": summary.verdict,
            "message": summary.headline,
            # Messages, like `changes` and `warnings`.
            "cannotTell": what_if.doubts,
            "changes": what_if.changes,
            "warnings": summary.warnings,
            # The Pods that lose their last NodePool.
            "stranded": stranded,
            "before": _measures(what_if.before),
            "after": _measures(what_if.after),
            # The answer to your question without the change.
            "answerBefore": summary.earlier_answer or None,
        }
    }
