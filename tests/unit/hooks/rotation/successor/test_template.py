"""What a template says of the next node, and when the Pods have no use for that."""

from dataclasses import replace
from datetime import UTC, datetime
from fractions import Fraction

import pytest

from hooks import names
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Container, Pod, PodTerm, Volume
from hooks.rotation.model.selectors import Requirement, Selector
from hooks.rotation.successor.pod_constraints import combine_pod_constraints
from hooks.rotation.successor.requirements import unmatchable_keys
from hooks.rotation.successor.template_checks import cpu_count_range, find_template_problem
from tests.support.rotation.templates import ARCH, CPU, GPU, TYPE, ZONE, pool

ZONE_ID = "topology.k8s.aws/zone-id"
FAMILY = "karpenter.k8s.aws/instance-family"
OLD = Node("old", labels={ZONE: "a", ARCH: "amd64"}, allocatable={"cpu": Fraction("7.9")})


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
    assert cpu_count_range(pool(*texts)) == found


@pytest.mark.parametrize(
    ("cpus", "mode", "why"),
    [
        ([1, 2], Mode.SURGE, ""),
        ([3, 3], Mode.SURGE, "The node's Pods together request 6 CPU"),
        ([3, 3], Mode.RECREATE, ""),
        ([1, 4], Mode.RECREATE, "Pod shop/web-1 requests 4 CPU"),
        ([5], Mode.FALLBACK, "Pod shop/web-0 requests 5 CPU"),
    ],
)
def test_nodes_that_have_become_smaller(cpus: list[int], mode: Mode, why: str) -> None:
    pods = [
        Pod(f"web-{n}", "shop", containers=(Container({"cpu": Fraction(cpu)}),))
        for n, cpu in enumerate(cpus)
    ]
    assert (find_template_problem(pool(f"{CPU} In 2 4"), OLD, pods, mode, tuple) or "").partition(
        ","
    )[0] == why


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
    assert (find_template_problem(static, OLD, pods, Mode.RECREATE, tuple) is None) is certain
    assert find_template_problem(static, OLD, pods, Mode.FALLBACK, tuple) is None
    assert find_template_problem(dynamic, OLD, pods, Mode.RECREATE, tuple) is None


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
    assert (find_template_problem(static, OLD, pods, Mode.RECREATE, tuple) is None) is fits


@pytest.mark.parametrize("mode", list(Mode))
def test_a_new_daemon_set_takes_its_share_first(mode: Mode) -> None:
    same, pods = pool(f"{CPU} In 8"), [asking("db", 7)]
    assert find_template_problem(same, OLD, pods, mode, tuple) is None
    why = find_template_problem(same, OLD, pods, mode, lambda: [asking("agent", 2, "DaemonSet")])
    assert "requests 7 CPU, but a new node has less than 6" in str(why)


@pytest.mark.parametrize(("families", "fits"), [("c5 m5", True), ("m5", False)])
def test_an_instance_type_is_of_one_family(families: str, *, fits: bool) -> None:
    wish = {TYPE: "c5.large"}
    old, pods = replace(OLD, labels={**wish, FAMILY: "c5"}), [Pod("db", node_selector=wish)]
    why = find_template_problem(pool(f"{FAMILY} In {families}"), old, pods, Mode.SURGE, tuple)
    assert (why is None) is fits


def test_only_a_template_gives_the_label_of_a_node_group() -> None:
    key = "eks.amazonaws.com/nodegroup"
    pods = [Pod("db", node_selector={key: "x"})]
    assert find_template_problem(pool(f"{key} In x"), OLD, pods, Mode.SURGE, tuple) is None
    assert key in str(find_template_problem(pool(), OLD, pods, Mode.SURGE, tuple))


@pytest.mark.parametrize(
    ("others", "turn", "zone"), [("ab", 0, "a"), ("ab", 1, "b"), ("ab", 2, "a"), ("ac", 1, "a")]
)
def test_alternatives_are_asked_for_in_turn_where_all_agree(
    others: str, turn: int, zone: str
) -> None:
    found = combine_pod_constraints(
        pool(), OLD, [in_any_of("b", "a"), in_any_of(*others)], turn=turn
    )
    assert found == {ZONE: (Requirement(ZONE, "In", (zone,)),)}


@pytest.mark.parametrize(("needed", "ruled"), [(ZONE, ZONE_ID), (ZONE_ID, ZONE)])
def test_a_zone_has_one_id(needed: str, ruled: str) -> None:
    old = replace(OLD, labels={ZONE: "a", ZONE_ID: "az1"})
    pods = [Pod("db", node_selector={needed: old.labels[needed]})]
    same, other = (pool(f"{ruled} In {value}") for value in (old.labels[ruled], "other"))
    assert find_template_problem(same, old, pods, Mode.SURGE, tuple) is None
    assert f"which implies {ruled}=" in str(
        find_template_problem(other, old, pods, Mode.SURGE, tuple)
    )
    claim = Claim("old", "uid", datetime(2026, 1, 1, tzinfo=UTC))
    assert unmatchable_keys([needed], claim, old.labels, other.requirements) == (needed,)


@pytest.mark.parametrize(
    ("mode", "allowed", "refused"),
    [
        (Mode.RECREATE, [f"{TYPE} In g6.xlarge"], True),
        (Mode.FALLBACK, [f"{TYPE} In g6.xlarge"], True),
        (Mode.SURGE, [f"{TYPE} In g6.xlarge"], False),
        (Mode.RECREATE, [f"{TYPE} In g5.xlarge g6.xlarge"], False),
        (Mode.RECREATE, [f"{TYPE} In g5.2xlarge", f"{GPU} In a10g"], False),
    ],
)
def test_only_a_successor_shows_the_labels_of_another_type(
    mode: Mode, allowed: list[str], *, refused: bool
) -> None:
    old = replace(OLD, labels={TYPE: "g5.xlarge", GPU: "a10g"})
    why = find_template_problem(
        pool(*allowed), old, [Pod("train", node_selector={GPU: "a10g"})], mode, tuple
    )
    assert (f"depend on the label {GPU} (a10g on this node)" in str(why)) is refused


@pytest.mark.parametrize("local", [True, False])
def test_the_volume_of_a_pod_that_names_its_node_counts(*, local: bool) -> None:
    here = ((Requirement(names.HOSTNAME_LABEL, "In", ("old",)),),)
    volume = Volume("data", node_terms=here if local else ())
    pods = [Pod("osd", node_selector={names.HOSTNAME_LABEL: "old"}, volumes=(volume,))]
    assert (
        "PersistentVolumeClaim 'data'"
        in str(find_template_problem(pool(), OLD, pods, Mode.SURGE, tuple))
    ) is local


def test_a_pod_needs_its_neighbour_to_move_with_it() -> None:
    term = PodTerm(names.HOSTNAME_LABEL, Selector((("app", "cache"),)), ("shop",))
    web, cache = Pod("web", "shop", affinity=(term,)), Pod("cache", "shop", labels={"app": "cache"})
    assert find_template_problem(pool(), OLD, [web, cache], Mode.SURGE, tuple) is None
    assert "required affinity to a Pod on another node" in str(
        find_template_problem(pool(), OLD, [web], Mode.SURGE, tuple)
    )


@pytest.mark.parametrize(
    ("wish", "refused"),
    [
        (f"{ARCH} In amd64", True),
        (f"{ARCH} In amd64 arm64", False),
        (f"{TYPE} NotIn t3.micro", False),
    ],
)
def test_a_pod_that_takes_nearly_any_type_keeps_no_node(wish: str, *, refused: bool) -> None:
    old = replace(OLD, labels={TYPE: "m5.large", ARCH: "amd64", FAMILY: "m5"})
    pods = [Pod("dns", required_node_terms=(pool(wish).requirements,))]
    why = find_template_problem(pool(f"{FAMILY} In m6i"), old, pods, Mode.RECREATE, tuple)
    assert (why is not None) is refused


def test_a_label_of_the_user_is_no_property_of_an_instance_type() -> None:
    group = "example.com/instance-group"
    old = replace(OLD, labels={TYPE: "m5.large", group: "blue"})
    pods = [Pod("db", node_selector={TYPE: "m5.large"})]
    assert find_template_problem(pool(f"{group} In green"), old, pods, Mode.SURGE, tuple) is None
