"""Tests which placeholder Pods may wait for a node at the same time."""

from fractions import Fraction

import pytest

from hooks import names
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Container, Pod, Volume
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.selectors import Requirement, Selector
from hooks.rotation.successor.size_class import may_take_each_others_node, size_class
from tests.support.rotation.health_objects import claim, pod

POLICY = Policy("api", Selector(), (), required=(names.ZONE_LABEL,))
NODE = Node("old", labels={names.ZONE_LABEL: "eu-1a"})


def requesting(cpu: str, gibibytes: int = 1, kind: str = "StatefulSet") -> Pod:
    requests = {"cpu": Fraction(cpu), "memory": Fraction(gibibytes * 2**30)}
    return pod("db-0", controller_kind=kind, containers=(Container(requests=requests),))


@pytest.mark.parametrize(
    ("pods", "expected"),
    [
        pytest.param([], "cpu=1,memory=1", id="an empty node"),
        pytest.param([requesting("2.5")], "cpu=4,memory=1", id="between two sizes"),
        pytest.param([requesting("3.8")], "cpu=4,memory=1", id="all that is allocatable"),
        pytest.param([requesting("3.9")], "cpu=8,memory=1", id="more than is allocatable"),
        pytest.param([requesting("0.5", 12)], "cpu=1,memory=8", id="much memory"),
        pytest.param(
            [requesting("1.5"), requesting("0.5", 1, "DaemonSet")],
            "cpu=4,memory=2",
            id="with a DaemonSet",
        ),
        pytest.param(
            [pod("db-0", containers=(Container(requests={"nvidia.com/gpu": Fraction(1)}),))],
            "cpu=1,memory=1,nvidia.com/gpu",
            id="a GPU",
        ),
    ],
)
def test_the_size_doubles_as_instance_sizes_do(pods: list[Pod], expected: str) -> None:
    assert size_class(POLICY, claim("old"), NODE, pods) == f"eu-1a {expected}"


def test_any_zone_will_do_if_the_policy_does_not_require_the_old_one() -> None:
    policy = Policy("api", Selector(), (), required=())
    assert size_class(policy, claim("old"), NODE, []) == "* cpu=1,memory=1"
    wish = pod("db-0", preferred_labels=(Requirement(names.ZONE_LABEL, "In", ("eu-1a",)),))
    assert size_class(policy, claim("old"), NODE, [wish]) == "eu-1a cpu=1,memory=1"
    with_volume = pod("db-0", volumes=(Volume("data"),))
    assert size_class(policy, claim("old"), NODE, [with_volume]) == "eu-1a cpu=1,memory=1"


@pytest.mark.parametrize(
    ("other", "rivals"),
    [
        ("eu-1a cpu=2", False),
        ("eu-1a cpu=4", True),
        ("eu-1b cpu=4", False),
        ("* cpu=4", True),
        ("* cpu=2", True),
    ],
)
def test_only_different_classes_in_one_zone_can_take_each_others_node(
    other: str, rivals: bool
) -> None:
    assert may_take_each_others_node("eu-1a cpu=2", other) is rivals
    assert may_take_each_others_node(other, "eu-1a cpu=2") is rivals
