"""Renders the demo's HTML page: the output of ``noderotation plan`` before the first window."""

from dataclasses import replace
from typing import Final

from noderotation.forecast.inputs import Note
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.report import build_report
from noderotation.inputs.documents import Document
from noderotation.inputs.snapshot import parse_snapshot
from noderotation.page.document import render_html
from noderotation.simulator.demo import schedule
from noderotation.simulator.demo.run import AT_THE_LATEST, Outcome

_KINDS: Final = frozenset(
    {"RotationPolicy", "NodePool", "NodeClaim", "Node", "Pod", "PodDisruptionBudget", "Deployment"}
)
_NOTE: Final = Note(
    "This plan was made before the demo injected faults and before administrators changed any node."
)


def page(outcome: Outcome) -> str:
    """Return the page, built from the objects as they were when noderotation was installed."""
    then = (schedule.INSTALLED - schedule.BEGIN).total_seconds()
    last = {(c.kind, c.name): c for c in outcome.history if c.at <= then and c.kind in _KINDS}
    read = parse_snapshot(
        Document("the demo", dict(c.object)) for c in last.values() if c.type != "DELETED"
    )
    # The demo's servers are no Pods, so nothing else tells that the graceful drain is there.
    rules = replace(read.fleet.drain_rules, has_settings=True)
    read = replace(read, fleet=replace(read.fleet, graceful_drain=True, drain_rules=rules))
    span = AT_THE_LATEST - schedule.INSTALLED
    made = build_report(read, schedule.INSTALLED, Assumptions(span))
    return render_html(replace(made, notes=[_NOTE, *made.notes]))
