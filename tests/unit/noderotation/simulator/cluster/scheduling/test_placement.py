"""Which Pod fits which Node, and why not."""

import pytest

from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.scheduling.placement import (
    FitResult,
    Fitting,
    refusal,
    unavailable,
)
from noderotation.simulator.cluster.scheduling.resources import amounts_of
from noderotation.simulator.cluster.scheduling.snapshot import Place, Snapshot, place_of
from tests.support.simulator.cluster.scheduling.places import (
    ZONE,
    expression,
    node_affinity,
    place,
    pod,
    required,
    web,
)

NOT_SELECTED = "node(s) didn't match Pod's node affinity/selector"
TAINTED = "node(s) had untolerated taint(s)"
SKEWED = "node(s) didn't match pod topology spread constraints"


def asked(request: Obj, where: Place, *others: Place, **there: list[Obj]) -> str | None:
    return refusal(request, where, Snapshot((where, *others), there))


def test_a_pod_fits_an_empty_node() -> None:
    assert asked(pod(), place()) is None


def test_all_that_lacks_is_told() -> None:
    greedy = pod(cpu="3")
    greedy["spec"]["containers"][0]["resources"]["requests"]["example.com/gpu"] = "1"
    there = [pod(), pod(), pod()]
    told = "Insufficient cpu, Insufficient example.com/gpu, Too many pods"
    assert asked(greedy, place(), n=there) == told


@pytest.mark.parametrize(
    ("affinity", "outcome"),
    [
        (node_affinity(expression("cpus", "In", "2", "4")), None),
        (node_affinity(expression("cpus", "NotIn", "4")), NOT_SELECTED),
        (node_affinity(expression("cpus", "Exists")), None),
        (node_affinity(expression("cpus", "DoesNotExist")), NOT_SELECTED),
        (node_affinity(expression("cpus", "Gt", "3")), None),
        (node_affinity(expression("cpus", "Lt", "4")), NOT_SELECTED),
        (node_affinity(expression(ZONE, "Gt", "1")), NOT_SELECTED),
        (node_affinity(expression("none", "Lt", "1")), NOT_SELECTED),
        # One of several alternatives is enough; an empty one is none.
        (node_affinity(expression("cpus", "In", "2"), expression("cpus", "In", "4")), None),
        (node_affinity({}), NOT_SELECTED),
        (
            node_affinity(
                {"matchFields": expression("metadata.name", "In", "n")["matchExpressions"]}
            ),
            None,
        ),
    ],
)
def test_required_node_affinity(affinity: Obj, outcome: str | None) -> None:
    assert asked(pod(affinity=affinity), place()) == outcome


def test_the_node_selector_is_asked_beside_the_affinity() -> None:
    affinity = node_affinity(expression("cpus", "Exists"))
    assert asked(pod(nodeSelector={ZONE: "b"}, affinity=affinity), place()) == NOT_SELECTED


def test_a_node_that_is_not_named_is_not_looked_at() -> None:
    fields = expression("metadata.name", "In", "other")["matchExpressions"]
    affinity = node_affinity({"matchFields": fields})
    told = "node(s) didn't satisfy plugin(s) [NodeAffinity]"
    assert asked(pod(affinity=affinity), place()) == told


@pytest.mark.parametrize(
    ("taint", "toleration", "outcome"),
    [
        ({"key": "k", "effect": "NoSchedule"}, None, TAINTED),
        ({"key": "k", "effect": "NoExecute"}, None, TAINTED),
        ({"key": "k", "effect": "PreferNoSchedule"}, None, None),
        ({"key": "k", "effect": "NoSchedule"}, {"key": "k", "operator": "Exists"}, None),
        ({"key": "k", "effect": "NoSchedule"}, {"operator": "Exists"}, None),
        ({"key": "k", "effect": "NoSchedule"}, {"key": "k"}, None),
        ({"key": "k", "value": "v", "effect": "NoSchedule"}, {"key": "k"}, TAINTED),
        ({"key": "k", "value": "v", "effect": "NoSchedule"}, {"key": "k", "value": "v"}, None),
        (
            {"key": "k", "effect": "NoSchedule"},
            {"key": "k", "operator": "Exists", "effect": "NoExecute"},
            TAINTED,
        ),
    ],
)
def test_taints_and_tolerations(taint: Obj, toleration: Obj | None, outcome: str | None) -> None:
    tolerations = [] if toleration is None else [toleration]
    assert asked(pod(tolerations=tolerations), place(taints=(taint,))) == outcome


def test_a_cordon_keeps_away_who_does_not_tolerate_it() -> None:
    taint = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
    cordoned = place(unschedulable=True, taints=(taint,))
    assert asked(pod(), cordoned) == "node(s) were unschedulable"
    assert asked(pod(tolerations=[{**taint, "operator": "Exists"}]), cordoned) is None


def test_anti_affinity_keeps_pods_apart_in_both_directions() -> None:
    shy = pod(affinity=required("podAntiAffinity", web()))
    near, far = place("n"), place("m", zone="b")
    told = "node(s) didn't match pod anti-affinity rules"
    assert (asked(shy, near, far, n=[pod()]), asked(shy, far, near, n=[pod()])) == (told, None)
    told = "node(s) didn't satisfy existing pods anti-affinity rules"
    assert (asked(pod(), near, far, n=[shy]), asked(pod(), far, near, n=[shy])) == (told, None)


def test_affinity_wants_company_in_the_same_domain() -> None:
    social = pod("db", affinity=required("podAffinity", web()))
    near, far = place("n"), place("m", zone="b")
    told = "node(s) didn't match pod affinity rules"
    assert (asked(social, near, far, n=[pod()]), asked(social, far, near, n=[pod()])) == (
        None,
        told,
    )
    assert asked(social, near) == told


def test_the_first_of_its_kind_may_be_alone() -> None:
    assert asked(pod(affinity=required("podAffinity", web())), place()) is None


@pytest.mark.parametrize(
    ("term", "outcome"),
    [
        ({}, None),
        ({"namespaces": ["other"]}, "node(s) didn't match pod anti-affinity rules"),
        ({"namespaceSelector": {}}, "node(s) didn't match pod anti-affinity rules"),
        (
            {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "default"}}},
            None,
        ),
    ],
)
def test_terms_are_about_the_own_namespace_unless_they_name_others(
    term: Obj, outcome: str | None
) -> None:
    shy = pod(affinity=required("podAntiAffinity", web(**term)))
    assert asked(shy, place(), n=[pod(namespace="other")]) == outcome


def spread(**more: object) -> Obj:
    constraint = web(maxSkew=1, whenUnsatisfiable="DoNotSchedule", **more)
    return pod(topologySpreadConstraints=[constraint])


def test_a_spread_refuses_the_domain_that_is_ahead() -> None:
    near, far = place("n"), place("m", zone="b")
    outcomes = [asked(spread(), one, near, far, n=[pod()]) for one in (near, far)]
    assert outcomes == [SKEWED, None]


def test_a_spread_leaves_out_who_is_leaving_and_nodes_that_the_pod_may_not_be_on() -> None:
    leaving = pod()
    leaving["metadata"]["deletionTimestamp"] = "2026-11-30T00:00:00Z"
    near, far = place("n"), place("m", zone="b")
    assert asked(spread(), near, far, n=[leaving]) is None
    picky = spread()
    picky["spec"]["nodeSelector"] = {ZONE: "a"}
    assert asked(picky, near, far, n=[pod()]) is None


def test_a_spread_counts_tainted_nodes_unless_it_is_told_not_to() -> None:
    near = place("n")
    far = place("m", zone="b", taints=({"key": "k", "effect": "NoSchedule"},))
    assert asked(spread(), near, far, n=[pod()]) == SKEWED
    assert asked(spread(nodeTaintsPolicy="Honor"), near, far, n=[pod()]) is None


def test_a_spread_over_too_few_domains_starts_from_nothing() -> None:
    assert asked(spread(minDomains=2), place(), n=[pod()]) == SKEWED
    assert asked(spread(), place(), n=[pod()]) is None


def test_a_node_without_the_topology_label_is_in_no_domain() -> None:
    bare = Place("n", {}, (), amounts_of({"cpu": "4", "pods": "3"}))
    assert asked(spread(), bare) == f"{SKEWED} (missing required label)"


def test_only_a_spread_over_pods_of_the_same_revision_counts_them_alone() -> None:
    new = spread(matchLabelKeys=["revision"])
    new["metadata"]["labels"]["revision"] = "2"
    assert asked(new, place("n"), place("m", zone="b"), n=[pod()]) is None


def test_a_refusal_is_final_when_the_pods_that_are_there_have_no_part_in_it() -> None:
    where = place()
    snapshot = Snapshot([where], {"n": [pod(cpu="3")]})
    results = [Fitting(pod(cpu=cpu), snapshot).result(where) for cpu in ("1", "2", "5")]
    assert results == [
        FitResult(),
        FitResult(("Insufficient cpu",), is_final=False),
        FitResult(("Insufficient cpu",), is_final=True),
    ]


def test_the_message_counts_the_nodes_by_reason() -> None:
    reasons = {
        "a": ["Insufficient cpu"],
        "b": ["Insufficient cpu", "Insufficient memory"],
        "c": [NOT_SELECTED],
    }
    assert unavailable(reasons) == (
        "0/3 nodes are available: 1 Insufficient memory, "
        "1 node(s) didn't match Pod's node affinity/selector, 2 Insufficient cpu."
    )
    assert unavailable({}) == "no nodes available to schedule pods"


def test_a_snapshot_knows_what_its_pods_take() -> None:
    node = {
        "metadata": {"name": "n", "labels": {"a": "b"}},
        "spec": {"unschedulable": True},
        "status": {"allocatable": {"cpu": "4", "pods": "3"}},
    }
    bound, done, free = pod(nodeName="n"), pod(nodeName="n"), pod()
    done["status"] = {"phase": "Succeeded"}
    snapshot = Snapshot.of([node], [bound, done, free])
    assert snapshot.places == {"n": place_of(node)}
    assert snapshot.used_at("n") == amounts_of({"cpu": "1", "pods": "1"})
    trial = snapshot.copy()
    trial.put(free, "n")
    assert trial.used_at("n") == amounts_of({"cpu": "2", "pods": "2"})
    trial.take(bound, "n")
    assert (trial.pods_at("n"), snapshot.pods_at("n")) == ([free], [bound])
