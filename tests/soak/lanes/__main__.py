"""``python -m tests.soak.lanes``: one storm after the other, each on a line with its seed."""

from __future__ import annotations

import gc
import logging
import sys
from collections import Counter
from collections.abc import Iterator
from itertools import count
from multiprocessing import get_context

import click
import structlog

from tests.soak.lanes.storm import weather

AHEAD = 1000


def _storms(first: int, jobs: int) -> Iterator[tuple[int, tuple[list[str], Counter[str]]]]:
    """In the order of their seeds, however many are played at once."""
    if jobs == 1:
        yield from enumerate(map(weather, count(first)), first)
    with get_context("fork").Pool(jobs or None) as players:
        for begin in count(first, AHEAD):
            yield from enumerate(players.imap(weather, range(begin, begin + AHEAD)), begin)


@click.command()
@click.option("--seed", "first", default=1, show_default=True, help="The first seed.")
@click.option("--rotations", default=10_000, show_default=True, help="End after so many.")
@click.option("--until", help="End at the first breach of this invariant.")
@click.option("--jobs", default=1, help="So many storms at once; 0: one on each processor.")
@click.option("--log", is_flag=True, help="Show the hook servers' log.")
def main(first: int, rotations: int, until: str | None, jobs: int, *, log: bool) -> None:
    """Exit with 1 if an invariant was broken."""
    if not log:
        structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
        logging.disable()
    gc.set_threshold(50_000)
    total: Counter[str] = Counter()
    for seed, (broken, counted) in _storms(first, jobs):
        click.echo(f"seed {seed}: ", nl=False)
        total.update(counted, broken=len(broken))
        click.echo("\n  ".join((f"{total['rotations']} rotations so far", *broken)))
        found = until is not None and any(one.startswith(until) for one in broken)
        if found or total["rotations"] >= rotations or not counted["rotations"]:
            break
    click.echo(", ".join(f"{what}: {often}" for what, often in sorted(total.items())))
    sys.exit(total["broken"] > 0 or total["rotations"] < rotations)


main()
