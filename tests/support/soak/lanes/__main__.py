"""``python -m tests.support.soak.lanes``: one storm after the other, each on a line with its seed."""

import gc
import logging
import sys
from collections import Counter
from collections.abc import Iterator
from functools import partial
from itertools import count, islice
from multiprocessing import get_context

import click
import structlog

from tests.support.soak.lanes.storm import (
    MOVED,
    WENT_BACK,
    LargeStorm,
    WideStorm,
    moves_first,
    weather,
)

AHEAD = 1000
WIDE = {"small": WideStorm, "large": LargeStorm}


def _storms(
    seeds: Iterator[int], jobs: int, wide: str | None
) -> Iterator[tuple[int, tuple[list[str], Counter[str]]]]:
    """In the order of their seeds, however many are played at once."""
    play = partial(weather, like=WIDE.get(wide or ""))
    if jobs == 1:
        for seed in seeds:
            yield seed, play(seed)
    with get_context("fork").Pool(jobs or None) as players:
        while batch := list(islice(seeds, AHEAD)):
            yield from zip(batch, players.imap(play, batch), strict=True)


@click.command()
@click.option("--seed", "first", default=1, show_default=True, help="The first seed.")
@click.option("--rotations", default=10_000, show_default=True, help="End after so many.")
@click.option("--until", help="End at the first breach of this invariant.")
@click.option("--jobs", default=1, help="So many storms at once; 0: one on each processor.")
@click.option(
    "--move-first/--no-move-first",
    default=None,
    help="Run only the storms with MoveFirst and count only their moves, or run only the others.",
)
@click.option(
    "--wide", type=click.Choice(list(WIDE)), help="Run storms in which lanes share a Deployment."
)
@click.option("--log", is_flag=True, help="Show the hook servers' log.")
def main(
    first: int,
    rotations: int,
    until: str | None,
    jobs: int,
    *,
    move_first: bool | None,
    wide: str | None,
    log: bool,
) -> None:
    """Exit with 1 if an invariant was broken."""
    if not log:
        structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
        logging.disable()
    gc.set_threshold(50_000)
    total: Counter[str] = Counter({MOVED: 0, WENT_BACK: 0})
    goal = MOVED if move_first else "rotations"
    seeds = (seed for seed in count(first) if move_first in {None, moves_first(seed)})
    for seed, (broken, counted) in _storms(seeds, jobs, wide=wide):
        click.echo(f"seed {seed}: ", nl=False)
        total.update(counted, broken=len(broken))
        click.echo("\n  ".join((f"{total[goal]} {goal} so far", *broken)))
        found = until is not None and any(one.startswith(until) for one in broken)
        if found or total[goal] >= rotations or not counted["rotations"]:
            break
    click.echo(", ".join(f"{what}: {often}" for what, often in sorted(total.items())))
    sys.exit(total["broken"] > 0 or total[goal] < rotations)


main()
