"""A finding or a note belongs to its Pods and NodePools, whatever its message lists or leaves out."""

import re
from collections.abc import Callable

import pytest
from click.testing import CliRunner

from noderotation.commands.main import group
from tests.support.forecast.dumps import (
    EXAMPLE,
    KEPT,
    Object,
    budget,
    listed,
    node,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.safety import NIGHT, exhausted, job_pod

APPS = [f"app{n}" for n in range(1, 13)]
"""More names than a message lists. ``app1`` is a prefix of the last three."""


def replicas(app: str, marks: Object | None = None, **spec: object) -> Object:
    """Return a Pod on node a, and a second one on a node that is not Karpenter's."""
    return listed(pod(app, "a", marks, **spec), pod(app, "other"))


def job(app: str, protection: str = "true") -> Object:
    made = job_pod("a", protection)
    made["metadata"] |= {"name": f"{app}-a", "labels": {"app": app}}
    made["metadata"]["ownerReferences"][0]["name"] = app
    return made


def warnings(app: str, *objects: Object) -> list[str]:
    text = run(f"plan --for 1d --workload shop/{app}", pool(), *objects).stdout
    return re.findall(r"^warning (\w+):", text, re.MULTILINE)


@pytest.mark.long
@pytest.mark.parametrize(
    ("make", "grace", "code"),
    [
        (
            lambda app: listed(replicas(app), exhausted(app)),
            "1h",
            "DisruptionNotAllowed",
        ),
        (lambda app: replicas(app, KEPT), None, "DrainCannotEnd"),
        (lambda app: pod(app, "a"), "1h", "SingleReplica"),
        (job, "1h", "JobProtected"),
        (job, None, "JobProtected"),
        (lambda app: listed(job(app, ""), budget(app)), "1h", "JobProtected"),
    ],
)
def test_twelve_blocked_workloads_on_one_node_get_the_same_findings(
    make: Callable[[str], Object], grace: str | None, code: str
) -> None:
    objects = policy(NIGHT), node("a", "300h", grace=grace)
    blocked = [*objects, *map(make, APPS), replicas("app")]
    assert {app: warnings(app, *blocked) for app in APPS} == {app: [code] for app in APPS}
    assert warnings("app", *blocked) == []


def test_every_workload_learns_that_no_new_node_could_replace_its_node() -> None:
    stuck = [replicas(app, nodeSelector={"disk": "none"}) for app in APPS]
    objects = policy(NIGHT), node("a", "300h"), *stuck
    assert [warnings(app, *objects) for app in APPS] == [["NoSuccessorPossible"]] * len(APPS)


def test_no_pod_of_a_skipped_node_gets_a_second_finding() -> None:
    blocked = (listed(replicas(app), exhausted(app)) for app in APPS)
    plan = planned(policy(NIGHT), pool(), node("a", "300h"), *blocked)
    assert [each["code"] for each in plan["findings"] if each.get("nodeClaim")] == [
        "DisruptionNotAllowed"
    ]


def test_a_question_about_one_nodepool_keeps_exactly_its_notes_and_the_general_ones() -> None:
    # "was" also occurs in the general note "... because their NodePool was not found".
    pools = [pool(name) for name in ("api", "api-2", "was")]
    objects = policy(NIGHT, suspend=True), *pools, node("a", "300h"), node("b", "300h", of="gone")
    text = " ".join(run("plan --for 1d --pool api --all", *objects).stdout.split())
    assert re.findall(r"No rotation starts in NodePool (\S+),", text) == ["api"]
    assert "their NodePool was not found" in text


def test_the_answer_about_a_workload_names_its_forced_drain() -> None:
    arguments = ["plan", str(EXAMPLE), "--workload", "shop/orders"]
    text = " ".join(CliRunner().invoke(group, arguments).stdout.split())
    assert "(DrainForced): Pod shop/orders-0 is force-deleted on Thu 05 Nov" in text
