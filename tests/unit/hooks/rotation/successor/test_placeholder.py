"""The placeholder: its names, its whole manifest, and how it came to its size."""

import json
import re
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hooks import names
from hooks.protocol.karpenter import parse_nodepool
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import RotationSettings
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.quantity import parse_quantity
from hooks.rotation.model.selectors import Requirement
from hooks.rotation.successor.placeholder import (
    Placeholder,
    PlaceholderContext,
    build_placeholder,
    label_value,
    placeholder_name_for,
)
from hooks.rotation.successor.placeholder_size import ClampedResource, ClampOutcome, ClampResult
from hooks.rotation.successor.pod_requests import PodCounts, PodSkipReason
from tests.support.objects.world import nodepool
from tests.support.rotation.old_node import CLAIM, NODE, POLICY, POOL, amounts, workload

DNS_SUBDOMAIN = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*")
LABEL_VALUE = re.compile(r"([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?")


def make(
    *pods: Pod,
    pool: Pool = POOL,
    policy: Policy = POLICY,
    claim: Claim = CLAIM,
    node: Node = NODE,
    near_deadline_hosts: tuple[str, ...] = (),
) -> Placeholder:
    built = build_placeholder(
        pool,
        policy,
        claim,
        node,
        pods,
        PlaceholderContext(near_deadline_hosts),
        RotationSettings(namespace="node-rotation-system", image="registry.example/pause:3.10"),
    )
    assert isinstance(built, Placeholder), built
    return built


def container_of(placeholder: Placeholder) -> dict[str, object]:
    (container,) = placeholder.manifest["spec"]["containers"]
    assert isinstance(container, dict)
    return container


TOLERATIONS = [
    {"key": "workload", "operator": "Equal", "value": "api", "effect": "NoSchedule"},
    {"key": "dedicated", "operator": "Equal", "effect": "NoExecute"},
]
WHOLE = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {
        "name": "noderotation-surge-api-7xk2p",
        "namespace": "node-rotation-system",
        "labels": {
            "app.kubernetes.io/name": "noderotation-placeholder",
            "app.kubernetes.io/instance": "noderotation",
            "app.kubernetes.io/component": "placeholder",
            "app.kubernetes.io/part-of": "noderotation",
            "app.kubernetes.io/managed-by": "noderotation",
            "noderotation.io/surge-for": "api-7xk2p",
        },
        "annotations": {
            "karpenter.sh/do-not-disrupt": "true",
            "noderotation.io/surge-for": "api-7xk2p",
        },
    },
    "spec": {
        "nodeSelector": {"karpenter.sh/nodepool": "api"},
        "affinity": {
            "nodeAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": {
                    "nodeSelectorTerms": [
                        {
                            "matchExpressions": [
                                {
                                    "key": "topology.kubernetes.io/zone",
                                    "operator": "In",
                                    "values": ["eu-1a"],
                                },
                                {
                                    "key": "kubernetes.io/arch",
                                    "operator": "In",
                                    "values": ["arm64"],
                                },
                                {
                                    "key": "karpenter.sh/capacity-type",
                                    "operator": "In",
                                    "values": ["spot"],
                                },
                            ]
                        }
                    ]
                },
                "preferredDuringSchedulingIgnoredDuringExecution": [
                    {
                        "weight": 100,
                        "preference": {
                            "matchExpressions": [
                                {
                                    "key": "node.kubernetes.io/instance-type",
                                    "operator": "In",
                                    "values": ["m7g.xlarge"],
                                }
                            ]
                        },
                    },
                    {
                        "weight": 25,
                        "preference": {
                            "matchExpressions": [
                                {
                                    "key": "kubernetes.io/hostname",
                                    "operator": "NotIn",
                                    "values": ["node-1", "node-7", "node-9"],
                                }
                            ]
                        },
                    },
                ],
            }
        },
        "tolerations": TOLERATIONS,
        "priorityClassName": "noderotation-placeholder",
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "terminationGracePeriodSeconds": 0,
        "restartPolicy": "Always",
        "securityContext": {
            "runAsNonRoot": True,
            "runAsUser": 65535,
            "runAsGroup": 65535,
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": [
            {
                "name": "pause",
                "image": "registry.example/pause:3.10",
                "resources": {
                    "requests": {"cpu": "1750m", "memory": "3221225472"},
                    "limits": {"cpu": "1751m", "memory": "3221225472"},
                },
                "readinessProbe": {"exec": {"command": ["/pause", "-v"]}, "periodSeconds": 60},
                "securityContext": {
                    "allowPrivilegeEscalation": False,
                    "capabilities": {"drop": ["ALL"]},
                    "readOnlyRootFilesystem": True,
                    "runAsNonRoot": True,
                },
            }
        ],
    },
}


def test_the_whole_placeholder() -> None:
    placeholder = make(
        workload("web-1", {"cpu": "1500m", "memory": "2Gi"}),
        workload("web-2", {"memory": "1Gi", "cpu": "250m"}),
        workload("agent", {"cpu": "200m"}, controller="DaemonSet"),
        near_deadline_hosts=("node-9", "node-7", "node-1"),
    )
    assert placeholder == Placeholder(
        manifest=WHOLE,
        requests=amounts({"cpu": "1750m", "memory": "3Gi"}),
        clamped=ClampResult(),
        census=PodCounts(2, ((PodSkipReason.DAEMON_SET, 1),)),
        dropped_keys=(),
    )


def test_the_order_of_pods_changes_no_byte() -> None:
    pods = (workload("a", {"memory": "1Gi"}), workload("b", {"cpu": "1", "example.com/x": "1"}))
    forwards = json.dumps(make(*pods).manifest)
    assert json.dumps(make(*reversed(pods)).manifest) == forwards


def test_the_size_is_clamped_to_what_karpenter_plans_less_the_daemons() -> None:
    placeholder = make(
        workload("web", {"cpu": "3715m", "memory": "1Gi"}),
        workload("agent", {"cpu": "200m"}, controller="DaemonSet"),
    )
    short = ClampedResource(
        "cpu", parse_quantity("3715m"), parse_quantity("3700m"), parse_quantity("20m")
    )
    assert placeholder.requests == amounts({"cpu": "3700m", "memory": "1Gi"})
    assert placeholder.clamped == ClampResult(ClampOutcome.CLAMPED, (short,))
    assert container_of(placeholder)["resources"] == {
        "requests": {"cpu": "3700m", "memory": "1073741824"},
        "limits": {"cpu": "3701m", "memory": "1073741824"},
    }


def test_a_refused_clamp_keeps_the_full_sum() -> None:
    placeholder = make(
        workload("web", {"cpu": "1"}), workload("agent", {"cpu": "4"}, controller="DaemonSet")
    )
    assert placeholder.clamped.outcome is ClampOutcome.REFUSED
    assert container_of(placeholder)["resources"] == {
        "requests": {"cpu": "1", "memory": "0"},
        "limits": {"cpu": "1001m", "memory": "67108864"},
    }


NOTHING = {"cpu": "0", "memory": "0"}
LOWEST = {"cpu": "100m", "memory": "67108864"}
RESOURCES: list[tuple[str, dict[str, str], dict[str, dict[str, str]]]] = [
    ("nothing is left for a LimitRange to fill in", {}, {"requests": NOTHING, "limits": LOWEST}),
    (
        "a tiny request gets a limit under which a container can start",
        {"cpu": "0", "memory": "1"},
        {"requests": {"cpu": "0", "memory": "1"}, "limits": LOWEST},
    ),
    (
        "an extended resource alone",
        {"nvidia.com/gpu": "2"},
        {"requests": NOTHING | {"nvidia.com/gpu": "2"}, "limits": LOWEST | {"nvidia.com/gpu": "2"}},
    ),
    (
        "whole CPUs do not make the Pod Guaranteed",
        {"hugepages-2Mi": "4Mi", "cpu": "1", "memory": "1Gi"},
        {
            "requests": {"cpu": "1", "hugepages-2Mi": "4194304", "memory": "1073741824"},
            "limits": {"cpu": "1001m", "hugepages-2Mi": "4194304", "memory": "1073741824"},
        },
    ),
    (
        "huge pages alone need a word about cpu or memory",
        {"hugepages-1Gi": "1Gi", "cpu": "0"},
        {
            "requests": NOTHING | {"hugepages-1Gi": "1073741824"},
            "limits": LOWEST | {"hugepages-1Gi": "1073741824"},
        },
    ),
    (
        "ephemeral storage",
        {"ephemeral-storage": "1Gi"},
        {
            "requests": NOTHING | {"ephemeral-storage": "1073741824"},
            "limits": LOWEST | {"ephemeral-storage": "1073741824"},
        },
    ),
]


@pytest.mark.parametrize(
    ("wanted", "resources"), [row[1:] for row in RESOURCES], ids=[row[0] for row in RESOURCES]
)
def test_requests_and_limits(wanted: dict[str, str], resources: dict[str, dict[str, str]]) -> None:
    placeholder = make(workload("web", wanted))
    assert container_of(placeholder)["resources"] == resources
    assert placeholder.requests == {
        name: amount for name, amount in amounts(wanted).items() if amount
    }


def test_a_pool_and_a_node_that_say_nothing() -> None:
    bare = make(
        pool=Pool("bare"),
        policy=replace(POLICY, required=(), preferred=()),
        node=Node("a" * 64),
    )
    assert list(bare.manifest["spec"]) == [
        "nodeSelector",
        "priorityClassName",
        "automountServiceAccountToken",
        "enableServiceLinks",
        "terminationGracePeriodSeconds",
        "restartPolicy",
        "securityContext",
        "containers",
    ]
    assert bare.dropped_keys == ()


def test_a_node_without_the_label_is_avoided_by_its_name() -> None:
    placeholder = make(node=Node("node-1"), near_deadline_hosts=("node-2",))
    (avoid,) = placeholder.manifest["spec"]["affinity"]["nodeAffinity"][
        "preferredDuringSchedulingIgnoredDuringExecution"
    ]
    assert avoid["preference"]["matchExpressions"][0]["values"] == ["node-1", "node-2"]


def test_a_key_that_the_pool_no_longer_allows_is_named_also_when_it_is_only_preferred() -> None:
    pool = replace(
        POOL,
        requirements=(
            Requirement("topology.kubernetes.io/zone", "In", ("eu-1b",)),
            Requirement("node.kubernetes.io/instance-type", "NotIn", ("m7g.xlarge",)),
        ),
    )
    placeholder = make(pool=pool)
    assert placeholder.dropped_keys == (
        "topology.kubernetes.io/zone",
        "node.kubernetes.io/instance-type",
    )
    affinity = placeholder.manifest["spec"]["affinity"]["nodeAffinity"]
    required = affinity["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"]
    keys = [each["key"] for each in required[0]["matchExpressions"]]
    assert keys == ["kubernetes.io/arch", "karpenter.sh/capacity-type"]


def test_tolerations_come_once_for_each_taint() -> None:
    pool = replace(POOL, taints=(*POOL.taints, *POOL.taints))
    assert make(pool=pool).manifest["spec"]["tolerations"] == TOLERATIONS


@pytest.mark.parametrize(
    ("claim", "name"),
    [
        ("api-7xk2p", "noderotation-surge-api-7xk2p"),
        ("a.b-c", "noderotation-surge-a.b-c"),
        ("x" * 234, "noderotation-surge-" + "x" * 234),
    ],
)
def test_the_name_is_the_claims_behind_a_prefix(claim: str, name: str) -> None:
    assert placeholder_name_for(claim) == name


def test_a_long_name_is_cut_and_hashed() -> None:
    # Pinned, since another version has to find the same Pod: SHA-256 of the claim's name.
    name = placeholder_name_for("x" * 235)
    assert name == "noderotation-surge-" + "x" * 225 + "-7b03ee1b"
    assert len(name) == 253
    assert placeholder_name_for("x" * 234 + "y") != name


def test_a_cut_leaves_no_dot_before_the_hash() -> None:
    name = placeholder_name_for("x" * 223 + ".-" + "y" * 28)
    assert re.fullmatch("noderotation-surge-x{223}-[0-9a-f]{8}", name)


def test_a_label_holds_63_characters() -> None:
    assert label_value("a" * 63) == "a" * 63
    assert label_value("a" * 64) == "a" * 54 + "-ffe054fe"
    assert label_value("a" * 64) != label_value("a" * 65)


parts = st.from_regex(r"[a-z0-9]([-a-z0-9]{0,20}[a-z0-9])?", fullmatch=True)
claim_names = st.lists(parts, min_size=1, max_size=20).map(lambda each: ".".join(each)[:253])


@given(claim_names.map(lambda name: name.rstrip("-.")))
def test_names_and_labels_are_valid_whatever_the_claim_is_called(claim: str) -> None:
    name, label = placeholder_name_for(claim), label_value(claim)
    assert len(name) <= 253
    assert DNS_SUBDOMAIN.fullmatch(name)
    assert len(label) <= 63
    assert LABEL_VALUE.fullmatch(label)


@pytest.mark.parametrize(("failures", "asked"), [(0, ["cpu", "example.com/fuse"]), (1, ["cpu"])])
def test_the_old_type_stands_for_a_device_that_karpenter_brought_no_node_for(
    failures: int, asked: list[str]
) -> None:
    node = replace(NODE, labels={**NODE.labels, names.INSTANCE_TYPE_LABEL: "m5.xlarge"})
    pod = workload("mounter", {"cpu": "1", "example.com/fuse": "1"})
    placeholder = make(pod, claim=replace(CLAIM, retry_count=failures), node=node)
    required = placeholder.manifest["spec"]["affinity"]["nodeAffinity"][
        "requiredDuringSchedulingIgnoredDuringExecution"
    ]
    assert (list(placeholder.requests), "m5.xlarge" in str(required)) == (asked, failures > 0)


@pytest.mark.parametrize(
    ("count", "named"),
    [({}, False), ({"nodes": 0}, False), ({"nodes": 3}, True)],
    ids=["old Karpenter", "old Karpenter with new CRDs", "new Karpenter"],
)
def test_hostnames_are_named_only_if_karpenter_accepts_them(
    count: dict[str, int], *, named: bool
) -> None:
    status = {"conditions": [{"type": "Ready", "status": "True"}], **count}
    built = make(
        workload("web", {"cpu": "1"}), pool=parse_nodepool(nodepool() | {"status": status})
    )
    assert (
        names.HOSTNAME_LABEL in str(built.manifest["spec"]["affinity"]["nodeAffinity"])
    ) is named


@pytest.mark.parametrize(("limit", "cpu"), [("8", "3510m"), ("7", "1")])
def test_a_new_node_is_forced_only_if_the_old_size_fits_the_limits(limit: str, cpu: str) -> None:
    pool = replace(POOL, limits=amounts({"cpu": limit}), used=amounts({"cpu": "4"}))
    context = PlaceholderContext(avoided=frozenset({"small"}))
    pods = (workload("web", {"cpu": "1"}),)
    built = build_placeholder(pool, POLICY, CLAIM, NODE, pods, context, RotationSettings())
    assert isinstance(built, Placeholder)
    (container,) = built.manifest["spec"]["containers"]
    assert container["resources"]["requests"]["cpu"] == cpu
