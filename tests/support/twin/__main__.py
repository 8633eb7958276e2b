"""``make twin``: runs random clusters with noderotation and with two set-ups of Karpenter, and compares."""

import gc
import logging
import sys
import traceback
from collections.abc import Callable, Sequence
from functools import partial
from itertools import count, islice
from multiprocessing import get_context
from pathlib import Path

import click
import structlog

from noderotation.simulator.cluster.objects import name_of
from tests.support.checkout import ROOT
from tests.support.twin.clusters import Group, Setup
from tests.support.twin.drawing import draw_cluster, group_of, with_good_image
from tests.support.twin.measures import ROTATED, explained_outages
from tests.support.twin.playing import play, play_all
from tests.support.twin.report import report
from tests.support.twin.results import Result, read_results, result_of, sums
from tests.support.twin.targets import missed_targets
from tests.support.twin.timeline import Drain, Timeline

_RESULTS = ROOT / "build" / "twin"


def _judge(seed: int, *, exact: bool, story: bool) -> Result | str:
    """Return the seed's result, or the traceback of an error, which must not end the other seeds' runs."""
    try:
        cluster = draw_cluster(seed)
        runs = play_all(cluster, exact=exact)
        if story:
            stories = (f"{setup.value}:\n{_story(run)}" for setup, run in runs.items())
            click.echo("\n".join((str(cluster), *stories)))
        good = with_good_image(cluster)
        return result_of(runs, None if good is None else play(good, exact=exact))
    except Exception:  # noqa: BLE001
        return f"seed {seed} has no result: {traceback.format_exc()}"


def _story(run: Timeline) -> str:
    """Return the run's Events, moves, drains, outages, pages and commands in the order of their times."""
    lines = [
        (first.at, f"{first.obj['reason']}: {first.obj['message']}")
        for first, *_ in run.lives("Event")
    ]
    lines += [(each.end, f"End of {each}") for each in run.moves]
    lines += [(each.at, f"{each}: {_cause_of(each)}") for each in run.drains]
    lines += [
        (
            each.at,
            f"  {name_of(each.pod)} stops{', forced' * each.forced}{', killed' * each.killed}",
        )
        for each in run.stops
    ]
    lines += [(e.at, f"  A dead Pod of {e.app} is evicted") for e in run.evictions_without_a_move]
    lines += [(each.period.start, f"  {each}") for each in explained_outages(run)]
    lines += [(each.at, f"Page: {each.alert} {each.pool}") for each in run.pages]
    lines += [(each.at, f"The administrator runs: {each.text}") for each in run.commands]
    return "\n".join(
        f"{at:%a %d %H:%M:%S} {text}" for at, text in sorted(lines, key=lambda e: e[0])
    )


def _cause_of(drain: Drain) -> str:
    causes = {
        "rotated": drain.rotated,
        "deleted as an unused successor": drain.ours,
        "expired": drain.expired,
        f"deleted as {drain.disruption}": bool(drain.disruption),
        "deleted by hand": drain.by_hand,
    }
    return next((cause for cause, applies in causes.items() if applies), "removed")


def _run(
    judge: Callable[[int], Result | str],
    seeds: Sequence[int],
    rotations: int,
    jobs: int | None,
    name: str,
) -> tuple[list[Result], list[str]]:
    """Return the results and the errors of the seeds, and save each result as soon as it is known."""
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
    logging.disable()
    gc.set_threshold(200_000)
    _RESULTS.mkdir(parents=True, exist_ok=True)
    path = _RESULTS / f"{name}-{seeds[0]}-{seeds[-1]}.jsonl"
    results: list[Result] = []
    errors: list[str] = []
    click.echo(f"To print the tables of the results so far, run: make twin ARGS=--read={path}")
    with get_context("fork").Pool(jobs, maxtasksperchild=10) as workers, path.open("w") as file:
        for result in workers.imap_unordered(judge, seeds):
            if isinstance(result, str):
                click.echo(result)
                errors.append(result)
                continue
            click.echo(f"seed {result.seed}: {'; '.join(result.breaches) or 'passed'}")
            file.write(result.to_line())
            file.flush()
            results.append(result)
            if 0 < rotations <= sums(results, Setup.NODEROTATION)[ROTATED]:
                break
    return sorted(results, key=lambda result: result.seed), errors


@click.command()
@click.option("--seed", "first", default=1, show_default=True, help="The first seed.")
@click.option("--clusters", type=click.IntRange(1), default=160, show_default=True)
@click.option(
    "--group",
    type=click.Choice([each.value for each in Group]),
    help="Skip the seeds of the other groups.",
)
@click.option("--rotations", default=0, help="Ignore --clusters, and end after so many rotations.")
@click.option("--jobs", type=click.IntRange(1), help="The number of worker processes.")
@click.option("--exact", is_flag=True, help="Delay no resync. A cluster then takes minutes.")
@click.option("--story", is_flag=True, help="Print what happened in each cluster.")
@click.option(
    "--read",
    "files",
    multiple=True,
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="Run nothing, and report the results in this file. A later file replaces a seed's result.",
)
def main(
    *,
    first: int,
    clusters: int,
    group: str | None,
    rotations: int,
    jobs: int | None,
    files: Sequence[Path],
    **flags: bool,
) -> None:
    """Exit with status 1 if a cluster breaks a rule, or if the sums miss a target."""
    errors: list[str] = []
    if files:
        results = read_results(files)
    else:
        wanted = (seed for seed in count(first) if group in {None, group_of(seed).value})
        seeds = list(islice(wanted, rotations or clusters))
        results, errors = _run(partial(_judge, **flags), seeds, rotations, jobs, group or "seeds")
    click.echo("\n".join((*report(results), "")))
    breaches = (f"seed {result.seed}: {text}" for result in results for text in result.breaches)
    problems = [*errors, *breaches, *missed_targets(results)]
    click.echo("\n".join(("", *problems, "FAILED" if problems else "passed")))
    sys.exit(bool(problems))


if __name__ == "__main__":
    main()
