"""A what-if compares the cluster before and after a manifest, or begins with what it cannot tell."""

import json
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest
from click.testing import Result

from tests.support.forecast.dumps import (
    NO_DRIFT,
    Object,
    at,
    budget,
    deployment,
    node,
    pod,
    policy,
    pool,
)
from tests.support.forecast.overlays import edit, on_files, said, stored, template
from tests.support.forecast.served import invoke_on, serving
from tests.support.hook_calls.mergepatch import merged

pytestmark = pytest.mark.long

type Plan = Callable[..., Result]
ZONE = "topology.kubernetes.io/zone"
TYPE = "node.kubernetes.io/instance-type"
TAINT = template(taints=[{"key": "team", "value": "ml", "effect": "NoSchedule"}])
POOL = merged(
    pool(disruption=NO_DRIFT), {"spec": {"template": {"metadata": {"labels": {"tier": "web"}}}}}
)
FROM_GIT = merged(POOL, {"spec": {"disruption": None}})
HELM = {"annotations": {"meta.helm.sh/release-name": "platform"}}
OWNERS = [
    HELM,
    {"labels": {"app.kubernetes.io/managed-by": "Helm"}},
    {"labels": {"kustomize.toolkit.fluxcd.io/name": "infra"}},
    {"annotations": {"argocd.argoproj.io/tracking-id": "infra"}},
]


def machine(name: str, life: str = "336h") -> list[Object]:
    labels = {"kubernetes.io/arch": "amd64", "tier": "web", ZONE: "a", TYPE: "m5.large"}
    claim, host = (
        merged(e, {"metadata": {"labels": labels}})
        for e in node(name, "100h" if name == "a" else "200h")["items"]
    )
    return [
        merged(claim, {"spec": {"expireAfter": life}, "status": {"capacity": {"cpu": "2"}}}),
        host,
    ]


def cluster(*more: Object, own: Object = POOL, **spec: Any) -> list[Object]:
    """Return a dump in which two Deployments have a Pod on each of two nodes."""
    life = own["spec"]["template"]["spec"]["expireAfter"]
    pods = [pod(app, on, **spec) for app in ("web", "cart") for on in "ab"]
    elsewhere = merged(pod("dns", "system"), {"metadata": {"namespace": "kube-system"}})
    rules = policy(strategy="MoveFirst", rotateDrifted=True)
    return [
        stored(e)
        for e in (rules, own, *machine("a", life), *machine("b", life), *pods, elsewhere, *more)
    ]


def requiring(key: str, *values: str, **more: object) -> Object:
    return template(requirements=[{"key": key, "operator": "In", "values": values, **more}])


@pytest.fixture
def plan(tmp_path: Path) -> Plan:
    def run(objects: Sequence[Object], *manifests: Object, flags: str = "") -> Result:
        return on_files(
            tmp_path,
            f"plan --for 10d --working-hours 00:00-01:00 {flags}",
            dump=objects,
            edit=manifests,
        )

    return run


def compared(plan: Plan, objects: Sequence[Object], *manifests: Object, flags: str = "") -> Any:
    return json.loads(plan(objects, *manifests, flags=f"-o json {flags}").stdout)["whatIf"]


@pytest.mark.parametrize(
    ("manifest", "spec"),
    [
        (TAINT, {}),
        (
            requiring("kubernetes.io/arch", "arm64"),
            {"nodeSelector": {"kubernetes.io/arch": "amd64"}},
        ),
        (requiring(ZONE, "b"), {"nodeSelector": {ZONE: "a"}}),
        (
            edit(POOL, template={"metadata": {"labels": {"tier": None}}}),
            {"nodeSelector": {"tier": "web"}},
        ),
        (
            edit(POOL, template={"metadata": {"labels": {"tier": "db"}}}),
            {"nodeSelector": {"tier": "web"}},
        ),
        (requiring("karpenter.k8s.aws/instance-cpu", "1"), {"overhead": {"cpu": "1"}}),
        (edit(POOL, limits={"nvidia.com/gpu": "0"}), {"overhead": {"nvidia.com/gpu": "1"}}),
        (edit(POOL, limits={"cpu": "50m"}), {}),
        (edit(POOL, limits={"cpu": "0"}), {}),
    ],
)
def test_stranded_workloads_go_down_for_good(plan: Plan, manifest: Object, spec: Object) -> None:
    done = plan(cluster(**spec), manifest)
    assert "2 workloads will go down" in said(done)
    assert said(done).startswith("The change leaves Pods of 2 workloads without a NodePool")
    assert "Workloads that go down for good 0 2 worse" in said(done)
    assert (done.exit_code, "better" in done.stdout) == (1, False)


def test_stranded_workloads_on_nodes_that_never_expire_are_not_called_safe(plan: Plan) -> None:
    done = plan(cluster(own=pool(life="Never")), TAINT)
    assert "2 workloads can get no new node" in said(done)
    assert (done.exit_code, "No workload will go down" in said(done)) == (1, False)


def test_a_toleration_or_another_nodepool_saves_the_pods(plan: Plan) -> None:
    tolerant = compared(plan, cluster(tolerations=[{"operator": "Exists"}]), TAINT)
    rescued = compared(plan, cluster(), TAINT, pool("spare"))
    for result in (tolerant, rescued):
        assert (
            result["stranded"],
            result["cannotTell"],
            result["after"]["workloadsDownForGood"],
        ) == ([], [], 0)


@pytest.mark.parametrize(
    "old", [stored(POOL, applied=True), *(merged(POOL, {"metadata": e}) for e in OWNERS)]
)
def test_a_nodepool_from_git_loses_its_drift_budget(plan: Plan, old: Object) -> None:
    done = plan(cluster(own=old), FROM_GIT, flags="--new-image")
    assert said(done).startswith("The change makes things worse.")
    assert "Drains in working hours 0 2 worse" in said(done)
    assert "better" not in done.stdout


@pytest.mark.parametrize(
    ("manager", "operation", "budget_by", "is_removed"),
    [
        ("helm", "Update", "helm", True),
        ("helm", "Update", "kubectl-patch", False),
        ("argocd-controller", "Apply", "kubectl-patch", False),
        ("kustomize-controller", "Apply", "kubectl-patch", True),
        ("Terraform", "Apply", "Terraform", True),
        ("kubectl-create", "Update", "kubectl-create", False),
    ],
)
def test_managed_fields_show_what_is_removed(
    plan: Plan, manager: str, operation: str, budget_by: str, *, is_removed: bool
) -> None:
    entries = [
        {
            "manager": manager,
            "operation": operation,
            "fieldsV1": {"f:spec": {".": {}, "f:template": {}}},
        },
        {"manager": budget_by, "fieldsV1": {"f:spec": {"f:disruption": {"f:budgets": {}}}}},
    ]
    old = merged(POOL, {"metadata": {"managedFields": entries}})
    result = compared(plan, cluster(own=old), FROM_GIT, flags="--new-image")
    assert result["verdict"] == ("worse" if is_removed else "same")


def test_defaults_that_a_manifest_omits_are_no_change(plan: Plan) -> None:
    defaults = {"consolidateAfter": "0s", "consolidationPolicy": "WhenEmptyOrUnderutilized"}
    old = merged(POOL, {"metadata": HELM, "spec": {"disruption": defaults}})
    done = plan(cluster(own=old), POOL)
    assert (done.exit_code, "changes nothing in NodePool api" in said(done)) == (0, True)


@pytest.mark.parametrize("owner", [*OWNERS, {}])
def test_a_pdb_changes_from_one_kind_of_limit_to_the_other(plan: Plan, owner: Object) -> None:
    old = merged(
        budget("web"), {"metadata": owner, "spec": {"maxUnavailable": None, "minAvailable": 2}}
    )
    result = compared(plan, cluster(old), budget("web", 1))
    assert (result["before"]["blockedDrains"], result["after"]["blockedDrains"]) == (2, 0)


def test_a_partial_manifest_removes_nothing_that_kubectl_has_applied(plan: Plan) -> None:
    objects = cluster(stored(budget("web", 1), applied=True), own=stored(POOL, applied=True))
    result = compared(
        plan, objects, edit(budget("web"), maxUnavailable=0), edit(POOL, limits={"cpu": 90})
    )
    assert (result["after"]["blockedDrains"], "removed" in str(result["changes"])) == (2, False)


@pytest.mark.parametrize(("unavailable", "down"), [(1, 0), (2, 1)])
def test_a_new_pdb_allows_as_many_evictions_as_it_says(
    plan: Plan, unavailable: int, down: int
) -> None:
    pods = [merged(pod("mail", "a"), {"metadata": {"name": name}}) for name in ("m1", "m2")]
    done = plan(cluster(*pods)[1:], budget("mail", unavailable), flags="-o json")
    assert len(json.loads(done.stdout)["outages"]) == down


def other(kind: str, version: str) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "default"}, "spec": {"a": 1}}


SCALED = deployment("web", replicas=5)


@pytest.mark.parametrize(
    ("manifest", "named"),
    [
        (SCALED, "spec.replicas in Deployment shop/web"),
        (deployment("new", replicas=1), "Deployment shop/new"),
        (pod("new", "a"), "Pod shop/new-a"),
        (other("EC2NodeClass", "karpenter.k8s.aws/v1"), "--new-image"),
        (other("ScaledObject", "keda.sh/v1alpha1"), "ScaledObject"),
        (POOL | {"kind": "Nodepool"}, "Did you mean kind: NodePool"),
        (edit(POOL, disruption={"consolidateAfter": "5m"}), "consolidateAfter"),
        (
            edit(
                POOL,
                disruption={
                    "budgets": [*NO_DRIFT["budgets"], {"nodes": "0", "reasons": ["Empty"]}]
                },
            ),
            "consolidation",
        ),
        (edit(POOL, quantum=True), "spec.quantum"),
        (edit(POOL, limits={"cpu": "2"}), "uses 4 cpu"),
        (edit(pool("apl"), weight=3), "no NodePool apl"),
        (template(startupTaints=[{"key": "cni", "effect": "NoSchedule"}]), "startupTaints"),
        (template(nodeClassRef={"name": "typo"}), "'typo'"),
        (requiring(TYPE, "t3.nano"), "which machines"),
        (requiring(TYPE, "m5.large", minValues=1), "minValues"),
        (requiring("karpenter.sh/capacity-type", "ondemand"), "which machines"),
        (requiring("kubernetes.io/arch", "arm64"), "container images"),
        (FROM_GIT, "omits spec.disruption.budgets"),
        (merged(budget("web", 1), {"spec": {"minAvailible": 1}}), "spec.minAvailible"),
        (budget("wbe"), "selects no Pod"),
        ({"policies": {"nightly": policy()["spec"]}, "drain": {"enabled": True}}, "drain.enabled"),
    ],
)
def test_what_is_not_modelled_comes_first_and_gets_no_verdict(
    plan: Plan, manifest: Object, named: str
) -> None:
    done = plan(cluster(deployment("web", replicas=2)), manifest)
    assert (done.exit_code, done.output[:12]) == (3, "Cannot tell:")
    assert named in said(done)
    assert not re.search(r"will go down|better|worse|Worst finding", said(done))


SPREAD = [
    {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}}
]
AGENT = merged(
    pod("cni", "a"),
    {"metadata": {"ownerReferences": [{"kind": "DaemonSet", "name": "cni", "controller": True}]}},
)


@pytest.mark.parametrize(
    ("objects", "manifest", "named"),
    [
        (cluster(pool("small", limits={"cpu": "2"})), TAINT, "move to NodePool small"),
        (
            cluster(node("system", "1h")["items"][1] | {"metadata": {"name": "system"}}),
            TAINT,
            "Node system",
        ),
        (cluster(AGENT, tolerations=[{"operator": "Exists"}]), TAINT, "DaemonSet shop/cni"),
        (cluster(topologySpreadConstraints=SPREAD), requiring(ZONE, "b"), "relative to other Pods"),
        (
            cluster(budget("web", 1)),
            edit(budget("web"), maxUnavailable=1, selector={"matchLabels": {"app": "wbe"}}),
            "selects no Pod",
        ),
        (
            cluster(),
            edit(policy(), suspend=True) | {"metadata": {"name": "nighty"}},
            "no RotationPolicy nighty",
        ),
        (cluster(pool("spare"), own=pool(life="100h")), TAINT, "their later drains"),
        (cluster()[1:], pool("spot", weight=50), "in NodePool spot"),
    ],
)
def test_the_cluster_can_put_a_modelled_field_in_doubt(
    plan: Plan, objects: list[Object], manifest: Object, named: str
) -> None:
    assert named in compared(plan, objects, manifest)["cannotTell"][0]


@pytest.mark.parametrize(("life", "is_unknown"), [("336h", True), ("400h", False)])
def test_going_back_to_the_template_of_drifted_nodes(
    plan: Plan, life: str, *, is_unknown: bool
) -> None:
    objects = cluster()
    objects[1] = merged(objects[1], template(expireAfter="500h"))
    drift = {"type": "Drifted", "status": "True", "reason": "NodePoolDrifted"}
    objects[2] = merged(
        objects[2], {"spec": POOL["spec"]["template"]["spec"], "status": {"conditions": [drift]}}
    )
    assert bool(compared(plan, objects, template(expireAfter=life))["cannotTell"]) is is_unknown


def test_more_replicas_invent_no_problem(plan: Plan) -> None:
    objects = cluster(deployment("web", replicas=2))
    before, after = (
        json.loads(plan(objects, e, flags="-o json").stdout)
        for e in (deployment("web", replicas=2), SCALED)
    )
    assert (after["findings"], after["rotations"]) == (before["findings"], before["rotations"])
    assert (before["whatIf"]["verdict"], after["whatIf"]["verdict"]) == ("same", "cannotTell")


QUESTIONS = ["--node a", "-n shop", "--workload shop/web", "--next-window", "--by 3d"]
OUTPUTS = [
    "--all",
    "--pool api",
    "-o markdown",
    "-o json",
    "-o json -n shop",
    "-o json --by 3d",
    "-o html",
    "-o svg",
]


@pytest.mark.parametrize("flags", [*QUESTIONS, *OUTPUTS])
def test_every_output_has_the_comparison_or_the_doubt(plan: Plan, flags: str) -> None:
    objects = cluster(own=merged(POOL, {"metadata": HELM}))
    text = said(plan(objects, FROM_GIT, flags=f"--new-image {flags}"))
    assert "The change makes things worse." in text[:700]
    assert re.search(r"(?i)before.*after", text)
    assert ("Before: " in text) is (flags in QUESTIONS)
    unknown = plan(objects, SCALED, flags=f"--new-image {flags}")
    assert (unknown.exit_code, "Cannot tell:" in said(unknown)[:700]) == (3, True)


def test_a_question_about_a_new_object(plan: Plan) -> None:
    assert plan(cluster(), deployment("new"), flags="--workload shop/new").exit_code == 3
    assert "adds NodePool spare" in said(plan(cluster(), pool("spare"), flags="--pool spare"))


def test_a_window_in_another_time_zone_does_not_move_the_working_hours(plan: Plan) -> None:
    result = compared(plan, cluster(), policy(zone="Europe/Athens"))
    assert (result["before"]["drainsInWorkingHours"], result["verdict"]) == (0, "worse")


def test_a_second_policy_is_compared_with_the_first_and_the_first_with_karpenter(
    plan: Plan,
) -> None:
    rival = policy() | {"metadata": {"name": "rival"}}
    assert compared(plan, cluster(), rival)["after"]["nodesWithoutPolicy"] == 2
    assert "KARPENTER ALONE" in plan(cluster()[1:], rival).stdout


@pytest.mark.parametrize(
    ("manifest", "verdict"),
    [(SCALED, "cannotTell"), (budget("web"), "worse"), (edit(policy(), suspend=True), "worse")],
)
def test_the_source_of_the_cluster_makes_no_difference(
    plan: Plan, tmp_path: Path, manifest: Object, verdict: str
) -> None:
    handwritten = [merged(each, {"metadata": {"uid": None}}) for each in cluster()]
    assert compared(plan, handwritten, manifest)["verdict"] == verdict
    first = on_files(tmp_path, "plan -o json", edit=[manifest], dump=cluster())
    with serving(handwritten) as server:
        live = invoke_on(
            server,
            tmp_path,
            f"plan {tmp_path / 'edit.json'} --context test --at {at('0s')} -o json",
        )
    assert json.loads(live.stdout)["whatIf"] == json.loads(first.stdout)["whatIf"]
    assert json.loads(live.stdout)["whatIf"]["verdict"] == verdict


@pytest.mark.parametrize(
    "manifest",
    [
        edit(POOL, disruption=None),
        policy(nodePoolSelector={"matchLabels": {"a": "b"}}) | {"metadata": {"name": "unused"}},
        edit(POOL, template={"metadata": {"annotations": {"karpenter.sh/do-not-disrupt": "true"}}}),
    ],
)
def test_a_harm_that_lies_beyond_the_plan_is_not_called_harmless(
    plan: Plan, manifest: Object
) -> None:
    assert said(plan(cluster(), manifest)).startswith("The change causes a new warning.")


def test_a_policy_field_can_be_beyond_the_forecast(plan: Plan) -> None:
    freeze = edit(policy(), exclusions=[{"start": at("480h"), "end": at("960h")}])
    assert "Add --for 47d" in compared(plan, cluster(), freeze)["cannotTell"][0]
    assert compared(plan, cluster(), freeze, flags="--for 47d")["after"]["expired"] > 0
    hold = edit(policy(), safety={"holdWhile": [{"name": "errors", "query": "up == 0"}]})
    assert "holdWhile" in compared(plan, cluster(), hold)["cannotTell"][0]


def test_pods_that_must_change_their_nodepool_are_pointed_out(plan: Plan) -> None:
    assert "4 Pods can get a new node only in another NodePool (spare)" in said(
        plan(cluster(pool("spare")), TAINT)
    )


def test_spot_nodes_and_a_change_of_policy_are_pointed_out(plan: Plan) -> None:
    key = "karpenter.sh/capacity-type"
    on_demand = cluster(own=merged(POOL, requiring(key, "on-demand")))
    assert "can get Spot nodes" in said(plan(on_demand, requiring(key, "on-demand", "spot")))
    special = policy(nodePoolSelector={"matchLabels": {"a": "b"}}) | {
        "metadata": {"name": "special"}
    }
    labelled = merged(edit(POOL), {"metadata": {"labels": {"a": "b"}}})
    assert "special in place of nightly" in str(
        compared(plan, cluster(special), labelled)["warnings"]
    )


ARCH = "kubernetes.io/arch"
TIER_AGENT = merged(AGENT, {"spec": {"nodeSelector": {"tier": "web"}}})


def spare(key: str, value: str) -> Object:
    return dict(merged(pool("spare"), {"spec": requiring(key, value)["spec"]}))


@pytest.mark.parametrize(
    ("objects", "manifest", "named"),
    [
        (cluster(spare(ARCH, "arm64")), TAINT, "your container images"),
        (cluster(spare(ARCH, "arm64")), edit(POOL, limits={"cpu": "0"}), "your container images"),
        (cluster(spare(TYPE, "t3.nano")), TAINT, "which machines your cloud offers"),
        (cluster(spare(ZONE, "b"), topologySpreadConstraints=SPREAD), TAINT, "relative to other"),
        (cluster(), requiring(ARCH, "amd64", "arm64"), "your container images"),
        (cluster(), template(requirements=[]), "your container images"),
        (
            cluster(TIER_AGENT),
            edit(POOL, template={"metadata": {"labels": {"tier": "db"}}}),
            "DaemonSet shop/cni",
        ),
        (
            cluster(),
            edit(POOL, disruption={"budgets": [{"nodes": "50%"}, *NO_DRIFT["budgets"]]}),
            "for consolidation",
        ),
        (cluster(), pool("spot", weight=50), "in NodePool spot"),
        (cluster(), edit(POOL, limits={"cpu": "4"}), "status.resources"),
        (
            cluster(terminationGracePeriodSeconds=600),
            template(terminationGracePeriod="1m"),
            "longer --for",
        ),
        (cluster(budget("web")), template(terminationGracePeriod=None), "longer --for"),
    ],
)
def test_an_effect_that_no_number_shows_gets_no_verdict(
    plan: Plan, objects: list[Object], manifest: Object, named: str
) -> None:
    assert named in " ".join(compared(plan, objects, manifest)["cannotTell"])


@pytest.mark.parametrize(
    ("objects", "manifest"),
    [
        (cluster(spare(ARCH, "arm64"), nodeSelector={ARCH: "amd64"}), TAINT),
        (cluster(spare(TYPE, "m5.large")), TAINT),
        (cluster(spare(TYPE, "t3.nano"), pool("other")), TAINT),
        (cluster(nodeSelector={ARCH: "amd64"}), requiring(ARCH, "amd64", "arm64")),
        (cluster(TIER_AGENT), template(terminationGracePeriod="2h")),
        (cluster(), edit(POOL, limits={"cpu": "6"})),
    ],
)
def test_a_similar_change_with_a_known_effect_gets_a_verdict(
    plan: Plan, objects: list[Object], manifest: Object
) -> None:
    assert compared(plan, objects, manifest)["cannotTell"] == []


def test_a_longer_plan_shows_the_effect_of_a_grace_period(plan: Plan) -> None:
    objects = cluster(terminationGracePeriodSeconds=600)
    result = compared(plan, objects, template(terminationGracePeriod="1m"), flags="--for 30d")
    assert result["verdict"] == "worse"


def test_a_new_nodepool_without_the_drift_budget_causes_a_warning(plan: Plan) -> None:
    assert said(plan(cluster(), pool("more"))).startswith("The change causes a new warning.")


def test_a_new_taint_is_checked_only_against_running_pods(plan: Plan) -> None:
    objects = cluster(tolerations=[{"operator": "Exists"}])
    assert "Check your CronJobs" in said(plan(objects, TAINT))
