"""Pods as the API server shows them, and what follows: a demand, a refusal, a misfit or a caveat."""

import re
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from fractions import Fraction

import pytest

from hooks import names
from hooks.protocol.core import parse_pod_leniently
from hooks.protocol.storage import parse_volume
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node, Taint
from hooks.rotation.model.observation import RotationSettings
from hooks.rotation.model.pods import Pod, Volume
from hooks.rotation.model.reader import ListTooLongError, ReadFailure
from hooks.rotation.model.selectors import Requirement, Selector, matches
from hooks.rotation.model.writes import MAX_NOTE_BYTES
from hooks.rotation.reports.events import pods_may_wait_events
from hooks.rotation.successor.node_fit import AvoidReason, Host, first_fit_failure
from hooks.rotation.successor.placeholder import Placeholder, PlaceholderContext, build_placeholder
from hooks.rotation.successor.pod_constraints import combine_pod_constraints, node_constraints_of
from hooks.rotation.successor.pod_requests import effective_requests
from hooks.rotation.successor.scheduling_warnings import pending_pod_risks
from tests.support.rotation.old_node import CLAIM, NODE, POLICY, POOL, workload
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import (
    CPU,
    FAMILY,
    HOST,
    LICENCE,
    ZONE,
    apart_from,
    beside,
    mounting,
    on_any_of,
    rule,
    spread,
)

WEB, CACHE = {"app": "web"}, {"app": "cache"}
RACK = "example.com/rack"
TYPE = names.INSTANCE_TYPE_LABEL
ZONED = Pool("api", requirements=(Requirement(ZONE, "In", ("a", "b")),))
OLD = Node("old", labels={HOST: "old", ZONE: "a", CPU: "4", RACK: "7", TYPE: "large"})
NEAR = Node("near", labels={HOST: "near", ZONE: "a"})
FAR = Node("far", labels={HOST: "far", ZONE: "b"})


def pod(spec: Object, name: str = "web-1", node: str = "old") -> Pod:
    metadata = {"name": name, "namespace": "shop", "labels": {"app": name.partition("-")[0]}}
    return parse_pod_leniently({"metadata": metadata, "spec": {"nodeName": node, **spec}})


def asked(*pods: Pod) -> list[Object]:
    found = combine_pod_constraints(ZONED, OLD, pods)
    assert not isinstance(found, str), found
    return [rule(one.key, one.operator, *one.values) for term in found.values() for one in term]


@pytest.mark.parametrize(
    ("spec", "rules"),
    [
        (on_any_of(rule(ZONE, "NotIn", "b")), [rule(ZONE, "In", "a")]),
        (on_any_of(rule(LICENCE, "DoesNotExist")), [rule(LICENCE, "DoesNotExist")]),
        (on_any_of(rule(FAMILY, "Exists")), [rule(FAMILY, "Exists")]),
        (on_any_of(*(rule(CPU, "In", str(n)) for n in range(53, 3, -1))), [rule(CPU, "In", "4")]),
        (on_any_of(rule(HOST, "NotIn", "far")), []),
        ({"nodeSelector": {"karpenter.sh/initialized": "true"}}, []),
        (spread(WEB, RACK), []),
        (spread(WEB, ZONE, labelSelector=None), []),
        (mounting("unread"), [rule(ZONE, "In", "a")]),
        ({"volumes": [{"name": "a", "ephemeral": {}}, {"name": "b", "emptyDir": {}}]}, []),
        ({"resourceClaims": [{"name": "gpu"}]}, [rule(TYPE, "In", "large")]),
    ],
)
def test_a_wish_becomes_what_karpenter_can_be_asked_for(spec: Object, rules: list[Object]) -> None:
    assert asked(pod(spec)) == rules


@pytest.mark.parametrize("device", ["nvidia", "efa"])
def test_a_pod_with_resource_claims_keeps_the_device_manager_of_eks_auto_mode(device: str) -> None:
    key = f"eks.amazonaws.com/device-manager-{device}"
    old = replace(OLD, labels={**OLD.labels, key: "dra"})
    claiming = pod({"resourceClaims": [{"name": "gpu"}]})
    found = combine_pod_constraints(ZONED, old, [claiming])
    assert not isinstance(found, str)
    assert found[key] == (Requirement(key, "In", ("dra",)),)
    for manager, fits in (("dra", True), ("device-plugin", False)):
        new = replace(old, labels={**old.labels, key: manager})
        assert all(each.is_met(new) for each in node_constraints_of(claiming, old)) is fits


def test_the_limits_pids_and_swap_request_nothing() -> None:
    container = {"resources": {"limits": {"cpu": "1", "swap": "1Gi"}}}
    limited = pod({"containers": [container], "resources": {"limits": {"pids": "2048"}}})
    assert effective_requests(limited) == {"cpu": 1}


@pytest.mark.parametrize(("labels", "rules"), [({}, []), ({ZONE: "a__c"}, [rule(ZONE, "In", "a")])])
def test_a_volume_without_an_affinity_goes_by_its_label(
    labels: Object, rules: list[Object]
) -> None:
    volume = parse_volume(Volume("data"), {"metadata": {"labels": labels}})
    assert asked(replace(pod({}), volumes=(volume,))) == rules


@pytest.mark.parametrize(
    "spec",
    [
        {"affinity": "near the cache"},
        {"containers": [{"resources": {"requests": {"cpu": "plenty"}}}]},
        {"containers": [{"resources": {"requests": {"cpu": "1e999999999"}}}]},
        {"containers": [{"ports": [{"hostPort": "http"}]}]},
        {"nodeSelector": {RACK: "7"}},
        on_any_of(rule(ZONE, "Like", "a")),
        on_any_of(rule(CPU, "Gt", "many")),
        on_any_of(rule(ZONE, "In")),
        on_any_of(rule(HOST, "In", "old", "far")),
        on_any_of(*(rule(ZONE, "In", f"zone-{n}") for n in range(50))),
        apart_from(WEB, labelSelector={"matchExpressions": [rule("app", "Like", "web")]}),
    ],
)
def test_what_cant_be_read_or_had_is_refused_by_the_pods_name_and_fits_nowhere(
    spec: Object,
) -> None:
    pods = [pod({}, "cache-1"), pod(spec)]
    refusal = combine_pod_constraints(ZONED, OLD, pods)
    assert isinstance(refusal, str)
    assert refusal.partition("Pod ")[2].startswith("shop/web-1 ")
    found = first_fit_failure(pods, OLD, Host(NEAR))
    assert found is not None
    assert found.pod.name == "web-1"


@pytest.mark.parametrize(("key", "fits"), [(HOST, False), (ZONE, False), (RACK, True)])
def test_a_pod_on_the_host_keeps_others_out_of_each_domain_that_it_has(
    key: str, fits: bool
) -> None:
    host = Host(NEAR, [pod(apart_from(WEB, key), "cache-1")])
    assert (first_fit_failure([pod({})], OLD, host) is None) is fits


@dataclass(frozen=True)
class Around:
    pods: tuple[Pod, ...] | None

    @property
    def nodes(self) -> tuple[Node, ...]:
        return OLD, NEAR, replace(FAR, taints=(Taint(key="gpu", effect="NoSchedule"),))

    def node(self, name: str) -> Node | None:
        return next((each for each in self.nodes if each.name == name), None)

    def some_nodes(self, selector: Selector, most: int) -> tuple[Node, ...]:
        return tuple(each for each in self.nodes if matches(selector, each.labels))[:most]

    def active_pods(self, namespace: str | None, selector: Selector, most: int) -> tuple[Pod, ...]:
        if self.pods is None:
            raise ReadFailure(namespace)
        active = (each for each in self.pods if each.phase not in {"Succeeded", "Failed"})
        found = tuple(each for each in active if matches(selector, each.labels))
        if len(found) >= most:
            raise ListTooLongError(namespace)
        return found


@pytest.mark.parametrize(
    ("spec", "other", "words"),
    [
        ({"nodeSelector": {HOST: "old"}}, pod({}, "cache-1"), "tied to the old node by name"),
        (spread(WEB), pod({}, "web-2"), "2 matching Pods leave"),
        (spread(WEB, maxSkew=2), pod({}, "web-2"), None),
        (spread(WEB, ZONE), pod({}, "web-2", "near"), "the skew in a is already 2"),
        (spread(WEB, ZONE), pod({}, "web-2", "far"), None),
        (spread(WEB, ZONE), replace(pod({}, "web-2", "near"), deleting=True), None),
        (spread(WEB, ZONE) | {"nodeSelector": {ZONE: "a"}}, pod({}, "web-2", "near"), None),
        (spread(WEB, ZONE, nodeTaintsPolicy="Honor"), pod({}, "web-2", "near"), None),
        (
            spread(WEB, ZONE, nodeTaintsPolicy="Honor", minDomains=2),
            pod({}, "web-2", "near"),
            "the skew in a is already 2",
        ),
        (
            spread(WEB, ZONE, nodeAffinityPolicy="Ignore") | {"nodeSelector": {ZONE: "a"}},
            pod({}, "web-2", "near"),
            "the skew in a is already 2",
        ),
        (beside(CACHE), pod({}, "cache-1"), f"required affinity on {HOST}"),
        (beside(CACHE), replace(pod({}, "cache-1"), controller_kind="DaemonSet"), None),
        (beside(CACHE, ZONE), pod({}, "cache-1", "far"), f"required affinity on {ZONE}"),
        (beside(CACHE, ZONE), pod({}, "cache-1", "near"), None),
    ],
)
def test_what_no_successor_can_promise_is_told(spec: Object, other: Pod, words: str | None) -> None:
    pods = (pod(spec), other)
    risks = pending_pod_risks(OLD, [one for one in pods if one.node_name == "old"], Around(pods))
    assert len(risks) == (words is not None)
    for named, reason in risks:
        assert str(words) in reason
        assert "shop/web-1" in [one.key for one in named]


@pytest.mark.parametrize("nodes", [("old", "near"), ("old", "near", "far")])
def test_a_daemon_set_skews_a_spread_only_where_a_node_lacks_it(nodes: tuple[str, ...]) -> None:
    daemons = [replace(pod({}, f"web-on-{n}", n), controller_kind="DaemonSet") for n in nodes]
    told = pending_pod_risks(
        OLD, [pod(spread(WEB)), daemons[0]], Around((pod(spread(WEB)), *daemons))
    )
    assert told == [] if "far" in nodes else "DaemonSet that runs on only some nodes" in str(told)


def test_a_term_that_matches_too_many_pods_does_not_hide_the_warnings_about_other_terms() -> None:
    crowd = [pod(spread(WEB, ZONE), f"web-{number}") for number in range(100)]
    attached = pod(beside(CACHE, ZONE), "reader-1")
    pods = (*crowd, attached)
    assert [named for named, _ in pending_pod_risks(OLD, pods, Around(pods))] == [[attached]]


def test_the_warnings_name_every_pod_that_may_wait() -> None:
    spread_pods = [pod(spread(WEB), f"web-{number}") for number in range(250)]
    attached = pod(beside(CACHE), "reader-1")
    pods = (*spread_pods, attached)
    risks = pending_pod_risks(OLD, pods, Around(pods))
    events = pods_may_wait_events(POOL, CLAIM, risks, datetime(2026, 1, 1, tzinfo=UTC))
    named = {key for event in events for key in re.findall(r"Pod (shop/[\w-]+)", event.note)}
    assert named == {one.key for one in pods}
    assert len({event.name for event in events}) == len(events)
    assert max(len(event.note) for event in events) <= MAX_NOTE_BYTES


def test_a_cluster_that_doesnt_answer_holds_no_placeholder_up() -> None:
    assert pending_pod_risks(OLD, [pod(beside(CACHE, ZONE))], Around(None)) == []


def built(pods: int, *avoided: AvoidReason, failures: int = 0, pool: Pool = POOL) -> Placeholder:
    made = build_placeholder(
        pool,
        replace(POLICY, preferred=()),
        replace(CLAIM, retry_count=failures),
        NODE,
        tuple(workload(f"web-{n}", {"cpu": "10m"}) for n in range(pods)),
        PlaceholderContext(avoided=frozenset(avoided)),
        RotationSettings(namespace="system", image="pause"),
    )
    assert isinstance(made, Placeholder)
    return made


def test_more_than_the_pods_need_is_asked_for_only_while_it_may_be_had() -> None:
    shrunk = replace(POOL, requirements=(Requirement(TYPE, "In", ("m7g.medium",)),))
    needed, most = {"cpu": Fraction("0.01")}, {"cpu": Fraction("3.51")}
    assert built(1, AvoidReason.DUE).requests == most
    assert built(1, AvoidReason.DUE, pool=shrunk).requests == needed
    assert built(1, AvoidReason.DUE, failures=1).requests == needed
    assert built(1, AvoidReason.SMALL, failures=1).requests == most


@pytest.mark.parametrize(
    ("spec", "driver"),
    [
        ({"csi": {"driver": "efs.csi.aws.com"}}, "efs.csi.aws.com"),
        ({"awsElasticBlockStore": {"volumeID": "vol-1"}}, "ebs.csi.aws.com"),
        ({"azureDisk": {"diskName": "data"}}, "disk.csi.azure.com"),
        ({"nfs": {"server": "files"}}, ""),
    ],
)
def test_an_in_tree_volume_counts_for_the_driver_that_attaches_it(
    spec: object, driver: str
) -> None:
    assert parse_volume(Volume("data"), {"spec": spec}).driver == driver
