"""The plan names the Pods that a drain harms, lets Jobs end, and says which nodes expire after its end."""

from typing import Any

import pytest

from tests.support.forecast.dumps import (
    KEPT,
    Object,
    at,
    budget,
    node,
    planned,
    pod,
    policy,
    pool,
    run,
    starts,
)
from tests.support.forecast.safety import NIGHT, A, exhausted, job_pod, missed

FORCING = policy(NIGHT, safety={"onLastChance": "Rotate"}, jobs={"enabled": False})


def owned(kind: str, on: str = "a", **labels: str) -> Object:
    made = pod("db", on)
    version = "apps/v1" if kind == "StatefulSet" else "example.com/v1"
    owner = {"apiVersion": version, "kind": kind, "name": "db", "controller": True}
    made["metadata"] |= {"name": f"db-{ord(on)}", "ownerReferences": [owner] if kind else []}
    made["metadata"]["labels"] |= labels
    return made


def risks(plan: Any) -> list[tuple[str, str]]:
    return [(each["code"], each["pod"]) for each in plan["findings"] if "pod" in each]


HARMED = [
    ([owned("")], "PodWithoutOwner"),
    ([owned("StatefulSet")], "SingleStatefulPod"),
    ([owned("Cluster")], "SingleStatefulPod"),
    ([owned("Cluster", **{"spilo-role": "master"}), owned("Cluster", "x")], "DatabasePrimary"),
    ([job_pod("a", "")], "JobInterrupted"),
    ([pod("web", "a", terminationGracePeriodSeconds=7200)], "PodGracePeriodTooLong"),
]
BLOCKING = [
    ([job_pod("a")], "JobInterrupted"),
    ([pod("web", "a"), exhausted("web")], "PDBExhausted"),
]
"""Under a policy, these Pods block their node, which is a finding about the node."""


@pytest.mark.parametrize(
    ("objects", "code", "policies"),
    [*((*each, []) for each in HARMED + BLOCKING), *((*each, [FORCING]) for each in HARMED)],
)
def test_each_harmed_pod_has_a_finding(
    objects: list[Object], code: str, policies: list[Object]
) -> None:
    name = f"shop/{objects[0]['metadata']['name']}"
    # With a policy, SingleReplica is a finding about the node instead.
    is_single = not policies and code in {"PDBExhausted", "PodGracePeriodTooLong"}
    expected = [(code, name)] + [("SingleReplica", name)] * is_single
    assert risks(planned(*policies, pool(), A, *objects)) == expected
    text = run("plan --all --for 3d", *policies, pool(), A, *objects).stdout
    assert (code in text, name in text) == (True, True)


def test_harmless_pods_have_no_finding() -> None:
    short = job_pod("a", "")
    short["spec"]["activeDeadlineSeconds"] = 600
    pods = owned("StatefulSet"), owned("StatefulSet", "x"), pod("web", "a"), budget("web", 1), short
    assert risks(planned(policy(NIGHT), pool(), A, *pods)) == []
    assert risks(planned(policy(NIGHT, jobs={}), pool(), A, job_pod("a", ""))) == []


def test_many_pods_with_one_problem_are_one_short_warning() -> None:
    bare = [owned("") for _ in range(40)]
    for n, each in enumerate(bare):
        each["metadata"]["name"] = f"debug-{n}"
    short, full = (run(f"plan {flag}", FORCING, pool(), A, *bare).stdout for flag in ("", "--all"))
    assert (short.count("PodWithoutOwner"), full.count("has no owner.")) == (1, 40)
    assert "39 more Pods" in short


@pytest.mark.parametrize("grace", ["1h", None])
@pytest.mark.parametrize(
    ("ran", "flags", "rotations"),
    [("3h", "", "a 2 03:00"), ("3h", "--job-time 20h", "a 3 02:00"), ("50h", "", "")],
)
def test_the_rotation_waits_until_a_protected_job_ends(
    grace: str | None, ran: str, flags: str, rotations: str
) -> None:
    objects = policy(NIGHT), pool(), node("a", "44h", grace=grace), job_pod("a", ran=ran)
    plan = planned(*objects, flags=flags)
    assert (starts(plan), missed(plan)) == (rotations, {} if rotations else {"a": "JobProtected"})
    assert bool(risks(plan)) is bool(grace and not rotations)
    assert "force-deleted" not in str(plan["rotations"])


def test_the_comparison_counts_the_jobs_that_each_side_kills() -> None:
    jobs = job_pod("a", "", ran="9h"), job_pod("b", ran="26h")
    rules = policy(NIGHT, jobs={"enabled": False})
    total = planned(rules, pool(), A, node("b", "45h"), *jobs)["comparison"]["total"]
    assert (total["karpenterAlone"]["jobsKilled"], total["planned"]["jobsKilled"]) == (0, 1)


def test_the_active_deadline_of_a_job_is_its_end() -> None:
    job = {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": "report", "namespace": "shop"},
        "spec": {
            "activeDeadlineSeconds": 54 * 3600,
            "selector": {"matchLabels": {"app": "report"}},
        },
        "status": {"startTime": at("-50h")},
    }
    assert starts(planned(policy(NIGHT), pool(), A, job_pod("a", ran="50h"), job)) == "a 2 04:00"


@pytest.mark.parametrize("grace", ["1h", None])
@pytest.mark.parametrize("policies", [[], [policy(NIGHT)], [FORCING]])
@pytest.mark.parametrize("others", [[], [pod("web", "a", KEPT)]])
def test_no_advice_removes_the_protection_of_a_job(
    grace: str | None, policies: list[Object], others: list[Object]
) -> None:
    plan = planned(
        *policies, pool(), node("a", "44h", grace=grace), job_pod("a", ran="9h"), *others
    )
    texts = [
        f"{each['message']} {each.get('advice')}" for each in plan["findings"] + plan["missed"]
    ]
    about_job = [text for text in texts if "report-a" in text]
    assert [text for text in about_job if "Remove" in text or "Allow the" in text] == []


@pytest.mark.parametrize(
    ("nodes", "later"),
    [
        ([node("a", "90m")], {"a": "NoWindow"}),
        ([node("a", "200h", marks=KEPT)], {"a": "OptedOut"}),
        ([node(name, "20h") for name in "abcd"], {"d": "WindowsFull"}),
        ([node("a", "20h")], {}),
    ],
)
def test_a_node_that_will_expire_after_the_plan_says_so(
    nodes: list[Object], later: dict[str, str]
) -> None:
    staying = planned(policy(), pool(), *nodes, flags="--for 1h")["staying"]
    assert {
        n["nodeClaim"]: n["expiresLater"]["reason"] for n in staying if n["expiresLater"]
    } == later
    done = run("plan --all --for 1h", policy(), pool(), *nodes)
    assert (done.exit_code, done.stdout.count("will expire after the plan ends")) == (0, len(later))


def test_a_node_that_is_rotated_early_does_not_count_as_due() -> None:
    objects = policy(rotateAhead=True), pool(), *(node(f"n{n}", "140h") for n in range(12))
    first = next(w for w in planned(*objects, flags="--for 7d")["windows"] if w["rotations"])
    assert (first["demand"], first["rotations"] > 0) == (0, True)
    rows = [
        line
        for line in run("plan --all --for 7d", *objects).stdout.splitlines()
        if "not yet due (" in line
    ]
    assert (len(rows) > 0, "too short" in "".join(rows)) == (True, False)


def test_a_later_expiry_is_in_the_time_zone_of_the_plan() -> None:
    world = (policy(zone="Europe/Berlin"), pool(), node("a", "20h", marks=KEPT))
    text = " ".join(run("plan --for 1h", *world).stdout.split())
    assert "the first on Mon 2026-11-02 21:00 CET." in text
