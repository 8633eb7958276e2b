"""Tests which blockers ``onLastChance: Auto`` overrides, and from when."""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

import pytest

from hooks.cluster.errors import OutOfTime, Refused
from hooks.protocol.core import parse_pdb
from hooks.rotation.checks.may_move.hazards import (
    Hazard,
    describe_outlook,
    find_hazards,
    forcible_from,
    is_last_chance,
    job_hazards,
)
from hooks.rotation.checks.may_move.lasting import outlook_of_job
from hooks.rotation.health.shortages import shortages_on
from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.pods import Autoscaler, Budget, Controller, Owner, Pod
from hooks.rotation.model.policy import DEFAULT_POLICY, Safety, Window
from hooks.rotation.model.records import Shortage, Shortages
from hooks.rotation.model.selectors import Selector
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, app, claim, pod, reader_of

HOUR, DAY = 60 * MINUTE, timedelta(days=1)
# NOW is a Sunday at 20:00. The node expires on Monday of the following week at 14:00.
EXPIRY = NOW + 7 * DAY + 18 * HOUR
OLD = claim("old", expire_after=EXPIRY - LAST_WEEK, termination_grace_period=HOUR)
POLICY = replace(DEFAULT_POLICY, windows=(Window("UTC", frozenset({2, 5}), 60, 300),))
LAST_WINDOW = NOW + 5 * DAY + 5 * HOUR
STRICT = Budget("db", "shop", app("db"), never_allows=True, expected=1, created=LAST_WEEK)
SCALER = Autoscaler("db", "shop", "StatefulSet", "db", 3)
CUSTOM = Autoscaler("main", "shop", "Database", "main", 3)
OWNED = Controller(app("db"), 1, owner=Owner("Database", "main"))


def hazards_of(*pods: Pod, wanted: int | Controller = 1, **objects: Any) -> list[Hazard]:
    reader = reader_of(*(pods or [pod("db-0")]), wanted={"db": wanted}, **objects)
    found = find_hazards(reader, Safety(), OLD, NOW) + job_hazards(reader, POLICY, OLD, NOW)
    assert found
    return found


def allowed(*pods: Pod, **objects: Any) -> datetime:
    return forcible_from(hazards_of(*pods, **objects), Safety())


@pytest.mark.parametrize(
    ("changes", "objects", "expected"),
    [
        pytest.param({}, {}, ALWAYS, id="it can never open"),
        pytest.param({"owner": "Cluster db"}, {}, NEVER, id="an operator owns it"),
        pytest.param({"never_allows": False}, {}, NEVER, id="it is only exhausted"),
        pytest.param({}, {"wanted": 2}, NEVER, id="a Pod is missing"),
        pytest.param({}, {"scalers": [SCALER]}, NEVER, id="an autoscaler can add a Pod"),
        pytest.param({}, {"scalers": [replace(SCALER, max_replicas=1)]}, ALWAYS, id="at its limit"),
        pytest.param({}, {"scalers": [replace(SCALER, target_name="db2")]}, ALWAYS, id="another's"),
        pytest.param({}, {"scalers": [replace(CUSTOM, target_name="d")]}, ALWAYS, id="a prefix"),
        pytest.param({}, {"scalers": [CUSTOM], "wanted": OWNED}, NEVER, id="its owner's"),
        pytest.param({}, {"scalers": Refused(403, "forbidden")}, NEVER, id="no permission"),
        pytest.param({"opens_with_more_pods": False}, {"scalers": [SCALER]}, ALWAYS, id="zero"),
        pytest.param({"changed": LAST_WEEK + MINUTE}, {}, ALWAYS, id="it was never open"),
        pytest.param({"created": NOW, "changed": NOW}, {}, NOW + 3 * DAY, id="newer than its Pod"),
        pytest.param({"created": LAST_WEEK, "changed": NOW}, {}, NOW + 3 * DAY, id="open today"),
        pytest.param({"owner": "Db db", "changed": LAST_WEEK}, {}, NOW, id="closed for a week"),
    ],
)
def test_a_pdb_is_lasting_if_it_can_never_open_or_has_been_closed_for_a_week(
    changes: dict[str, Any], objects: dict[str, Any], expected: datetime
) -> None:
    assert allowed(pdbs=[replace(STRICT, **changes)], **objects) == expected


TODAY = NOW.isoformat()
EDIT = {"fieldsV1": {"f:spec": {}}, "time": LAST_WEEK.isoformat()}
STATUS = {"fieldsV1": {"f:status": {}}, "time": TODAY}


@pytest.mark.parametrize(
    ("metadata", "expected"),
    [
        pytest.param({}, ALWAYS, id="never edited"),
        pytest.param({"generation": 2, "managedFields": [EDIT, STATUS]}, ALWAYS, id="edited early"),
        pytest.param({"generation": 2}, NOW + 3 * DAY, id="possibly edited today"),
        pytest.param({"creationTimestamp": TODAY}, NOW + 3 * DAY, id="created today"),
    ],
)
def test_a_rollout_does_not_renew_a_pdb_that_no_number_of_replicas_can_open(
    metadata: dict[str, Any], expected: datetime
) -> None:
    closed = {"type": "DisruptionAllowed", "status": "False", "lastTransitionTime": TODAY}
    identity = {"name": "db", "namespace": "shop", "creationTimestamp": LAST_WEEK.isoformat()}
    pdb = {
        "metadata": identity | {"generation": 1} | metadata,
        "spec": {"maxUnavailable": 0, "selector": {"matchLabels": {"app": "db"}}},
        "status": {"observedGeneration": 2, "expectedPods": 1, "conditions": [closed]},
    }
    assert allowed(pdbs=[parse_pdb(pdb)]) == expected


def test_a_sync_that_runs_out_of_time_concludes_nothing() -> None:
    with pytest.raises(OutOfTime):
        allowed(pdbs=[STRICT], scalers=OutOfTime("late"))


@pytest.mark.parametrize(("owner", "expected"), [("", ALWAYS), ("Cluster db", NOW + 7 * DAY)])
def test_two_pdbs_are_lasting_unless_an_operator_owns_one(owner: str, expected: datetime) -> None:
    assert allowed(pdbs=[STRICT, replace(STRICT, name="all", owner=owner, created=NOW)]) == expected


def test_two_pdbs_have_blocked_only_since_the_second_was_created() -> None:
    first = replace(STRICT, owner="Cluster db", created=LAST_WEEK)
    second = replace(STRICT, name="all", created=NOW - DAY)
    assert allowed(pdbs=[first, second]) == NOW + 6 * DAY


@pytest.mark.parametrize(
    ("protection", "started", "expected"),
    [
        ("true", NOW, ALWAYS),
        ("188h", NOW, ALWAYS),
        ("186h30m", NOW, NEVER),
        ("400h", NOW - 10 * DAY, NEVER),
        ("400h", NEVER, NEVER),
    ],
)
def test_a_protection_is_lasting_only_if_karpenter_would_cut_it_short(
    protection: str, started: datetime, expected: datetime
) -> None:
    assert allowed(pod("db-0", do_not_disrupt=protection, started=started)) == expected


def test_a_degraded_workload_is_lasting_a_week_after_its_last_pod_failed() -> None:
    down = (pod(f"db-{n}", "other", ready=False, ready_since=NOW - n * DAY) for n in (1, 2))
    assert allowed(pod("db-0"), *down, wanted=3) == NOW + 6 * DAY
    assert allowed(pod("db-0"), pod("db-1", "other", ready=False), wanted=3) == NEVER


@pytest.mark.parametrize(
    ("unavailable_since", "expected"),
    [
        pytest.param(LAST_WEEK, NOW, id="a rollout replaced the Pods"),
        pytest.param(NOW, NOW + 6 * DAY, id="the controller noticed later"),
    ],
)
def test_a_shortage_counts_from_the_earlier_of_the_pods_and_their_controller(
    unavailable_since: datetime, expected: datetime
) -> None:
    controller = Controller(app("db"), 3, unavailable_since=unavailable_since)
    down = (pod(f"db-{n}", "other", ready=False, ready_since=NOW - DAY) for n in (1, 2))
    assert allowed(pod("db-0"), *down, wanted=controller) == expected


def test_a_group_of_workloads_is_lasting_a_week_after_the_last_of_them_lost_a_pod() -> None:
    quorum = {"noderotation.io/workload": "quorum"}
    here = pod("a-0", labels={"app": "a", **quorum})
    down = [
        pod(f"{name}-0", "other", ready=False, ready_since=since, labels={"app": name, **quorum})
        for name, since in (("b", LAST_WEEK), ("c", NOW - DAY))
    ]
    reader = reader_of(here, *down, wanted={"a": 1, "b": 1, "c": 1})
    hazards = find_hazards(reader, Safety(), OLD, NOW)
    assert forcible_from(hazards, Safety()) == NOW + 6 * DAY


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        pytest.param({}, NOW, id="a rotation replaced the Pod"),
        pytest.param({"until": NOW - 2 * DAY}, NOW + 6 * DAY, id="the Pod failed later"),
        pytest.param({"missing": 1}, NOW + 6 * DAY, id="a further Pod has failed"),
        pytest.param({"workload": "StatefulSet shop/web"}, NOW + 6 * DAY, id="another workload"),
    ],
)
def test_a_shortage_outlasts_the_rotation_of_its_pods(
    changes: dict[str, Any], expected: datetime
) -> None:
    record = replace(Shortage("StatefulSet shop/db", 2, LAST_WEEK, NOW - DAY), **changes)
    pool = Pool("other", "uid", shortages=Shortages((record,)))
    down = (pod(f"db-{n}", "other", ready=False, ready_since=NOW - DAY) for n in (1, 2))
    assert allowed(pod("db-0"), *down, wanted=3, pools=[pool]) == expected


@pytest.mark.parametrize(
    ("age", "error", "count"), [(DAY, None, 1), (HOUR, None, 0), (DAY, Refused(403, "no"), 0)]
)
def test_a_shortage_is_recorded_if_it_is_known_to_be_a_day_old(
    age: timedelta, error: Refused | None, count: int
) -> None:
    pods = pod("db-0", ready=False, ready_since=NOW - age), pod("db-1", "other"), pod("web-0")
    reader = reader_of(*pods, wanted={"db": 2, "web": 1}, error=error)
    expected = Shortage("StatefulSet shop/db", 1, NOW - age, NOW + HOUR)
    assert list(shortages_on(reader, "old", NOW, NOW + HOUR)) == [expected] * count


@pytest.mark.parametrize("count", [1, 2])
def test_pdbs_that_never_open_do_not_hide_a_degraded_workload(count: int) -> None:
    pdbs = [replace(STRICT, name=f"db-{n}", changed=LAST_WEEK) for n in range(count)]
    down = pod("db-1", "other", ready=False, ready_since=NOW - DAY)
    assert allowed(pod("db-0"), down, wanted=2, pdbs=pdbs) == NOW + 6 * DAY


def test_a_pdb_that_has_closed_over_a_custom_controller_may_be_waiting_for_a_lost_pod() -> None:
    member = pod("db-0", controller_kind="Cluster")
    assert allowed(member, pdbs=[replace(STRICT, changed=NOW - 4 * DAY)]) == NOW + 3 * DAY


def test_a_pdb_that_names_one_member_is_not_expected_to_fail_over() -> None:
    identity = {"statefulset.kubernetes.io/pod-name": "db-0"}
    pdb = replace(STRICT, selector=Selector(tuple(identity.items())))
    pods = pod("db-0", labels={"app": "db", **identity}), pod("db-1", "other")
    assert allowed(*pods, wanted=2, pdbs=[pdb]) == ALWAYS


def test_all_blockers_must_be_lasting() -> None:
    timed = pod("web-0", do_not_disrupt="24h", started=NOW)
    assert allowed(pod("db-0"), timed, pdbs=[STRICT]) == NEVER


@pytest.mark.parametrize(("left", "expected"), [(11 * HOUR, NEVER), (9 * DAY, ALWAYS)])
def test_a_terminating_pod_is_cut_short_only_if_karpenter_would_do_so(
    left: timedelta, expected: datetime
) -> None:
    assert allowed(pod("db-0", deleting=True, ends_by=NOW + left)) == expected


@pytest.mark.parametrize(
    "changes",
    [
        {"ends_by": NOW + HOUR},
        {"ends_by": NEVER},
        {"controller_kind": "DaemonSet"},
        {"phase": "Failed"},
    ],
)
def test_a_terminating_pod_that_a_drain_would_not_harm_is_not_awaited(changes: Any) -> None:
    leaving = pod("db-0", **{"deleting": True, "ends_by": NOW + DAY, **changes})
    assert job_hazards(reader_of(leaving), POLICY, OLD, NOW) == []


def _last_chance(hazards: list[Hazard], grace: timedelta = HOUR) -> datetime | None:
    node = replace(OLD, termination_grace_period=grace)
    minutes = (NOW + n * MINUTE for n in range(0, (EXPIRY - NOW) // MINUTE, 10))
    return next((at for at in minutes if is_last_chance(POLICY, Lane(), node, hazards, at)), None)


def test_the_last_chance_leaves_time_for_the_forced_deletion_inside_the_last_window() -> None:
    lasting = hazards_of(pdbs=[STRICT])
    assert _last_chance(lasting) == LAST_WINDOW + 140 * MINUTE
    assert _last_chance(lasting, 24 * HOUR) == LAST_WINDOW


def test_an_unprotected_job_has_until_the_end_of_the_last_window() -> None:
    assert (
        _last_chance(hazards_of(pod("db-0", restarts_always=False))) == LAST_WINDOW + 220 * MINUTE
    )


def test_a_blocker_that_may_end_has_no_last_chance_and_the_message_says_why() -> None:
    hazards = hazards_of(pdbs=[STRICT], scalers=[SCALER])
    assert _last_chance(hazards) is None
    assert describe_outlook(hazards, POLICY, OLD, NOW) == (
        "noderotation will not force the drain, because HorizontalPodAutoscaler db can add a Pod."
        " If this lasts, Karpenter expires the node"
    )


@pytest.mark.parametrize(
    ("expiry", "expected"),
    [
        pytest.param(None, NOW + 2 * DAY + 9 * HOUR, id="the end of its first window"),
        pytest.param(NOW + 2 * DAY + 18 * HOUR, NOW + 2 * DAY + 5 * HOUR, id="the last window"),
    ],
)
def test_a_job_gets_one_window_after_the_drift_deadline(
    expiry: datetime | None, expected: datetime
) -> None:
    policy = replace(POLICY, rotate_drifted=True, drift_deadline=DAY)
    drifted = replace(
        OLD,
        drifted=True,
        drifted_at=NOW - 3 * DAY,
        expire_after=None if expiry is None else expiry - LAST_WEEK,
    )
    assert outlook_of_job(policy, drifted, NOW, NOW).lasting_from == expected
