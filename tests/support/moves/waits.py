"""Breaks the image of a workload, and finds out whether the wait for it pages."""

from dataclasses import replace
from datetime import timedelta
from functools import partial

from tests.support.moves.nights import MOVE_FIRST
from tests.support.twin import catalogue
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, MINUTE, Arrival
from tests.support.twin.timeline import OWN_ALARM, Timeline

LONG_LIVED = replace(MOVE_FIRST, lifetime=90 * DAY)


def without_image(name: str, repair: timedelta = 1000 * DAY) -> Arrival:
    """Delete the workload's image from the registry at 00:20, until the repair."""

    def delete(it: App) -> None:
        fault = catalogue.delete_tag(it, name, 1000 * DAY)
        it.after(repair, partial(it.administrator.end, fault))

    return Arrival(name, delete, 20 * MINUTE)


def has_open_page(run: Timeline) -> bool:
    return any(page.alert != OWN_ALARM and page.resolved is None for page in run.pages)
