"""``suggest`` leads to the recommended set-up, which ``check`` accepts and which forces no Pod."""

import pytest

from noderotation.inputs.documents import Document
from noderotation.inputs.helm_values import unmodelled_values
from noderotation.inputs.snapshot import parse_snapshot
from tests.support.forecast.advice import findings, with_template
from tests.support.forecast.dumps import KEPT, Object, budget, deployment, node, pod, policy, pool
from tests.support.forecast.suggestions import suggested, with_changes

RELEASE = {"meta.helm.sh/release-name": "rotator", "meta.helm.sh/release-namespace": "platform"}
UNLIMITED = (with_template(pool(), terminationGracePeriod=None), node("a", "300h", grace=None))


@pytest.mark.parametrize(
    ("marks", "command"),
    [
        (None, "helm install noderotation build/chart --namespace kube-system"),
        (RELEASE, "helm upgrade rotator build/chart --namespace platform"),
        (RELEASE | {"argocd.argoproj.io/tracking-id": "x"}, ""),
    ],
)
def test_the_helm_step_fits_the_installation(marks: Object | None, command: str) -> None:
    server = [deployment("noderotation-hooks", marks)] if marks else []
    (step,) = (each for each in suggested(pool(), *server)["steps"] if each["action"] == "install")
    printed = "".join(step["commands"])
    assert printed.partition(" --wait")[0] == command
    assert "recommended=true" in (printed or step["message"])
    assert step["helmValues"]["recommended"]


def test_recommended_overrides_the_defaults_in_a_copy_of_the_charts_values() -> None:
    cluster = parse_snapshot([Document("dump", policy(strategy="MoveFirst"))])
    fleet = cluster.with_graceful_drain(protect_last_replica=True).fleet
    values: Object = {"drain": {"enabled": False}, "moveFirst": {"enabled": False}}
    assert len(list(unmodelled_values(values, fleet))) == 2
    assert list(unmodelled_values(values | {"recommended": True}, fleet)) == []


@pytest.mark.parametrize("optional", [False, True])
@pytest.mark.parametrize(("life", "days"), [("30h", "daily"), ("60h", "daily"), ("336h", "Sat")])
def test_check_accepts_the_single_chance_of_suggest(
    *, life: str, days: str, optional: bool
) -> None:
    world = [pool(life=life)]
    result = suggested(*world, flags=f"--days {days}")
    (only,) = result["policies"]
    assert only["spec"]["minRotationChances"] == 1
    assert "KBelowTwo" not in findings(only, *with_changes(result, world, optional=optional))


def test_check_asks_for_a_second_chance_that_the_nodes_can_afford() -> None:
    assert "KBelowTwo" in findings(policy(ageThreshold="calendar", minRotationChances=1), pool())


@pytest.mark.parametrize(
    "workload",
    [
        [pod("db", "a", KEPT)],
        [pod("db", "a", terminationGracePeriodSeconds=7200)],
        [pod("db", "a"), budget("db")],
    ],
)
def test_no_grace_period_is_offered_that_would_force_a_pod(workload: list[Object]) -> None:
    assert "terminationGracePeriod" not in str(suggested(*UNLIMITED, *workload)["steps"])
    result = suggested(policy(), *UNLIMITED, *workload)
    assert "terminationGracePeriod" not in str(result["steps"])
    assert "could force-delete Pod shop/db-a" in str(result["notes"])


@pytest.mark.parametrize(("strategy", "needed"), [("Surge", True), ("MoveFirst", False)])
def test_only_a_drain_by_karpenter_needs_a_grace_period(*, strategy: str, needed: bool) -> None:
    world = (policy(strategy=strategy), *UNLIMITED, pod("web", "a"))
    assert ("TGPUnset" in findings(*world)) == needed
    assert ("terminationGracePeriod" in str(suggested(*world)["steps"])) == needed


@pytest.mark.parametrize("field", ["rotateDrifted", "manageBudgets"])
def test_a_setting_that_the_user_has_turned_off_stays_off(field: str) -> None:
    rules = policy(strategy="MoveFirst")
    rules["spec"][field] = False
    result = suggested(rules, pool(), node("a", "300h"), flags="--start 01:00 --end 05:00")
    (only,) = result["policies"]
    assert only["spec"][field] is False
    assert f"{field}: false" in str(result["notes"])
