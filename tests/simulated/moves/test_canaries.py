"""What a rotation shows about a new revision, and what only looks like evidence."""

from dataclasses import replace
from functools import partial

import pytest

from noderotation.simulator.cluster.karpenter.nodeclaim.conditions import PROVIDER_DRIFT
from tests.support.moves.nights import (
    NEW_IMAGE,
    at,
    at_the_end,
    events,
    night,
    on_own_nodes,
    service,
    with_features,
)
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, POOL
from tests.support.twin.playing import play
from tests.support.twin.timeline import time_of

pytestmark = pytest.mark.long


def test_the_controllers_own_pods_do_not_prove_a_new_image() -> None:
    # The Pod keeps a node of the new image busy long before the window.
    own = service("noderotation", cpu="2500m", after=35 * MINUTE)
    run = night(*on_own_nodes(1), NEW_IMAGE, own)
    (drain,) = run.drains
    (moved,) = at_the_end(run, "Pod", "app-0")
    assert drain.at - time_of(moved) >= 5 * MINUTE


def test_an_edit_of_the_template_that_an_image_follows_is_no_drift_loop() -> None:
    def add_reserve(it: App) -> None:
        it.api.patch("NodePool", POOL, {"spec": {"template": {"spec": {"expireAfter": "1000h"}}}})

    image = NEW_IMAGE._replace(after=HOUR + 8 * MINUTE)
    arrivals = (*on_own_nodes(2), at(5 * MINUTE, add_reserve), image)
    run = play(
        replace(with_features(rotateDrifted=True), arrivals=arrivals, duration=DAY + 3 * HOUR)
    )
    assert events(run, "DriftLoop") == []
    assert {each["status"]["imageID"] for each in at_the_end(run, "NodeClaim")} == {"new-image"}


def test_a_drift_loop_that_follows_an_edit_of_the_template_costs_one_attempt() -> None:
    def edit(it: App) -> None:
        it.api.patch("NodePool", POOL, {"spec": {"template": it.new_version()}})
        drift = partial(it.annotate, key=PROVIDER_DRIFT, value="SecurityGroupDrift")
        it.watch("NodeClaim", "ADDED", drift)

    young = (service(f"app-{n}", cpu="2500m") for n in range(5))
    cluster = with_features(rotateDrifted=True)
    run = play(replace(cluster, arrivals=(*young, at(5 * MINUTE, edit)), duration=5 * HOUR))
    assert len(events(run, "RotationStarted")) == 1
    assert events(run, "DriftLoop")


def test_the_controllers_own_pods_do_not_pass_the_drift_soak() -> None:
    # The new image has a node for 19 hours before the second window.
    own = service("noderotation", cpu="3500m", after=5 * HOUR + 30 * MINUTE)
    arrivals = (*on_own_nodes(3), NEW_IMAGE._replace(after=5 * HOUR + 10 * MINUTE), own)
    cluster = with_features(rotateDrifted=True, drift={"soak": "18h"})
    run = play(replace(cluster, arrivals=arrivals, duration=DAY + 6 * HOUR))
    assert len(events(run, "RotationCompleted")) == 1
