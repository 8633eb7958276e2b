"""The columns NEXT and DONE of ``status`` show the real wait, or say that it is unknown."""

import re

import pytest

from hooks import names
from hooks.protocol.core import parse_pod_leniently
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.state.records import to_annotation
from hooks.rotation.state.workloads import workloads_of
from tests.support.forecast.dumps import (
    KEPT,
    NOW,
    Object,
    at,
    node,
    ours,
    planned,
    pod,
    policy,
    pool,
    run,
    starts,
)
from tests.support.forecast.safety import (
    HALTED,
    MINUTE,
    RECOVERING,
    WEB,
    A,
    exhausted,
    two_lanes,
    verifying,
)
from tests.support.forecast.status import status

OPEN = "23:00-04:00"
ON_A = pod("web", "a")
(HASH,) = workloads_of([parse_pod_leniently(ON_A)], ())
COOLING = ours(last_rotation_at=at("-40s"), last_workloads=HASH)
SURGING = node("z", "40h", marks=ours(state="pending", started_at=at("-2m")))
DRAINING = ours(active_rotation="z", active_rotation_state="draining")
CANARY = ours(
    active_rotation="z", moving=to_annotation(VerificationRecord("z", NOW, (WEB,), canary=True))
)


def draining(since: str, of: str = "api") -> Object:
    return node(
        "z", "40h", of=of, marks=ours(state="draining", started_at=at("-3h")), deleted=since
    )


def columns(*objects: Object) -> str:
    """Return REASON, NEXT and DONE of the NodePool api."""
    (row,) = (x for x in run("status --all", *objects).stdout.splitlines() if x.startswith("api "))
    _, _, reason, wait, _, done = re.split(" {2,}", row)
    return f"{reason}, {wait}, {done}"


CASES = {
    "a workload of another lane": (
        (two_lanes(OPEN), pool(marks=COOLING), A, ON_A),
        "WorkloadBusy, rotation in 20s, Mon 00:15",
    ),
    "a workload of another NodePool": (
        (two_lanes(OPEN), pool(), pool("web", COOLING), A, ON_A),
        "WorkloadBusy, rotation in 20s, Mon 00:15",
    ),
    "a workload that a rotation is moving": (
        (two_lanes(OPEN), pool(marks=ours(active_rotation="z", workloads=HASH)), SURGING, A, ON_A),
        "WorkloadBusy, drain within 13m, Mon 00:29",
    ),
    "its turn": (
        (two_lanes(), pool(), pool("web"), A, ON_A),
        "WorkloadBusy, wait ends in 2s, Mon 00:15",
    ),
    "a verification": (
        (policy(OPEN, surge={"cooldownAfter": "1m"}), verifying(), *RECOVERING),
        "AwaitingReplacement, rotation in 12m, Mon 00:43",
    ),
    "a canary that has to recover and soak": (
        (two_lanes(OPEN), verifying(canary=True), *RECOVERING),
        "AwaitingCanary, rotation in 17m, Mon 00:32",
    ),
    "a canary in progress": (
        (two_lanes(OPEN), pool(marks=CANARY), SURGING, A, pod("web", "z")),
        "AwaitingCanary, drain within 13m, Mon 00:28",
    ),
    "nothing": ((policy(OPEN), pool(), A), "RotationStarted, rotation now, Mon 00:15"),
    "a halt": ((policy(OPEN), HALTED, A), "Halted, unknown, unknown"),
    "a halt during a drain": (
        (
            two_lanes(OPEN),
            pool(marks=HALTED["metadata"]["annotations"] | DRAINING),
            draining("-1m"),
            A,
        ),
        "Halted, drain ends within 59m, unknown",
    ),
    "limits": (
        (policy(OPEN), pool(limits={"nodes": 1}) | {"status": {"nodes": 1}}, A),
        "NoHeadroom, unknown, unknown",
    ),
    "a protected Pod that is never drained": (
        (policy(OPEN, safety={"onLastChance": "Expire"}), pool(), A, pod("web", "a", KEPT)),
        "PodProtected, unknown, unknown",
    ),
    "a stuck drain": (
        (policy(OPEN), pool(marks=DRAINING), draining("-2h"), A),
        "DrainStuck, unknown, unknown",
    ),
    "a stuck drain beside a free lane": (
        (two_lanes(OPEN), pool(marks=DRAINING), draining("-2h")),
        "NoCandidate, unknown, unknown",
    ),
    "a stuck drain in another NodePool": (
        (
            two_lanes(OPEN),
            pool(),
            pool("web", DRAINING | ours(workloads=HASH)),
            draining("-2h", "web"),
            A,
            ON_A,
        ),
        "WorkloadBusy, unknown, unknown",
    ),
    "a Pod that finds no node": (
        (
            policy(OPEN, strategy="Recreate"),
            pool(),
            A,
            ON_A,
            pod("web", "") | {"status": {"phase": "Pending"}},
        ),
        "AwaitingReplacement, unknown, unknown",
    ),
}


@pytest.mark.parametrize("wait", CASES)
def test_a_pool_that_waits_for(wait: str) -> None:
    objects, expected = CASES[wait]
    assert columns(*objects) == expected


def test_a_pool_without_due_nodes_waits_for_the_next_one_and_not_for_the_end_of_the_window() -> (
    None
):
    told = status(policy(OPEN), pool(), node("a", "100h"))
    assert (told["reason"], told["left"]) == ("NoCandidate", 0)
    assert told["nextEdge"] > at("48h")


@pytest.mark.parametrize("others", [0, 3, 9])
def test_the_status_and_the_plan_agree_on_a_last_chance(others: int) -> None:
    nodes = [node("a", "4h"), *(node(f"n{n}", "40h") for n in range(others))]
    rules = policy(OPEN, safety={"onLastChance": "Rotate"})
    world = (rules, pool(), *nodes, ON_A, exhausted("web"))
    (forced,) = (each for each in planned(*world)["rotations"] if each["lastChance"])
    assert status(*world)["skipped"][0]["lastChanceAt"] == forced["start"]


def test_of_two_pools_whose_windows_open_together_the_earlier_deadline_starts() -> None:
    nodes = (node("a", "44h"), node("b", "43h", of="web"), ON_A, pod("web", "b"))
    assert starts(planned(policy(), pool(), pool("web"), *nodes)) == "b 2 02:00, a 2 02:25"


def test_pods_that_wait_for_a_starting_node_recover_when_it_is_ready() -> None:
    move = VerificationRecord("z", NOW - 2 * MINUTE, (WEB,), surge=False, completed=NOW - MINUTE)
    marks = COOLING | {names.VERIFYING: to_annotation(move)}
    recreate = policy(OPEN, strategy="Recreate", surge={"cooldownAfter": "1m"})
    world = (recreate, pool(marks=marks), A, ON_A, node("new", "335h59m", ready=False))
    assert starts(planned(*world)).startswith("a 2 00:04")


def test_a_halt_is_reported_above_the_table() -> None:
    halt, table, *_ = run("status", policy(), HALTED, A).stdout.split("\n\n")
    assert "\nStopped: Rotations are halted, because" in halt
    assert "\nNext step: Pin the image 'ami-good'" in halt
    assert table.splitlines()[1] == "api   Halted  unknown  1     unknown"


def test_a_rotation_waits_while_an_expiry_leaves_its_workload_short_of_pods() -> None:
    expiring = (node("z", "1h58m", marks=KEPT), pod("web", "z"))
    assert starts(planned(policy(), pool(), A, ON_A, *expiring)) == "a 2 02:03"
