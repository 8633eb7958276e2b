"""The edits with which a user or a tool changes a NodePool's disruption budgets, or their record."""

from collections.abc import Iterator
from functools import cache
from typing import Final

from hooks import names
from tests.support.api.live import Json
from tests.support.search.things import Thing, changed, noted

_OWN_BLOCK: Final = {"nodes": "0", "reasons": ["Drifted"]}


def budgets_in(pool: Thing) -> list[Json]:
    """Return the NodePool's ``spec.disruption.budgets``."""
    budgets: list[Json] = pool.obj["spec"]["disruption"]["budgets"]
    return budgets


@cache
def edits(pool: Thing) -> tuple[tuple[str, Thing], ...]:
    """Return the name of each possible edit, with the NodePool after it."""
    found = [(name, _with_budgets(pool, budgets)) for name, budgets in _lists(budgets_in(pool))]
    if pool.note(names.MANAGED_BUDGETS) is not None:
        for word, value in (("removed", None), ("garbled", "?")):
            damaged = noted(pool, ((names.MANAGED_BUDGETS, value),))
            found.append((f"the record of the budgets is {word}", damaged))
    return tuple((name, edited) for name, edited in found if edited is not pool)


def _lists(budgets: list[Json]) -> Iterator[tuple[str, list[Json]]]:
    timed = [each for each in budgets if "schedule" in each]
    untimed = [each for each in budgets if "schedule" not in each]
    yield "a user appends a drift block", [*budgets, _OWN_BLOCK]
    yield "a user removes the untimed budgets", timed
    yield "a user removes the timed budgets", untimed
    if timed:
        yield "a user copies a timed budget", [timed[-1], *budgets]


def _with_budgets(pool: Thing, budgets: list[Json]) -> Thing:
    return changed(pool, lambda obj: obj["spec"]["disruption"].update(budgets=budgets))
