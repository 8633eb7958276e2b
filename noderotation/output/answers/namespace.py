"""Answer what the owners of one namespace must change, so that their workloads survive a drain."""

from collections import defaultdict
from collections.abc import Iterator

from hooks.rotation.model.records import Workload
from noderotation.forecast.report import Report
from noderotation.forecast.wording import counted
from noderotation.output.answers import parts
from noderotation.output.harms import harms_of_workload, seriousness
from noderotation.output.layout import GAP, Block, Items


def one_namespace(report: Report, namespace: str) -> Iterator[Block]:
    """Yield the answer to ``--namespace``. The list is never cut, because a team works through all of it."""
    workloads = _workloads_of(report, namespace)
    if not workloads:
        yield f"Namespace {namespace} is not affected, because no drain moves one of its Pods."
        return
    harms = [(each, harm) for each in workloads for harm in harms_of_workload(report, each)]
    troubled = len({workload for workload, _ in harms})
    verb = "needs" if troubled <= 1 else "need"
    yield (
        f"In namespace {namespace}, {troubled or 'none'} of {counted(len(workloads), 'workload')} {verb}"
        f" a change. {parts.downtime_headline(report)}"
    )
    by_advice = defaultdict(list)
    for _, harm in sorted(harms, key=lambda each: seriousness(each[1])):
        by_advice[harm.code, harm.advice].append(harm.message)
    for (code, advice), cases in by_advice.items():
        yield GAP
        rows = [*cases, f"{advice.removesuffix('.')} ({code})."]
        yield Items("finding", rows, required=len(rows))
    yield GAP
    yield parts.fatal_findings(report)
    yield from parts.note_lists(report)
    if not report.has_policy:
        yield parts.SUGGEST


def _workloads_of(report: Report, namespace: str) -> list[Workload]:
    return [
        workload
        for workload, replicas in report.comparison.replicas.items()
        if workload.namespace == namespace and any(each.claim for each in replicas)
    ]


def change_fields(report: Report, namespace: str) -> list[dict[str, object]]:
    """Return the JSON objects of the changes that the namespace's workloads need."""
    return [
        {
            "kind": workload.kind,
            "name": workload.name,
            "code": harm.code,
            "message": harm.message,
            "advice": harm.advice,
        }
        for workload in _workloads_of(report, namespace)
        for harm in harms_of_workload(report, workload)
    ]
