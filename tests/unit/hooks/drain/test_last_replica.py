"""With protectLastReplica, a drain keeps one Pod of a Deployment with several replicas."""

from itertools import permutations

import pytest

from hooks import names
from hooks.cluster.errors import ClusterError
from tests.support.api.live import NODE, Json
from tests.support.drain.replicas import Replicas

TIMEOUT = 600


def tainted(key: str) -> Json:
    return {"spec": {"taints": [{"key": key, "effect": "NoSchedule"}]}}


def waiting() -> Replicas:
    """Return a Deployment whose Pod ``a`` is kept, after ``b`` was evicted from the same node."""
    app = Replicas("n1", "n1")
    app.cordon("n1")
    assert app.denied("ab") == "a"
    app.terminate("b")
    return app


@pytest.mark.parametrize("order", ["".join(each) for each in permutations("abc")])
def test_the_same_pod_is_kept_in_any_order_and_without_a_cordon(order: str) -> None:
    app = Replicas("n1", "n1", "n1")
    spec = app.deployment["spec"]
    assert app.denied(order * 2) == "aa"
    assert app.deployment["spec"] == spec
    assert names.DRAIN_RESTARTED_AT not in app.deployment["metadata"]["annotations"]
    assert (app.events, len(app.writes)) == ([names.DRAIN_LAST_REPLICA], 2)


@pytest.mark.parametrize(
    ("node", "denied"),
    [
        ({"spec": {"unschedulable": True}}, "a"),
        (tainted(names.DISRUPTED_TAINT), "a"),
        (tainted("ToBeDeletedByClusterAutoscaler"), "a"),
        (tainted("aws-node-termination-handler/spot-itn"), "a"),
        ({"metadata": {"name": "n2", "deletionTimestamp": "2026-11-29T20:00:00Z"}}, "a"),
        (tainted("dedicated"), ""),
    ],
)
def test_a_pod_on_a_draining_node_is_no_replacement(node: Json, denied: str) -> None:
    app = Replicas("n1", "n2")
    app.node("n2").update(node)
    assert app.denied("a") == denied


def test_a_pod_whose_node_is_gone_is_not_kept() -> None:
    app = Replicas("n1", "n2")
    del app.live.objects[NODE]["n1"]
    assert app.denied("b") == "b"


@pytest.mark.parametrize(("first", "second"), ["ab", "ba"])
def test_a_second_drain_begins_before_the_first_eviction_shows(first: str, second: str) -> None:
    app = Replicas("a", "b")
    app.cordon(first)
    assert app.allows(first)
    app.cordon(second)
    assert not app.allows(second)


@pytest.mark.parametrize("spec", [{}, {"strategy": {"type": "Recreate"}}, {"paused": True}])
def test_the_wait_ends_when_a_pod_is_available_elsewhere(spec: Json) -> None:
    app = waiting()
    app.deployment["spec"] |= {"minReadySeconds": 20, **spec}
    app.add("c", "n2", ready=False)
    app.wait(60)
    assert not app.allows("a")
    app.set_ready("c")
    app.wait(19)
    assert not app.allows("a")
    app.wait(1)
    assert app.allows("a")


@pytest.mark.parametrize(("owner", "allowed"), [("single-new", True), ("single-canary-1", False)])
def test_only_replica_sets_of_the_same_deployment_count(owner: str, *, allowed: bool) -> None:
    app = waiting()
    app.add("c", "n2")
    app.pod("c")["metadata"]["ownerReferences"][0] |= {"name": owner, "uid": "another"}
    assert app.allows("a") is allowed


@pytest.mark.parametrize(
    ("own", "seconds"), [({}, TIMEOUT), ({names.DRAIN_ROLLOUT_TIMEOUT: "5s"}, 5)]
)
def test_the_timeout_survives_restarts(own: Json, seconds: int) -> None:
    app = waiting()
    app.deployment["metadata"]["annotations"] |= own
    app.wait(seconds - 1)
    assert not app.allows("a")
    for pause in (1, 1800):
        app.wait(pause)
        assert app.allows("a")
    assert app.events == [names.DRAIN_LAST_REPLICA, names.DRAIN_TIMEOUT]


@pytest.mark.parametrize(("seconds", "allowed"), [(3599, True), (3600, False)])
def test_a_drain_an_hour_after_the_timeout_waits_again(seconds: int, *, allowed: bool) -> None:
    app = waiting()
    app.wait(TIMEOUT + seconds)
    assert app.allows("a") is allowed


def test_the_timeout_survives_the_eviction_of_a_pod_that_has_just_become_the_kept_pod() -> None:
    app = Replicas("n1", "n1")
    for _ in range(4):
        assert not app.allows("a")
        app.wait(10)
    assert app.deployment["metadata"]["annotations"][names.DRAIN_KEPT_POD].startswith("uid-b ")
    app.terminate("b")
    assert not app.allows("a")
    app.wait(TIMEOUT - 41)
    assert not app.allows("a")
    app.wait(1)
    assert app.allows("a")


def test_the_timeout_survives_a_tool_that_removes_the_annotation() -> None:
    app = Replicas("n1", "n1")
    webhook = app.webhook()
    app.terminate("b")
    for _ in range(2):
        assert not app.allows("a", webhook)
        del app.deployment["metadata"]["annotations"][names.DRAIN_KEPT_POD]
        app.wait(TIMEOUT / 2)
    assert app.allows("a", webhook)


@pytest.mark.parametrize(
    "text",
    [
        "",
        "? ? ? ?",
        "uid-a since=x",
        "uid-a since=9999-01-01T00:00:00Z changed=9999-01-01T00:00:00Z",
    ],
)
def test_an_invalid_annotation_is_replaced(text: str) -> None:
    app = Replicas("n1", "n1")
    app.deployment["metadata"]["annotations"][names.DRAIN_KEPT_POD] = text
    assert app.denied("ba") == "a"
    app.terminate("b")
    app.wait(TIMEOUT)
    assert app.allows("a")


def test_an_abandoned_drain_does_not_use_up_the_timeout_of_the_next() -> None:
    app = waiting()
    app.wait(10)
    app.add("c", "n1")
    app.wait(2 * TIMEOUT)
    assert app.allows("c")
    app.terminate("c")
    assert not app.allows("a")


@pytest.mark.parametrize("other", ["n1", "n2"], ids=["one-pod-at-a-time", "only-cordoned"])
def test_a_pod_that_is_not_being_evicted_is_kept_instead(other: str) -> None:
    app = Replicas("n1", other)
    app.cordon("n1", other)
    for _ in range(8):
        assert not app.allows("a")
        app.wait(5)
    assert app.denied("ba") == "b"


def test_a_drain_that_a_pdb_blocks_is_neither_denied_nor_recorded_after_the_timeout() -> None:
    app = Replicas("n1", "n1")
    for _ in range(TIMEOUT // 10):
        assert app.denied("ab")
        app.wait(10)
    before = app.deployment
    assert (app.denied("ab"), app.deployment) == ("", before)


@pytest.mark.parametrize(("other", "denied"), [("n1", ""), ("n2", "b")])
def test_no_pod_is_kept_on_an_interrupted_node(other: str, denied: str) -> None:
    app = Replicas("n1", other)
    app.node("n1").update(tainted("aws-node-termination-handler/spot-itn"))
    assert app.denied("ab") == denied


def test_the_exceptions_read_and_write_nothing_more() -> None:
    for settings in ({"PROTECT_LAST_REPLICA": "false"}, {"ENABLED_ANNOTATION": "example.com/on"}):
        app = Replicas("n1", "n1", **settings)
        assert (app.allows("a"), len(app.live.reads), app.writes) == (True, 3, [])
    app = Replicas("n1", "n1")
    assert (app.allows("a", dryRun=True), app.live.reads, app.writes) == (True, [], [])


@pytest.mark.parametrize("call", ["list pods", "get nodes", "patch deployments"])
def test_the_webhook_fails_open(call: str) -> None:
    app = Replicas("n1", "n2")
    app.cordon("n1", "n2")
    app.refuse(call, ClusterError("forbidden"))
    assert app.allows("a")
    assert app.events == ([names.DRAIN_IMPOSSIBLE] if call == "list pods" else [])


def test_status_updates_do_not_make_the_patch_fail() -> None:
    app = Replicas("n1", "n1")
    app.live.fault = lambda _verb, _name: app.live.touch(app.deployment)
    assert not app.allows("a")


def test_a_thousand_replicas_need_few_reads_and_still_keep_their_last_pod() -> None:
    app = Replicas("n1", "n1")
    others = [f"p{number}" for number in range(998)]
    for name in others:
        app.add(name, name)
    app.cordon("n1", *others)
    assert (app.allows("p997"), len(app.live.reads)) == (True, 4)
    app.live.reads.clear()
    assert not app.allows("a")
    assert len(app.live.reads) <= 18
    for name in ("a", "b", *others[:-1]):
        app.terminate(name)
    assert not app.allows("p997")


@pytest.mark.parametrize("order", ["ab", "ba"])
@pytest.mark.parametrize("minutes", [5, 11, 69])
def test_an_eviction_that_was_never_repeated_leaves_the_next_drain_its_timeout(
    minutes: int, order: str
) -> None:
    app = Replicas("n1", "n1")
    webhook, left = app.webhook(), list(order)
    assert not app.allows("a", webhook)
    app.wait(minutes * 60)
    app.cordon("n1")
    for pause in (10, 10, TIMEOUT - 21, 1):
        for pod in tuple(left):
            if app.allows(pod, webhook):
                app.terminate(pod)
                left.remove(pod)
        app.wait(pause)
    (last,) = left
    assert names.DRAIN_TIMEOUT not in app.events
    assert app.allows(last, webhook)


def test_a_client_that_rarely_retries_gets_through() -> None:
    app, answers = Replicas("n1", "n1"), []
    for _ in range(3):
        answers.append(app.allows("a"))
        app.wait(1800)
    assert answers == [False, False, True]


def beside(app: str, key: str = names.HOSTNAME_LABEL) -> Json:
    term = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": app}}}
    return {"affinity": {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}}


@pytest.mark.parametrize(
    ("spec", "denied"),
    [
        ({"nodeName": "n1"}, ""),
        (beside("single"), ""),
        (beside("cache"), "a"),
        (beside("single", names.ZONE_LABEL), "a"),
    ],
)
def test_pods_that_are_tied_to_one_node_do_not_wait(spec: Json, denied: str) -> None:
    app = Replicas("n1", "n1")
    app.deployment["spec"]["template"]["spec"] |= spec
    assert app.denied("ab") == denied
    assert (names.DRAIN_IMPOSSIBLE in app.events) is not bool(denied)
