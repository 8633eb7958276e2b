"""Tests that a dead Pod is deleted only if the API server's current objects confirm the request.

The Pod ``web-of-old`` has hung for an hour on the Drifted NodeClaim ``old``, and its PDB refuses evictions.
"""

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from hooks import names
from hooks.cluster.apply import Applier
from hooks.cluster.errors import ClusterError, OutOfTime, Refused, Unavailable
from hooks.cluster.events import EventCache, EventRecorder
from hooks.cluster.reader import ApiReader
from hooks.names import OWN_POLICY
from hooks.protocol.core import parse_pod
from hooks.rotation.model.healing import EVICTION_TIME, Eviction, Healing, Removal
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.records import Workload
from hooks.rotation.model.writes import EvictDeadPod
from hooks.rotation.reports.events import event_about
from hooks.rotation.state.records import to_annotation
from tests.support.api.live import BUDGET, CLAIM, EVENING, POD, POOL, Json, Live
from tests.support.objects.workloads import (
    protected,
    replica,
    set_drifted,
    set_ready,
    with_replicas,
)
from tests.support.objects.world import World, node, nodeclaim, nodepool, uid_of

NOW = datetime.fromisoformat(EVENING)
AN_HOUR_AGO = "2026-11-29T19:00:00Z"
NAME = "web-of-old"
KEY = f"default/{NAME}"
DECIDED = (Eviction("old", Workload("default", "ReplicaSet", "web"), NOW),)
EVENT = event_about(Pool("api", uid_of("api")), "event-1", names.DEAD_POD_EVICTED, "why", NOW)
DELETE = EvictDeadPod(
    pool="api",
    evictions=DECIDED,
    claim="old",
    namespace="default",
    name=NAME,
    uid=uid_of(NAME),
    now=NOW,
    timeout=timedelta(minutes=15),
    event=EVENT,
    removal=Removal.DELETE,
)
NO_PERMISSION = Refused(403, 'User "hooks" cannot delete resource "pods" in API group ""')


def hang(pod: Json, since: str) -> None:
    pod["status"]["conditions"] = [
        {"type": "Ready", "status": "False", "lastTransitionTime": since}
    ]


@pytest.fixture
def live() -> Live:
    claim = nodeclaim("old")
    set_drifted(claim, AN_HOUR_AGO)
    dead = replica("web", "old")
    hang(dead, AN_HOUR_AGO)
    pool = nodepool({names.REPAIR: to_annotation(Healing(DECIDED))})
    world = with_replicas(World(pool, claims=[claim], nodes=[node("old")]), dead)
    budget = {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": "web", "namespace": "default", "generation": 1},
        "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}},
        "status": {"observedGeneration": 1, "disruptionsAllowed": 0, "desiredHealthy": 1},
    }
    return Live(world.live() | {BUDGET: {"default/web": budget}})


def send(live: Live, write: EvictDeadPod = DELETE) -> list[str]:
    """Return the kinds of the writes that land. Nothing about a dead Pod may stop the sync."""
    recorder = EventRecorder(live.api, EventCache())
    assert Applier(live.api, ApiReader(live.api, names.NAMESPACE), recorder).apply([write]) is None
    return [next(iter(each)) for each in live.writes]


def pod_of(live: Live) -> Json:
    return live.objects[POD][KEY]


def owner_of(live: Live) -> Json:
    owner: Json = pod_of(live)["metadata"]["ownerReferences"][0]
    return owner


def notes_of(live: Live) -> Json:
    notes: Json = live.objects[POOL]["api"]["metadata"]["annotations"]
    return notes


def is_deleted(live: Live) -> bool:
    return KEY not in live.objects[POD] or "deletionTimestamp" in pod_of(live)["metadata"]


def failing(verb: str, error: ClusterError) -> Callable[[str, str], None]:
    def fault(called: str, _name: str) -> None:
        if called == verb:
            raise error

    return fault


def test_a_dead_pod_that_its_pdb_keeps_is_deleted_after_the_event(live: Live) -> None:
    assert send(live) == ["event", "delete"]
    assert is_deleted(live)


def test_a_forged_policy_cannot_shorten_the_time_after_which_a_pod_is_dead(live: Live) -> None:
    hang(pod_of(live), "2026-11-29T19:46:00Z")
    assert send(live, replace(DELETE, timeout=timedelta(minutes=1))) == []


CHANGES: dict[str, Callable[[Live], object]] = {
    "it is Ready": lambda live: set_ready(pod_of(live), EVENING),
    "it has time left": lambda live: hang(pod_of(live), "2026-11-29T19:46:00Z"),
    "it has another UID": lambda live: pod_of(live)["metadata"].update(uid=uid_of("another")),
    "it is gone": lambda live: live.objects[POD].clear(),
    "it is on another node": lambda live: pod_of(live)["spec"].update(nodeName="node-new"),
    "it has do-not-disrupt": lambda live: protected(pod_of(live)),
    "it has no controller": lambda live: pod_of(live)["metadata"].pop("ownerReferences"),
    "it belongs to another workload": lambda live: owner_of(live).update(name="db"),
    "its node is not Drifted": lambda live: set_drifted(live.objects[CLAIM]["old"], None),
    "its NodeClaim is gone": lambda live: live.objects[CLAIM].clear(),
    "its node is being rotated": lambda live: notes_of(live).update({names.ACTIVE_ROTATION: "old"}),
    "the NodePool is paused": lambda live: notes_of(live).update(
        {names.FREEZE: "2026-11-30T00:00:00Z"}
    ),
    "the NodePool is gone": lambda live: live.objects[POOL].clear(),
    "no decision is stored": lambda live: notes_of(live).pop(names.REPAIR),
    "the record is damaged": lambda live: notes_of(live).update({names.REPAIR: "{"}),
}


@pytest.mark.parametrize("removal", [Removal.DELETE, Removal.EVICT], ids=["delete", "evict"])
@pytest.mark.parametrize("change", CHANGES)
def test_a_stale_or_forged_request_writes_nothing(
    live: Live, change: str, removal: Removal
) -> None:
    CHANGES[change](live)
    assert send(live, replace(DELETE, removal=removal)) == []


@pytest.mark.parametrize(
    "forged",
    [
        pytest.param(replace(DELETE, evictions=()), id="another record"),
        pytest.param(replace(DELETE, claim="new"), id="another NodeClaim"),
        pytest.param(replace(DELETE, now=NOW + EVICTION_TIME), id="an old decision"),
        pytest.param(
            replace(DELETE, removal=Removal.DETACH), id="a detach that the policy forbids"
        ),
    ],
)
def test_a_request_that_differs_from_the_stored_decision_writes_nothing(
    live: Live, forged: EvictDeadPod
) -> None:
    assert send(live, forged) == []


def test_a_pod_that_can_be_evicted_is_not_deleted(live: Live) -> None:
    live.objects[BUDGET]["default/web"]["spec"]["unhealthyPodEvictionPolicy"] = "AlwaysAllow"
    assert send(live) == []
    assert send(live, replace(DELETE, removal=Removal.EVICT)) == ["event", "evict"]


def test_a_pod_that_is_ready_between_two_crashes_is_not_deleted(live: Live) -> None:
    ended = {
        "exitCode": 137,
        "startedAt": "2026-11-29T19:50:00Z",
        "finishedAt": "2026-11-29T19:58:00Z",
    }
    container = {
        "name": "app",
        "restartCount": 8,
        "state": {"running": {"startedAt": "2026-11-29T19:59:00Z"}},
        "lastState": {"terminated": ended | {"reason": "OOMKilled"}},
    }
    pod_of(live)["status"]["containerStatuses"] = [container]
    set_ready(pod_of(live), "2026-11-29T19:59:00Z")
    assert send(live) == []
    hang(pod_of(live), EVENING)
    assert send(live) == ["event", "delete"]


def test_a_pod_that_turns_ready_after_the_read_is_not_deleted(live: Live) -> None:
    def recover(verb: str, _name: str) -> None:
        if verb == "delete pods":
            set_ready(pod_of(live), EVENING)
            live.touch(pod_of(live))

    live.fault = recover
    assert send(live) == ["event"]
    assert not is_deleted(live)


@pytest.mark.parametrize(
    "read", ["get pods", "get nodepools", "get nodeclaims", "list poddisruptionbudgets"]
)
def test_a_failed_read_deletes_nothing(live: Live, read: str) -> None:
    live.fault = failing(read, Unavailable("no answer"))
    assert send(live) == []


def test_a_refused_deletion_does_not_stop_the_sync(live: Live) -> None:
    live.fault = failing("delete pods", NO_PERMISSION)
    assert send(live) == ["event"]


# --- The dry run. ---


def denial(live: Live) -> str:
    return ApiReader(live.api, names.NAMESPACE).deletion_denial(parse_pod(pod_of(live)))


def test_the_dry_run_of_a_deletion_deletes_nothing(live: Live) -> None:
    assert denial(live) == ""
    assert not is_deleted(live)


@pytest.mark.parametrize(
    ("error", "words"),
    [
        (NO_PERMISSION, f"lacks the permission to delete Pods (ClusterRole {names.DETACH_ROLE})"),
        (Refused(403, "denied by the policy keep-pods"), "an admission webhook or policy denies"),
        (Unavailable("failed calling webhook"), "an admission webhook or policy denies"),
    ],
)
def test_the_dry_run_says_why_a_pod_cannot_be_deleted(
    live: Live, error: ClusterError, words: str
) -> None:
    live.fault = failing("try delete pods", error)
    assert words in denial(live)


def test_a_pod_that_is_ready_between_two_crashes_is_not_reported_as_kept(live: Live) -> None:
    live.fault = failing(
        "try delete pods", Refused(403, f"{OWN_POLICY}pod-deletions' denied request")
    )
    assert denial(live) == ""


def test_a_dry_run_without_time_is_no_denial(live: Live) -> None:
    live.fault = failing("try delete pods", OutOfTime("late"))
    with pytest.raises(OutOfTime):
        denial(live)
