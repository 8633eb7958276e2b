"""Runs a few clusters of ``make twin``, and shows that its verdict notices harm."""

import re
import subprocess
import sys
from collections import Counter
from collections.abc import Callable
from copy import deepcopy
from dataclasses import replace
from datetime import timedelta
from functools import partial
from pathlib import Path

import pytest

from hooks.names import ACTIVE_ROTATION
from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.controllers.conditions import condition_of
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.cluster.store.kinds import NODECLAIMS, NODEPOOLS, NODES
from noderotation.simulator.cluster.store.storage import StoreEvent
from noderotation.simulator.verdict.queries import CLOSED
from tests.support.checkout import ROOT
from tests.support.repository.pages import PAGES, anchors
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.seed_settings import SURGE_ONLY, surge_only
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import (
    DAY,
    EVERY_DAY,
    HOUR,
    MINUTE,
    MONDAY,
    POOL,
    Arrival,
    Cluster,
    Setup,
)
from tests.support.twin.drawing import draw_cluster
from tests.support.twin.measures import (
    BY_DAY,
    EXPIRED,
    FORCED,
    KILLED,
    OUTAGE,
    OVER_MAX_AGE,
    REPLACED,
    RETURNS,
    ROTATED,
    measure,
)
from tests.support.twin.moving_incidents import Symptom
from tests.support.twin.moving_situations import BAD, bad_image, image, late_fault
from tests.support.twin.playing import play, play_all
from tests.support.twin.results import result_of
from tests.support.twin.situations import NEVER, NO_DETACH, NO_SOAK, app, counts, minimal, singles
from tests.support.twin.targets import missed_in_all
from tests.support.twin.timeline import Timeline
from tests.support.twin.verdict import breaches, launch_loops

SINGLE = Arrival("single", catalogue.single)
BAD_IMAGE = Arrival("image", partial(incidents.bad_image, repair=9 * DAY), DAY)


@pytest.mark.long
@pytest.mark.slow_except("4")
@pytest.mark.parametrize("seed", [1, 4])
def test_a_random_cluster_keeps_the_rules(seed: int) -> None:
    cluster = draw_cluster(seed)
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
        ("timing", [SINGLE], {"ageThreshold": "3h"}),
    ],
)
def test_the_verdict_notices_a_setting_that_gives_up_a_rule(
    rule: str, arrivals: list[Arrival], features: Object
) -> None:
    cluster = Cluster(arrivals, features=surge_only(features))
    found = breaches(play(cluster), play(cluster, Setup.ALONE))
    assert rule in {each.partition(":")[0] for each in found}


@pytest.mark.slow
def test_the_verdict_notices_a_bad_image_that_costs_more_nodes_than_the_policy_allows() -> None:
    tolerant = surge_only({"safety": {"failureThreshold": 2}})
    run = play(Cluster([SINGLE, SINGLE._replace(name="other"), BAD_IMAGE], features=tolerant))
    assert broken(run, "spread") == []
    run.cluster = replace(run.cluster, features=surge_only({}))
    assert broken(run, "spread")


def test_karpenter_alone_leaves_a_single_replica_down_until_its_new_node_is_ready() -> None:
    by_day = Cluster([SINGLE])
    by_night = replace(by_day, arrivals=[SINGLE._replace(after=3 * HOUR)])
    results = (measure(play(each, Setup.ALONE)) for each in (by_day, by_night))
    assert [(each[OUTAGE], each[BY_DAY]) for each in results] == [(76, 1), (76, 0)]


def test_equal_sums_are_not_enough_except_for_forced_pods() -> None:
    same = Counter(dict.fromkeys((OUTAGE, BY_DAY, KILLED, FORCED, REPLACED), 2))
    assert len(list(missed_in_all(same, same))) == 3
    assert len(list(missed_in_all(Counter({FORCED: 2, REPLACED: 1}), same))) == 1


def test_the_verdict_loads_no_logic_of_the_hooks() -> None:
    code = (
        "import sys, tests.support.twin.measures, tests.support.twin.verdict; print(*sys.modules)"
    )
    environment = {"PYTHONPATH": str(ROOT)}
    loaded = subprocess.check_output([sys.executable, "-c", code], env=environment, text=True)
    # The embedded API server takes the names of the custom resources from there.
    assert [name for name in loaded.split() if name.startswith("hooks.")] == ["hooks.names"]


def test_each_limit_that_a_rule_names_is_in_the_docs() -> None:
    for path in ROOT.glob("tests/*/twin/*.py"):
        for page, anchor in re.findall(r"(docs/[\w/-]+\.md)#([\w-]+)", path.read_text()):
            assert anchor in anchors(PAGES[Path(page)]), (path.name, page, anchor)


# --- No exemption excuses more than its limit. ---

NO_RUN = Timeline(Cluster(()), (), (), (), pages=(), commands=())
"""Stands for a run in which Karpenter alone has forced no Pod."""
FRIDAY = 4 * DAY
BRIEF = Cluster(
    (), duration=FRIDAY + 15 * HOUR, lifetime=4 * DAY, days=EVERY_DAY, features=SURGE_ONLY
)
"""A node from Monday afternoon has its last window on Friday."""
MOVE_FIRST = surge_only(
    {"strategy": "MoveFirst", "ageThreshold": "calendar", "minRotationChances": 1}
)


def broken(run: Timeline, rule: str) -> list[str]:
    return [each for each in breaches(run, NO_RUN) if each.startswith(f"{rule}: ")]


def edited(run: Timeline, kind: str, edit: Callable[[Object], object]) -> Timeline:
    """Return the run with an edit of every version of the objects of one kind."""
    changes = []
    for change in run.changes:
        obj = change.obj
        if change.resource.kind == kind:
            obj = deepcopy(obj)
            edit(obj)
        changes.append(change._replace(obj=obj))
    deleted = {name_of(drain.claim[0].obj) for drain in run.drains if drain.ours}
    return Timeline(run.cluster, changes, deleted, run.evictions, pages=run.pages, commands=())


def set_drift(claim: Object, **fields: str) -> None:
    if condition := condition_of(claim, "Drifted"):
        condition.update(fields)


def long_job(it: App) -> None:
    it.create("batch/v1", "Job", {"template": it.task(9 * DAY, "10m")})


def suspend(it: App, lasts: timedelta = NEVER) -> None:
    def change(*, value: bool) -> None:
        it.api.patch("RotationPolicy", POOL, {"spec": {"suspend": value}})

    change(value=True)
    it.after(lasts, partial(change, value=False))


@pytest.mark.long
def test_only_healing_on_a_drifted_node_may_delete_a_dead_pod() -> None:
    apps = (app(catalogue.web, cpu=SMALL), app(long_job, 15 * HOUR))
    images = (
        image(13 * HOUR, BAD),
        late_fault(16 * HOUR, Symptom.REJECTS, ["web"]),
        image(17 * HOUR),
    )
    run = play(minimal(*apps, *images, until=18 * HOUR, safety=NO_DETACH))
    assert (counts(run, FORCED, KILLED), breaches(run, NO_RUN)) == ((0, 0), [])
    # The node is still bad and its Pods are dead, but no other image promises a cure.
    no_cure = edited(run, "NodeClaim", partial(set_drift, status="False"))
    assert len(broken(no_cure, "dead")) == 2


@pytest.mark.long
def test_the_drift_deadline_excuses_only_a_job_that_has_outlasted_a_window() -> None:
    arrivals = (*singles(1), app(long_job, 16 * HOUR), image(17 * HOUR, "next"))
    run = play(minimal(*arrivals, until=2 * DAY + 6 * HOUR, drift=NO_SOAK | {"deadline": "24h"}))
    assert (counts(run, KILLED), broken(run, "killed")) == ((1,), [])

    def begin_tonight(pod: Object) -> None:
        pod["metadata"]["creationTimestamp"] = stamp(MONDAY + 2 * DAY)

    assert broken(edited(run, "Pod", begin_tonight), "killed")


@pytest.mark.long
def test_only_a_strategy_without_a_way_back_may_force_a_pod_when_the_registry_fails() -> None:
    outage = app(incidents.registry_outage, FRIDAY)
    cluster = replace(BRIEF, arrivals=[app(catalogue.web, cpu=SMALL), outage])
    run = play(replace(cluster, features=MOVE_FIRST | {"strategy": "Surge"}))
    assert (counts(run, FORCED), broken(run, "forced")) == ((1,), [])
    run.cluster = replace(cluster, features=MOVE_FIRST)
    assert broken(run, "forced")


@pytest.mark.long
def test_only_a_canary_without_a_way_back_may_get_a_good_image_blamed() -> None:
    arrivals = [app(catalogue.unrestartable, repair=NEVER), app(incidents.new_image, DAY)]
    cluster = replace(BRIEF, arrivals=arrivals, features=MOVE_FIRST | {"strategy": "Surge"})
    run = play(replace(cluster, duration=FRIDAY + 3 * HOUR))
    assert run.messages("RotationHalted")
    assert broken(run, "halted") == []
    assert broken(edited(run, "NodeClaim", partial(set_drift, status="False")), "halted")
    run.cluster = replace(run.cluster, features=MOVE_FIRST)
    assert broken(run, "halted")


def overdue(*arrivals: Arrival) -> Timeline:
    """Return a run in which the ``maxAge`` is four days, and the nodes expire three days later."""
    cluster = replace(BRIEF, arrivals=arrivals, duration=8 * DAY + 18 * HOUR, lifetime=7 * DAY)
    return play(replace(cluster, features={"maxAge": "96h"}).with_default_installation())


@pytest.mark.long
def test_a_return_excuses_the_overdue_nodes_of_its_workload_and_no_other_node() -> None:
    tenant = app(catalogue.deleted_tag, repair=NEVER, replicas=2)
    bystander = app(catalogue.single, DAY + 14 * HOUR)
    run = overdue(tenant, bystander, app(suspend, FRIDAY + 12 * HOUR))
    assert counts(run, RETURNS, EXPIRED) == (1, 3)
    (breach,) = broken(run, "overdue")
    (youngest,) = (e for e in run.drains if e.expired and e.claim[0].at > MONDAY + DAY)
    assert str(youngest) in breach


@pytest.mark.long
@pytest.mark.parametrize(("hours", "found"), [(6, 0), (3, 1)], ids=["the window", "its first half"])
def test_a_users_do_not_disrupt_excuses_a_node_only_while_it_lasts(hours: int, found: int) -> None:
    def protect(it: App) -> None:
        incidents.opt_out(it, it.api.find("Node")[0], hours * HOUR)

    stop = app(suspend, FRIDAY + 2 * HOUR, lasts=4 * HOUR)
    run = overdue(*singles(1), app(protect, FRIDAY), stop)
    assert counts(run, OVER_MAX_AGE) > (0,)
    assert len(broken(run, "overdue")) == found


@pytest.mark.long
@pytest.mark.parametrize(
    ("fault", "found"),
    [([SINGLE, BAD_IMAGE], 0), ([app(catalogue.deleted_tag, repair=NEVER)], 1)],
    ids=["a bad image", "a deleted tag"],
)
def test_a_late_start_is_excused_only_if_an_earlier_one_would_have_met_a_bad_image(
    fault: list[Arrival], found: int
) -> None:
    arrivals = [*fault, app(suspend, FRIDAY, lasts=4 * HOUR)]
    run = play(replace(BRIEF, arrivals=arrivals, features=MOVE_FIRST, graceful_drain=True))
    assert counts(run, EXPIRED) == (1,)
    assert len(broken(run, "expired")) == found


@pytest.mark.long
@pytest.mark.parametrize(("crashing", "found"), [(2, 0), (1, 1)], ids=["two", "one"])
def test_it_takes_two_crashing_workloads_to_excuse_an_expiry(crashing: int, found: int) -> None:
    """The policy is suspended, and the crashing Pods have a node of a bad image to themselves."""
    leaks = bad_image(FRIDAY, Symptom.CRASHES)
    victims = (each._replace(after=FRIDAY + 5 * MINUTE) for each in singles(crashing, "1800m"))
    arrivals = [SINGLE, leaks, *victims]
    run = play(replace(BRIEF, arrivals=arrivals, features=surge_only({"suspend": True})))
    assert len(broken(run, "expired")) == found


@pytest.mark.parametrize(
    ("reason", "is_closed", "is_rotating", "found"),
    [
        pytest.param("Underutilized", False, False, 0, id="Karpenter's own loop"),
        pytest.param("Underutilized", True, False, 1, id="of closed nodes"),
        pytest.param("Underutilized", False, True, 1, id="during a rotation"),
        pytest.param("Empty", False, False, 1, id="of nodes that nobody needed"),
    ],
)
def test_launches_after_consolidations_count_if_noderotation_may_have_caused_them(
    reason: str, found: int, *, is_closed: bool, is_rotating: bool
) -> None:
    changes: list[StoreEvent] = []

    def write(resource: Resource, name: str, how: str, **metadata: object) -> None:
        at = MONDAY + len(changes) * timedelta(seconds=1)
        labels = {"karpenter.sh/nodepool": POOL}
        if resource is NODES and (is_closed or name == "old"):
            labels[CLOSED] = "true"
        metadata |= {"name": name, "uid": name, "creationTimestamp": stamp(at), "labels": labels}
        condition = {"type": "DisruptionReason", "status": "True", "reason": reason}
        made = {"metadata": metadata, "status": {"nodeName": name, "conditions": [condition]}}
        changes.append(StoreEvent(len(changes), at, how, resource, made))

    write(NODEPOOLS, POOL, "ADDED", annotations={ACTIVE_ROTATION: "old"} if is_rotating else {})
    write(NODES, "old", "ADDED")
    for name in "abcdef":
        write(NODECLAIMS, name, "ADDED")
        write(NODES, name, "ADDED")
        write(NODECLAIMS, name, "DELETED", deletionTimestamp=stamp(MONDAY))
    run = Timeline(Cluster(()), changes, (), (), pages=(), commands=())
    assert len(list(launch_loops(run))) == found


@pytest.mark.long
def test_a_permanent_blocker_excuses_an_expiry_only_if_the_policy_forces_no_drain() -> None:
    expiring = surge_only({"safety": {"onLastChance": "Expire"}})
    run = play(replace(BRIEF, arrivals=[app(catalogue.protected)], features=expiring))
    assert (counts(run, EXPIRED), broken(run, "expired")) == ((1,), [])
    run.cluster = replace(run.cluster, features=SURGE_ONLY)
    assert len(broken(run, "expired")) == 1


@pytest.mark.long
@pytest.mark.parametrize(("hours", "found"), [(3, 0), (1, 1)], ids=["it lasts", "it ends"])
def test_a_late_obstacle_excuses_the_expiry_of_a_node_that_waited_for_a_forced_drain(
    hours: int, found: int
) -> None:
    def protect(it: App) -> None:
        incidents.opt_out(it, it.api.find("Node")[0], hours * HOUR)

    arrivals = [app(catalogue.protected), app(protect, FRIDAY + 2 * HOUR + 30 * MINUTE)]
    expiring = surge_only({"safety": {"onLastChance": "Expire"}})
    run = play(replace(BRIEF, arrivals=arrivals, features=expiring))
    assert counts(run, EXPIRED) == (1,)
    run.cluster = replace(run.cluster, features=SURGE_ONLY)
    assert len(broken(run, "expired")) == found


@pytest.mark.long
def test_a_forced_move_that_goes_back_pages_before_the_expiry_and_excuses_it() -> None:
    """A protected Pod keeps the node until the end of its last window, and the registry is down by then."""
    outage = app(incidents.registry_outage, FRIDAY, hour=0, days=1)
    arrivals = [app(catalogue.protected), *singles(2, SMALL), outage]
    run = play(replace(BRIEF, arrivals=arrivals, features={}).with_default_installation())
    (expiry,) = (drain for drain in run.drains if drain.expired)
    first, second = (move for move in run.moves if move.returned)
    assert first.failed != second.failed
    page = run.pages[0]
    assert (page.alert, page.at - second.end) == ("NodeRotationMoveReturned", 15 * MINUTE)
    assert page.at < expiry.at
    assert broken(run, "expired") == []
    run.moves.clear()
    assert len(broken(run, "expired")) == 1
