"""Runs a few clusters of ``make twin``, and shows that its verdict notices harm."""

from __future__ import annotations

import subprocess
import sys
from collections import Counter
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from tests.scenarios.stage import Object
from tests.twin import catalogue, incidents
from tests.twin.clusters import DAY, HOUR, Arrival, Cluster, Setup
from tests.twin.drawing import draw_still_cluster
from tests.twin.measures import (
    BY_DAY,
    FORCED,
    KILLED,
    OUTAGE,
    REPLACED,
    ROTATED,
    measure,
    missed_targets,
)
from tests.twin.playing import play, play_all
from tests.twin.results import result_of
from tests.twin.verdict import breaches

SINGLE = Arrival("single", catalogue.single)
BAD_IMAGE = Arrival("image", partial(incidents.bad_image, repair=9 * DAY), DAY)


@pytest.mark.long
@pytest.mark.slow_except("2")
@pytest.mark.parametrize("seed", [1, 2])
def test_a_random_cluster_keeps_the_rules(seed: int) -> None:
    cluster = draw_still_cluster(seed)
    result = result_of(play_all(cluster))
    assert result.breaches == []
    assert result.value(Setup.NODEROTATION, ROTATED) > 0 == result.value(Setup.ALONE, ROTATED)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rule", "arrivals", "features"),
    [
        ("forced", [Arrival("web", catalogue.autoscaled)], {"safety": {"onLastChance": "Rotate"}}),
        ("killed", [SINGLE, Arrival("job", catalogue.daily_job)], {"jobs": {"enabled": False}}),
        ("expired", [SINGLE], {"suspend": True}),
        (
            "spread",
            [SINGLE, SINGLE._replace(name="other"), BAD_IMAGE],
            {"safety": {"workloadChecks": "Warn"}},
        ),
        ("timing", [SINGLE], {"ageThreshold": "3h"}),
    ],
)
def test_the_verdict_notices_a_setting_that_gives_up_a_rule(
    rule: str, arrivals: list[Arrival], features: Object
) -> None:
    cluster = Cluster(arrivals, features=features)
    found = breaches(play(cluster), play(cluster, Setup.ALONE))
    assert rule in {each.partition(":")[0] for each in found}


def test_karpenter_alone_leaves_a_single_replica_down_until_its_new_node_is_ready() -> None:
    by_day = Cluster([SINGLE])
    by_night = replace(by_day, arrivals=[SINGLE._replace(after=3 * HOUR)])
    results = (measure(play(each, Setup.ALONE)) for each in (by_day, by_night))
    assert [(each[OUTAGE], each[BY_DAY]) for each in results] == [(76, 1), (76, 0)]


def test_equal_sums_are_not_enough_except_for_forced_pods() -> None:
    same = Counter(dict.fromkeys((OUTAGE, BY_DAY, KILLED, FORCED, REPLACED), 2))
    assert len(list(missed_targets(same, same))) == 3
    assert len(list(missed_targets(Counter({FORCED: 2, REPLACED: 1}), same))) == 1


def test_the_verdict_loads_no_logic_of_the_hooks() -> None:
    code = "import sys, tests.twin.measures, tests.twin.verdict; print(*sys.modules)"
    environment = {"PYTHONPATH": str(Path(__file__).parents[2])}
    loaded = subprocess.check_output([sys.executable, "-c", code], env=environment, text=True)
    # The embedded API server takes the names of the custom resources from there.
    assert [name for name in loaded.split() if name.startswith("hooks.")] == ["hooks.names"]
