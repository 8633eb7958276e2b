"""Render a rotation forecast as an HTML page or an SVG image.

Jinja escapes all text that comes from the cluster, and the page's Content-Security-Policy allows only the
page's own script to run.
"""

from base64 import b64encode
from collections.abc import Sequence
from hashlib import sha256
from typing import Final

from jinja2 import Environment, PackageLoader, StrictUndefined

from hooks.rotation.reports.events import with_period
from noderotation.console import printable
from noderotation.forecast import drift_outlook
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.plan.plan import Plan
from noderotation.forecast.model.status.pool_status import pool_status_of
from noderotation.forecast.report import Report
from noderotation.forecast.wording import counted, local, roughly
from noderotation.output import failed_nodes, words
from noderotation.output.answers.parts import drift_headline, next_image_hint
from noderotation.output.comparison import measure_rows
from noderotation.output.harms import harms_of
from noderotation.output.layout import Screen
from noderotation.output.what_if import Summary
from noderotation.page import overview
from noderotation.page.findings import first_few, group_by_cause
from noderotation.page.fleet_chart import FleetChart
from noderotation.page.overview import GOOD, WARNING
from noderotation.page.timeline import Timeline

MAX_FUTURE_NODE_ROWS: Final = 500
"""The maximum number of table rows for future nodes. Every node that already exists always gets a row."""
_PICTURE_WIDTH: Final = 1140
_CHARACTER_WIDTH: Final = 8
_PICTURE_COLUMNS: Final = 150
_REASON_COLUMNS: Final = 86
"""The length of a node's reason from which the picture has to be wider."""
_TEMPLATES: Final = Environment(
    loader=PackageLoader("noderotation.page"),
    autoescape=True,
    undefined=StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
)
_TEMPLATES.globals.update(
    words=words,
    failed_nodes=failed_nodes,
    counted=counted,
    local=local,
    roughly=roughly,
    printable=printable,
    Timeline=Timeline,
    with_period=with_period,
    first_few=first_few,
)


def render_html(report: Report, what_if: Summary | None = None, *, live: bool = False) -> str:
    """Return the forecast report as one self-contained HTML document.

    If ``live`` is true, the page's script polls the server of ``noderotation page`` for updates.
    """
    plan, script = report.plan, _TEMPLATES.get_template("page.js").render()
    pools = overview.pool_rows(report)
    level, verdict = overview.verdict(report, pools)
    if level == GOOD and what_if is not None and (what_if.doubts or what_if.is_worse):
        level = WARNING
    drift = drift_headline(report), drift_outlook.advice(report.drift), next_image_hint(report)
    page = _TEMPLATES.get_template("page.html").render(
        report=report,
        plan=plan,
        live=live,
        script_hash=b64encode(sha256(script.encode()).digest()).decode(),
        level=level,
        verdict=verdict,
        pools=pools,
        fleet_chart=FleetChart(plan, pools, report.zone_of()),
        windows=overview.coming_windows(pools),
        measures=measure_rows(report.comparison),
        worst=next(harms_of(report), None),
        drift=" ".join(filter(None, drift)),
        what_if=what_if,
        baseline=drift_outlook.baseline_caveat(report.drift),
        groups=group_by_cause(report, pools),
        id_of=_id_of,
        rows=_row_ids(pools),
        standings={
            p.pool.name: pool_status_of(report.fleet, p.pool, plan.now, p.lives) for p in plan.pools
        },
    )
    return _without_control_characters(page)


def render_svg(plan: Plan, what_if: Summary | None = None) -> str:
    """Return an SVG image with a timeline for each existing node. Future nodes are not drawn."""
    sentences = [] if what_if is None else what_if.sentences()
    preface = [line for text in sentences for line in Screen(_PICTURE_COLUMNS).wrap(text)]
    longest = max(
        (len(words.reason(life)) for life in plan.lives if not life.generation), default=0
    )
    width = _PICTURE_WIDTH + _CHARACTER_WIDTH * max(longest - _REASON_COLUMNS, 0)
    picture = _TEMPLATES.get_template("picture.svg").render(plan=plan, preface=preface, width=width)
    return _without_control_characters(picture)


def _without_control_characters(document: str) -> str:
    """Return the document with escape sequences for what could control a terminal, or reorder the text."""
    return "\n".join(map(printable, document.split("\n")))


def _row_ids(pools: Sequence[overview.PoolRow]) -> dict[SimulatedNode, str]:
    """Return the nodes that get a table row on the page, each mapped to the HTML id of its row."""
    existing = [life for pool in pools for life in pool.plan.lives if not life.generation]
    # In a NodePool without a RotationPolicy, every future node expires, so a row would add nothing.
    future = [
        life for pool in pools if pool.is_selected for life in pool.plan.lives if life.generation
    ]
    future.sort(key=lambda life: (life.turn is None, life.turn))
    shown = (*existing, *words.worst_first(future)[:MAX_FUTURE_NODE_ROWS])
    return {life: _id_of("node", life.claim.name) for life in shown}


def _id_of(kind: str, name: object) -> str:
    """Return an HTML id that depends only on ``name``, so that it survives an update of the live page."""
    return f"{kind}-{sha256(ascii(name).encode()).hexdigest()[:12]}"
