"""Runs the safety soak: ``python -m tests.soak.safety`` plays one world after another."""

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

from tests.soak.safety.judging import Outcome, judge_seed
from tests.soak.safety.known import KNOWN_FAILURES

_BATCH = 1000


def _outcomes(first: int, jobs: int) -> Iterator[Outcome]:
    """Yield the outcome of each seed in order, however many worlds are played at once."""
    if jobs == 1:
        yield from map(judge_seed, count(first))
    with get_context("fork").Pool(jobs) as workers:
        for begin in count(first, _BATCH):
            yield from workers.imap(judge_seed, range(begin, begin + _BATCH))


def _unexpected(seed: int, breaches: list[str]) -> list[str]:
    """Return the problems that fail the soak. As with a strict xfail, a known failure must occur."""
    known = KNOWN_FAILURES.get(seed)
    if known is None:
        return breaches
    if known.explains(breaches):
        click.echo(f"seed {seed}: XFAIL, because {known.cause}")
        return []
    return breaches or ["XPASS(strict): this world now passes. Remove it from KNOWN_FAILURES."]


@click.command()
@click.option("--seed", "first", default=1, show_default=True, help="The first seed.")
@click.option(
    "--rotations", default=10_000, show_default=True, help="End after this many rotations."
)
@click.option(
    "--jobs",
    type=click.IntRange(1),
    default=2,
    show_default=True,
    help="The number of worker processes.",
)
@click.option("--log", is_flag=True, help="Show the hook server's log.")
def main(first: int, rotations: int, jobs: int, *, log: bool) -> None:
    """Play random worlds, and exit with status 1 if one unexpectedly breaks a promise of workload safety."""
    if not log:
        structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
        logging.disable()
    gc.set_threshold(50_000)
    total: Counter[str] = Counter()
    for seed, outcome in enumerate(_outcomes(first, jobs), first):
        problems = _unexpected(seed, outcome.breaches)
        total.update(outcome.counts, breaches=len(problems))
        click.echo("\n  ".join((f"seed {seed}: {total['rotations']} rotations so far", *problems)))
        # The second condition ends a run in which the worlds have stopped rotating.
        if total["rotations"] >= rotations or seed - first >= rotations:
            break
    click.echo("\n".join(f"{what}: {often}" for what, often in sorted(total.items())))
    sys.exit(total["breaches"] > 0 or total["rotations"] < rotations)


main()
