"""What a template says of the next node, and when the Pods have no use for that."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction

import pytest

from hooks import names
from hooks.rotation.model import Container, Mode, Node, Pod, PodTerm, Pool, Requirement, Selector
from hooks.rotation.successor.demands import demands
from hooks.rotation.successor.template import cores, unfit_template

CPU, ZONE, ARCH = "karpenter.k8s.aws/instance-cpu", names.ZONE_LABEL, names.ARCH_LABEL
OLD = Node("old", labels={ZONE: "a", ARCH: "amd64"}, allocatable={"cpu": Fraction("7.9")})


def pool(*texts: str) -> Pool:
    words = (text.split() for text in texts)
    return Pool("api", requirements=tuple(Requirement(k, op, tuple(v)) for k, op, *v in words))


@pytest.mark.parametrize(
    ("texts", "found"),
    [
        ([], (None, None)),
        ([f"{CPU} In 16 4 many 8"], (4, 16)),
        ([f"{CPU} In 2 4 8 16", f"{CPU} Gt 2", f"{CPU} NotIn 16"], (4, 8)),
        (["karpenter.azure.com/sku-cpu Lt 9"], (None, 8)),
        (["example.com/fast-cpu In 1"], (None, None)),
    ],
)
def test_processors(texts: list[str], found: tuple[int | None, int | None]) -> None:
    assert cores(pool(*texts)) == found


@pytest.mark.parametrize(
    ("cpus", "mode", "why"),
    [
        ([1, 2], Mode.SURGE, ""),
        ([3, 3], Mode.SURGE, "its Pods need 6 cpu"),
        ([3, 3], Mode.RECREATE, ""),
        ([1, 4], Mode.RECREATE, "Pod shop/web-1 needs 4 cpu"),
        ([5], Mode.FALLBACK, "Pod shop/web-0 needs 5 cpu"),
    ],
)
def test_nodes_that_have_become_smaller(cpus: list[int], mode: Mode, why: str) -> None:
    pods = [
        Pod(f"web-{n}", "shop", containers=(Container({"cpu": Fraction(cpu)}),))
        for n, cpu in enumerate(cpus)
    ]
    assert (unfit_template(pool(f"{CPU} In 2 4"), OLD, pods, mode, tuple) or "").partition(",")[
        0
    ] == why


@pytest.mark.parametrize(
    ("key", "texts", "certain"),
    [
        (ZONE, [f"{ZONE} In a"], True),
        (ZONE, [f"{ZONE} In a b"], False),
        (ZONE, [], False),
        (ARCH, [], True),
        (ARCH, [f"{ARCH} In amd64 arm64"], False),
    ],
)
def test_a_static_pool_heeds_no_pod(key: str, texts: list[str], *, certain: bool) -> None:
    pods, dynamic = [Pod("db", node_selector={key: OLD.labels[key]})], pool(*texts)
    static = replace(dynamic, static=True)
    assert (unfit_template(static, OLD, pods, Mode.RECREATE, tuple) is None) is certain
    assert unfit_template(static, OLD, pods, Mode.FALLBACK, tuple) is None
    assert unfit_template(dynamic, OLD, pods, Mode.RECREATE, tuple) is None


def asking(name: str, cpu: int, kind: str = "") -> Pod:
    return Pod(name, containers=(Container({"cpu": Fraction(cpu)}),), controller_kind=kind)


def in_any_of(*zones: str) -> Pod:
    return Pod("db", required_node_terms=tuple((Requirement(ZONE, "In", (z,)),) for z in zones))


@pytest.mark.parametrize(
    ("pods", "fits"),
    [
        ([in_any_of("a", "b")], True),
        ([in_any_of("a", "c")], False),
        ([Pod("db", anti_affinity=(PodTerm(ZONE, Selector()),))], False),
        ([asking("one", 3)], True),
        ([asking("one", 3), asking("two", 3)], False),
    ],
)
def test_a_static_pool_brings_one_node_in_any_zone(pods: list[Pod], *, fits: bool) -> None:
    static = replace(pool(f"{ZONE} In a b", f"{CPU} In 4"), static=True)
    assert (unfit_template(static, OLD, pods, Mode.RECREATE, tuple) is None) is fits


@pytest.mark.parametrize("mode", list(Mode))
def test_a_new_daemon_set_takes_its_share_first(mode: Mode) -> None:
    same, pods = pool(f"{CPU} In 8"), [asking("db", 7)]
    assert unfit_template(same, OLD, pods, mode, tuple) is None
    why = unfit_template(same, OLD, pods, mode, lambda: [asking("agent", 2, "DaemonSet")])
    assert "needs 7 cpu, and a new node has less than 6" in str(why)


@pytest.mark.parametrize(("families", "fits"), [("c5 m5", True), ("m5", False)])
def test_an_instance_type_is_of_one_family(families: str, *, fits: bool) -> None:
    family, wish = "karpenter.k8s.aws/instance-family", {names.INSTANCE_TYPE_LABEL: "c5.large"}
    old, pods = replace(OLD, labels={**wish, family: "c5"}), [Pod("db", node_selector=wish)]
    why = unfit_template(pool(f"{family} In {families}"), old, pods, Mode.SURGE, tuple)
    assert (why is None) is fits


def test_only_a_template_gives_the_label_of_a_node_group() -> None:
    key = "eks.amazonaws.com/nodegroup"
    pods = [Pod("db", node_selector={key: "x"})]
    assert unfit_template(pool(f"{key} In x"), OLD, pods, Mode.SURGE, tuple) is None
    assert key in str(unfit_template(pool(), OLD, pods, Mode.SURGE, tuple))


@pytest.mark.parametrize(
    ("others", "turn", "zone"), [("ab", 0, "a"), ("ab", 1, "b"), ("ab", 2, "a"), ("ac", 1, "a")]
)
def test_alternatives_are_asked_for_in_turn_where_all_agree(
    others: str, turn: int, zone: str
) -> None:
    found = demands(pool(), OLD, [in_any_of("b", "a"), in_any_of(*others)], turn=turn)
    assert found == {ZONE: (Requirement(ZONE, "In", (zone,)),)}
