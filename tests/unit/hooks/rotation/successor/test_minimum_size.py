"""Tests which instance types the placeholder Pod leaves Karpenter to choose from."""

from dataclasses import replace
from typing import NamedTuple

import pytest

from hooks import names
from hooks.protocol.common_fields import parse_requirements
from hooks.protocol.core import parse_pod
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.observation import RotationSettings
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.selectors import Requirement
from hooks.rotation.successor.node_fit import AvoidReason, Host, first_fit_failure
from hooks.rotation.successor.placeholder import Placeholder, PlaceholderContext, build_placeholder
from hooks.rotation.successor.requirements import labels_satisfy
from noderotation.forecast.defaults import minimal_policy
from tests.support.rotation.old_node import CLAIM, amounts, workload

MINIMAL = minimal_policy()
ENI = "vpc.amazonaws.com/pod-eni"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
ANY_MACHINE = Pool("api")


class Machine(NamedTuple):
    cpus: int
    slots: int
    enis: int = 0


MACHINES = {
    "t3.micro": Machine(2, 4),
    "t3a.small": Machine(2, 8),
    "m7a.medium": Machine(1, 8, 4),
    "t3.medium": Machine(2, 17),
    "c6a.large": Machine(2, 29, 9),
    "m5.large": Machine(2, 29, 9),
    "m8i.large": Machine(2, 59, 9),
    "m5.xlarge": Machine(4, 58, 18),
    "m8i.xlarge": Machine(4, 118, 18),
    "m5.2xlarge": Machine(8, 58, 38),
    "m5.4xlarge": Machine(16, 234, 54),
}
FLEX_MACHINES = {
    "m7i-flex.large": Machine(2, 29, 3),
    "m7i-flex.xlarge": Machine(4, 58, 8),
    "m7i-flex.2xlarge": Machine(8, 58, 18),
    "m7i-flex.4xlarge": Machine(16, 234, 34),
}
ALL_MACHINES = MACHINES | FLEX_MACHINES
FLEX_LABEL = "karpenter.k8s.aws/instance-capability-flex"


def node_of(name: str, slots: int | None = None, domain: str = "karpenter.k8s.aws") -> Node:
    machine = ALL_MACHINES[name]
    family, size = name.split(".")
    labels = {
        names.INSTANCE_TYPE_LABEL: name,
        names.ZONE_LABEL: "eu-1a",
        names.CAPACITY_TYPE_LABEL: "on-demand",
        names.ARCH_LABEL: "amd64",
        f"{domain}/instance-cpu": str(machine.cpus),
        f"{domain}/instance-family": family,
        f"{domain}/instance-size": size,
    }
    counts = {"cpu": machine.cpus, "pods": slots or machine.slots, ENI: machine.enis}
    return Node(name, labels=labels, allocatable=amounts({k: str(v) for k, v in counts.items()}))


def small_pods(count: int, **more: str) -> tuple[Pod, ...]:
    """Return small Pods, and the Pods of the four DaemonSets that an EKS node usually has."""
    daemons = (workload(f"agent-{n}", {"cpu": "25m"}, "DaemonSet") for n in range(4))
    return (*daemons, *(workload(f"app-{n}", {"cpu": "1m", **more}) for n in range(count)))


def build(
    old: Node,
    pods: tuple[Pod, ...],
    context: PlaceholderContext | None = None,
    policy: Policy = MINIMAL,
    pool: Pool = ANY_MACHINE,
) -> Placeholder:
    claim = replace(CLAIM, allocatable=old.allocatable)
    context = context or PlaceholderContext()
    built = build_placeholder(pool, policy, claim, old, pods, context, RotationSettings())
    assert isinstance(built, Placeholder)
    return built


def rules_of(built: Placeholder, *, given_up: int = 0) -> list[Requirement]:
    """Return what Karpenter asks for: the requirements, and the heaviest preference that it has left."""
    affinity = built.manifest["spec"]["affinity"]["nodeAffinity"]
    preferences = sorted(affinity[PREFERRED], key=lambda term: -term["weight"])[given_up:]
    terms = [*affinity[REQUIRED]["nodeSelectorTerms"], *(e["preference"] for e in preferences[:1])]
    rules = (rule for term in terms for rule in parse_requirements(term["matchExpressions"]))
    return [rule for rule in rules if rule.key != names.HOSTNAME_LABEL]


def choice(built: Placeholder, domain: str = "karpenter.k8s.aws", given_up: int = 0) -> list[str]:
    rules = rules_of(built, given_up=given_up)
    nodes = (node_of(name, domain=domain) for name in MACHINES)
    return [node.name for node in nodes if all(labels_satisfy(e, node.labels) for e in rules)]


@pytest.mark.parametrize("old", list(MACHINES)[1:])
def test_every_type_in_the_choice_has_a_slot_for_each_pod(old: str) -> None:
    for slots in (n for n in (5, 8, 9, 17, 18, 29, 30, 58, 59, 118) if n <= MACHINES[old].slots):
        offered = choice(build(node_of(old), small_pods(slots - 4)))
        assert old in offered
        assert min(MACHINES[name].slots for name in offered) >= slots


@pytest.mark.parametrize("old", ["m5.large", "m5.4xlarge"])
@pytest.mark.parametrize("count", [2, 6, 12, 25])
def test_no_type_with_enough_slots_is_left_out(old: str, count: int) -> None:
    enough = [name for name, machine in MACHINES.items() if machine.slots >= count + 4]
    assert choice(build(node_of(old), small_pods(count))) == enough


def test_a_family_with_unusually_many_slots_is_preferred_to_a_larger_size() -> None:
    assert choice(build(node_of("m8i.large"), small_pods(40))) == ["m8i.large", "m8i.xlarge"]


def test_a_configured_max_pods_is_the_same_on_every_size() -> None:
    assert choice(build(node_of("m5.xlarge", 110), small_pods(70))) == list(MACHINES)


def test_in_auto_mode_small_machines_have_fewer_than_110_slots() -> None:
    built = build(node_of("m5.4xlarge", 110, "eks.amazonaws.com"), small_pods(6))
    assert choice(built, "eks.amazonaws.com")[0] == "t3.medium"


def test_a_reserved_network_interface_leaves_smaller_machines_fewer_slots_too() -> None:
    assert "m7a.medium" not in choice(build(node_of("m5.large", 20), small_pods(2)))


@pytest.mark.parametrize(("count", "cpus"), [(12, 1), (13, 2), (29, 4)])
def test_with_another_provider_the_slots_grow_with_the_cpus(count: int, cpus: int) -> None:
    built = build(node_of("m5.2xlarge", 128, "karpenter.kwok.sh"), small_pods(count))
    assert min(MACHINES[name].cpus for name in choice(built, "karpenter.kwok.sh")) == cpus


@pytest.mark.parametrize("given_up", [0, 1, 2, 3])
def test_karpenter_gives_up_the_size_after_the_policys_preferences(given_up: int) -> None:
    policy = replace(MINIMAL, preferred=(names.ZONE_LABEL, names.CAPACITY_TYPE_LABEL))
    built = build(node_of("m5.large"), small_pods(6), policy=policy)
    assert "m7a.medium" not in choice(built, given_up=given_up)


def after_rejecting(*new: str) -> PlaceholderContext:
    nodes = (replace(n, labels={**n.labels, names.AVOID: "small"}) for n in map(node_of, new))
    return PlaceholderContext(avoided=frozenset({"small"}), rejected_new_nodes=tuple(nodes))


@pytest.mark.parametrize(
    ("rejected", "first_two"),
    [
        pytest.param((), ["c6a.large", "m5.large"], id="a full existing node"),
        pytest.param(("m7a.medium",), ["c6a.large", "m5.large"], id="a smaller new node"),
        pytest.param(("c6a.large",), ["m5.large", "m5.xlarge"], id="a new node of the same size"),
    ],
)
def test_a_rejection_makes_the_old_size_a_requirement(
    rejected: tuple[str, ...], first_two: list[str]
) -> None:
    built = build(node_of("m5.large"), small_pods(12), after_rejecting(*rejected))
    assert choice(built, given_up=9)[:2] == first_two


def test_a_size_that_the_nodepool_no_longer_allows_is_not_required() -> None:
    pool = Pool("api", requirements=(Requirement("karpenter.k8s.aws/instance-cpu", "Lt", ("4",)),))
    built = build(node_of("m5.xlarge"), small_pods(12), after_rejecting(), pool=pool)
    assert "m5.large" in choice(built, given_up=1)


@pytest.mark.parametrize("resource", [ENI, "vpc.amazonaws.com/PrivateIPv4Address"])
def test_the_placeholder_takes_only_one_of_what_aws_frees_late(resource: str) -> None:
    built = build(node_of("m5.large"), small_pods(8, **{resource: "1"}))
    resources = built.manifest["spec"]["containers"][0]["resources"]
    assert resources["requests"][resource] == resources["limits"][resource] == "1"


@pytest.mark.parametrize("slots", [None, 110])
@pytest.mark.parametrize(("count", "fewest"), [(4, 4), (8, 9), (10, 18), (19, 38)])
def test_the_machine_still_has_an_interface_for_each_pod(
    count: int, fewest: int, slots: int | None
) -> None:
    offered = choice(build(node_of("m5.4xlarge", slots), small_pods(count, **{ENI: "1"})))
    assert min(MACHINES[name].enis for name in offered if MACHINES[name].enis) == fewest


def choice_with_flex(old: str, enis: int, *, labelled: bool) -> list[str]:
    """Return the types that have any interface for Pods. Only newer providers set the label for flex."""

    def node(name: str) -> Node:
        plain = node_of(name)
        label = {FLEX_LABEL: str(name in FLEX_MACHINES).lower()} if labelled else {}
        return replace(plain, labels={**plain.labels, **label})

    rules = rules_of(build(node(old), small_pods(enis, **{ENI: "1"})))
    with_enis = [node(name) for name, machine in ALL_MACHINES.items() if machine.enis]
    return [one.name for one in with_enis if all(labels_satisfy(e, one.labels) for e in rules)]


@pytest.mark.parametrize("labelled", [False, True])
@pytest.mark.parametrize("old", ["m5.large", "m5.4xlarge", *FLEX_MACHINES])
def test_no_flex_type_with_too_few_interfaces_is_in_the_choice(old: str, *, labelled: bool) -> None:
    for enis in range(1, ALL_MACHINES[old].enis + 1):
        offered = choice_with_flex(old, enis, labelled=labelled)
        assert old in offered
        assert min(ALL_MACHINES[name].enis for name in offered) >= enis


def test_flex_types_stay_in_the_choice_if_they_have_enough_interfaces() -> None:
    assert "m7i-flex.large" in choice_with_flex("m5.large", 0, labelled=True)
    assert "m7i-flex.2xlarge" in choice_with_flex("m7i-flex.4xlarge", 18, labelled=True)


def test_flex_types_are_not_excluded_by_a_label_that_the_provider_lacks() -> None:
    old = node_of("m5.large")
    labels = {key: value for key, value in old.labels.items() if not key.endswith("-family")}
    rules = rules_of(build(replace(old, labels=labels), small_pods(4, **{ENI: "1"})))
    assert {each.key for each in rules} <= labels.keys() | {
        names.HOSTNAME_LABEL,
        names.NODEPOOL_LABEL,
    }


def test_a_node_with_too_few_interfaces_is_rejected_as_too_small() -> None:
    pods = small_pods(10, **{ENI: "1"})[4:]
    failure = first_fit_failure(pods, node_of("m5.xlarge"), Host(node_of("m5.large")))
    assert failure is not None
    assert failure.cause is AvoidReason.SMALL


def preferring(key: str, value: str) -> dict[str, object]:
    term = {"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}
    return {"affinity": {"nodeAffinity": {PREFERRED: [{"weight": 1, "preference": term}]}}}


BY_ZONE = {"topologyKey": names.ZONE_LABEL, "labelSelector": {}}


@pytest.mark.parametrize(
    ("spec", "kept"),
    [
        ({}, None),
        ({"volumes": [{"persistentVolumeClaim": {"claimName": "data"}}]}, names.ZONE_LABEL),
        ({"topologySpreadConstraints": [BY_ZONE]}, names.ZONE_LABEL),
        ({"affinity": {"podAffinity": {REQUIRED: [BY_ZONE]}}}, names.ZONE_LABEL),
        (
            {"affinity": {"podAffinity": {PREFERRED: [{"podAffinityTerm": BY_ZONE}]}}},
            names.ZONE_LABEL,
        ),
        (preferring(names.ZONE_LABEL, "eu-1a"), names.ZONE_LABEL),
        (preferring(names.ZONE_LABEL, "eu-1b"), None),
        (preferring(names.CAPACITY_TYPE_LABEL, "on-demand"), names.CAPACITY_TYPE_LABEL),
        (preferring(names.INSTANCE_TYPE_LABEL, "m5.large"), None),
    ],
)
def test_the_minimal_policy_keeps_only_what_a_pod_asks_for(
    spec: dict[str, object], kept: str | None
) -> None:
    pod = parse_pod({"metadata": {"name": "app"}, "spec": spec})
    keys = {rule.key for rule in rules_of(build(node_of("m5.large"), (pod,)))}
    assert keys == {names.ARCH_LABEL, kept or names.ARCH_LABEL}


def test_beside_other_rotations_karpenter_keeps_a_term_that_a_new_node_can_meet() -> None:
    policy = replace(MINIMAL, parallelism=2)
    built = build(node_of("m5.large"), small_pods(6), policy=policy)
    terms = built.manifest["spec"]["affinity"]["nodeAffinity"][REQUIRED]["nodeSelectorTerms"]
    for term in (terms[0], terms[-1]):
        assert {"key": names.SURGE_FOR, "operator": "DoesNotExist"} in term["matchExpressions"]
