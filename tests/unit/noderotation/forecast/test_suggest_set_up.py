"""``suggest`` leads to a set-up that ``check`` accepts, and keeps what the user has turned off."""

import pytest

from noderotation.forecast.release import INSTALL_COMMAND
from tests.support.forecast.advice import findings, with_template
from tests.support.forecast.dumps import (
    deployment,
    minimal,
    node,
    pod,
    policy,
    pool,
)
from tests.support.forecast.suggestions import suggested, with_changes

RELEASE = {"meta.helm.sh/release-name": "rotator", "meta.helm.sh/release-namespace": "platform"}
UNLIMITED = (with_template(pool(), terminationGracePeriod=None), node("a", "300h", grace=None))


def test_only_a_cluster_without_noderotation_gets_the_helm_step() -> None:
    install, policies = suggested(pool())["steps"]
    assert (install["commands"], install["helmValues"]) == ([INSTALL_COMMAND], {})
    assert suggested(pool(), deployment("noderotation-hooks", RELEASE))["steps"] == [policies]


@pytest.mark.parametrize(("life", "days"), [("30h", "daily"), ("60h", "daily"), ("336h", "Sat")])
def test_check_accepts_the_single_chance_of_suggest(life: str, days: str) -> None:
    world = [pool(life=life)]
    result = suggested(*world, flags=f"--days {days}")
    (only,) = result["policies"]
    assert only["spec"]["minRotationChances"] == 1
    assert "KBelowTwo" not in findings(only, *with_changes(result, world))


def test_check_asks_for_a_second_chance_that_the_nodes_can_afford() -> None:
    assert "KBelowTwo" in findings(minimal(minRotationChances=1), pool())


@pytest.mark.parametrize(("strategy", "needed"), [("Surge", True), ("MoveFirst", False)])
def test_only_a_drain_by_karpenter_needs_a_grace_period(*, strategy: str, needed: bool) -> None:
    world = (policy(strategy=strategy), *UNLIMITED, pod("web", "a"))
    assert ("TGPUnset" in findings(*world)) == needed
    assert suggested(*world)["nodePoolChanges"] == []


@pytest.mark.parametrize("field", ["rotateDrifted", "manageBudgets"])
def test_a_setting_that_the_user_has_turned_off_stays_off(field: str) -> None:
    rules = minimal()
    rules["spec"][field] = False
    result = suggested(rules, pool(), node("a", "300h"), flags="--start 01:00 --end 05:00")
    (only,) = result["policies"]
    assert only["spec"][field] is False
    assert f"{field}: false" in str(result["notes"])
