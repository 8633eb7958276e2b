"""Runs clusters with the features that have rules of their own, and shows that those rules notice harm."""

from dataclasses import replace

import pytest

from tests.support.seed_settings import SURGE_ONLY, surge_only
from tests.support.twin import catalogue
from tests.support.twin.clusters import DAY, EVERY_DAY, Cluster
from tests.support.twin.feature_rules import load_balancer_faults, lost_last_replicas
from tests.support.twin.measures import OUTAGE, ROTATED
from tests.support.twin.playing import play
from tests.support.twin.situations import app, counts, judged

pytestmark = pytest.mark.long

BRIEF = Cluster((), duration=4 * DAY, lifetime=4 * DAY, days=EVERY_DAY, features=SURGE_ONLY)


def test_each_node_of_a_local_service_waits_for_its_load_balancer() -> None:
    features = surge_only({"surge": {"deregistrationDelay": "3m"}})
    run = judged(replace(BRIEF, arrivals=[app(catalogue.balanced)], features=features))
    assert counts(run, ROTATED, OUTAGE) == (2, 0)
    assert run.messages("DeregistrationSkipped") == []
    run.cluster = replace(
        run.cluster, features=surge_only({"surge": {"deregistrationDelay": "4m"}})
    )
    assert len(list(load_balancer_faults(run))) == 2


def test_replicas_on_one_node_stay_available_only_with_the_setting() -> None:
    plain = replace(BRIEF, arrivals=[app(catalogue.packed)], graceful_drain=True)
    protected = replace(plain, protect_last_replica=True)
    assert counts(judged(protected), ROTATED, OUTAGE) == (1, 0)
    run = play(plain)
    run.cluster = protected
    assert len(list(lost_last_replicas(run))) == 1
