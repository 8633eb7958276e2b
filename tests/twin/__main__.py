"""``make twin``: runs random clusters with Karpenter alone and with noderotation, and compares the runs."""

from __future__ import annotations

import gc
import logging
import sys
from collections import Counter, defaultdict
from functools import partial
from multiprocessing import get_context
from typing import NamedTuple

import click
import structlog

from simulator.cluster.objects import name_of
from tests.twin.clusters import Cluster
from tests.twin.drawing import draw_cluster
from tests.twin.measures import ROTATED, measure, missed_targets, outages
from tests.twin.playing import play
from tests.twin.timeline import Timeline
from tests.twin.verdict import breaches

_ALL = "All clusters"
_FEWEST_TO_COMPARE = 100
"""The sums over fewer clusters are mostly chance, so they are only printed."""


class _Outcome(NamedTuple):
    breaches: list[str]
    ours: Counter[str]
    alone: Counter[str]


def _judge(seed: int, *, exact: bool, story: bool) -> _Outcome:
    cluster = draw_cluster(seed)
    ours, alone = (play(cluster, alone=each, exact=exact) for each in (False, True))
    if story:
        click.echo(f"{cluster}\nWith noderotation:\n{_story(ours)}\nAlone:\n{_story(alone)}")
    return _Outcome(breaches(ours, alone), measure(ours), measure(alone))


def _story(run: Timeline) -> str:
    """Return the run's Events, drains and outages in the order of their times."""
    lines = [
        (first.at, f"{first.obj['reason']}: {first.obj['message']}")
        for first, *_ in run.lives("Event")
    ]
    lines += [(each.at, f"{each}{' expired' * each.expired}") for each in run.drains]
    lines += [
        (
            each.at,
            f"  {name_of(each.pod)} stops{', forced' * each.forced}{', killed' * each.killed}",
        )
        for each in run.stops
    ]
    lines += [(start, f"  {app} is down for {end - start}") for app, (start, end) in outages(run)]
    return "\n".join(
        f"{at:%a %d %H:%M:%S} {text}" for at, text in sorted(lines, key=lambda e: e[0])
    )


def _groups(cluster: Cluster) -> tuple[str, ...]:
    policy = "Random features" if cluster.features else "Default policy"
    drain = "with" if cluster.graceful_drain else "without"
    return _ALL, f"{policy}, {drain} the graceful drain"


@click.command()
@click.option("--seed", "first", default=1, show_default=True, help="The first seed.")
@click.option("--clusters", type=click.IntRange(1), default=300, show_default=True)
@click.option("--rotations", default=0, help="Ignore --clusters, and end after so many rotations.")
@click.option("--jobs", type=click.IntRange(1), help="The number of worker processes.")
@click.option("--exact", is_flag=True, help="Delay no resync. A cluster then takes minutes.")
@click.option("--story", is_flag=True, help="Print what happened in each cluster.")
def main(first: int, clusters: int, rotations: int, jobs: int | None, **flags: bool) -> None:
    """Exit with status 1 if a cluster breaks a rule, or if the sums are not better than Karpenter's."""
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
    logging.disable()
    gc.set_threshold(200_000)
    ours, alone = defaultdict[str, Counter[str]](Counter), defaultdict[str, Counter[str]](Counter)
    seeds, problems = range(first, first + (rotations or clusters)), list[str]()
    with get_context("fork").Pool(jobs, maxtasksperchild=10) as workers:
        for seed, outcome in enumerate(workers.imap(partial(_judge, **flags), seeds), first):
            click.echo(f"seed {seed}: {'; '.join(outcome.breaches) or 'passed'}")
            problems += [f"seed {seed}: {text}" for text in outcome.breaches]
            for group in _groups(draw_cluster(seed)):
                ours[group].update(outcome.ours, Clusters=1)
                alone[group].update(outcome.alone, Clusters=1)
            if 0 < rotations <= ours[_ALL][ROTATED]:
                break
    for group in sorted(ours):
        click.echo(f"\n| {group} | noderotation | Karpenter alone |\n|---|---|---|")
        for name, value in ours[group].items():
            click.echo(f"| {name} | {value:,} | {alone[group][name]:,} |")
    if ours[_ALL]["Clusters"] >= _FEWEST_TO_COMPARE:
        problems += missed_targets(ours[_ALL], alone[_ALL])
    click.echo("\n".join(("", *problems, "FAILED" if problems else "passed")))
    sys.exit(bool(problems))


if __name__ == "__main__":
    main()
