"""What a template says of the next node, and when the Pods have no use for that."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction

import pytest

from hooks import names
from hooks.rotation.model import Container, Mode, Node, Pod, Pool, Requirement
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
    assert (unfit_template(pool(f"{CPU} In 2 4"), OLD, pods, mode) or "").partition(",")[0] == why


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
    assert (unfit_template(static, OLD, pods, Mode.RECREATE) is None) is certain
    assert unfit_template(static, OLD, pods, Mode.FALLBACK) is None
    assert unfit_template(dynamic, OLD, pods, Mode.RECREATE) is None
