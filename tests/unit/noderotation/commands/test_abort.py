"""``noderotation abort``."""

import json
from dataclasses import replace
from datetime import datetime

import pytest

from hooks.rotation.model.moves import MoveState
from hooks.rotation.state.records import to_annotation
from tests.support.api.interference import annotations_of, moving
from tests.support.api.kubeconfigs import after_context
from tests.support.api.standin import Seen, StandIn
from tests.support.api.things import CLAIMS, POOLS, claim, ours, pool
from tests.support.commands.running import Run

POOL = f"{POOLS}/api"
CLAIM = f"{CLAIMS}/api-1"
ANCHOR = ours(active_rotation="api-1", active_rotation_uid="uid-api-1")
DELETED = "2026-11-29T21:00:00Z"


@pytest.fixture(autouse=True)
def _world(server: StandIn) -> None:
    server.put(POOLS, pool("api", ANCHOR), pool("idle"))
    server.put(CLAIMS, claim("api-1", ours(state="pending")))


def test_a_surge_is_aborted(server: StandIn, run: Run) -> None:
    done = run("abort", "api")
    assert (done.exit_code, after_context(done.stderr)) == (0, "")
    outcome, outlook, _ = done.stdout.splitlines()
    assert ("NodeClaim api-1" in outcome, outcome.endswith("rolled back.")) == (True, True)
    assert ("surge.failurePause" in outlook, "noderotation pause api" in outlook) == (True, True)
    assert annotations_of(server, POOL) == {**ANCHOR, **ours(abort="api-1")}
    again = run("abort", "api", "--output", "json")
    assert (again.exit_code, json.loads(again.stdout)) == (
        0,
        {"nodePool": "api", "nodeClaim": "api-1"},
    )
    assert len(server.writes()) == 1


@pytest.mark.parametrize(
    "more", [{}, ours(active_rotation_state="draining"), ours(rotation_mode="forceful-fallback")]
)
@pytest.mark.parametrize("state", [{}, ours(state="pending"), ours(state="draining")])
def test_it_is_possible_until_the_delete(
    server: StandIn, run: Run, more: dict[str, str], state: dict[str, str]
) -> None:
    annotations_of(server, POOL).update(more)
    server.objects[CLAIM]["metadata"]["annotations"] = state
    assert run("abort", "api").exit_code == 0
    assert annotations_of(server, POOL)["noderotation.io/abort"] == "api-1"


def test_a_move_is_stopped_and_a_return_is_finished(server: StandIn, run: Run) -> None:
    annotations_of(server, POOL).update(ours(active_rotation_state="draining", moves_first="true"))
    move = MoveState(datetime.fromisoformat(DELETED), "new")
    server.put(CLAIMS, claim("api-1", ours(state="moving", move=to_annotation(move))))
    stopped = run("abort", "api")
    assert annotations_of(server, POOL)["noderotation.io/abort"] == "api-1"
    assert "evicts no further Pod" in stopped.stdout
    text = " ".join(stopped.stdout.split())
    assert "Moved Pods that are failing go back at once" in text
    assert "stays protected until each moved Pod is healthy or back" in text
    assert "surge.failurePause" in stopped.stdout
    returning = to_annotation(replace(move, returned=move.started))
    server.put(CLAIMS, claim("api-1", ours(state="moving", move=returning)))
    finished = run("abort", "api")
    assert (stopped.exit_code, finished.exit_code) == (0, 0)
    assert "finishes sending the failed Pods back" in finished.stdout
    assert "surge.failurePause" not in finished.stdout
    assert json.loads(run("abort", "api", "-o", "json").stdout)["returning"] == ["api-1"]


def refused(server: StandIn, run: Run, pool_name: str = "api") -> str:
    """Run it, hold it to have changed nothing, and give what it says."""
    done = run("abort", pool_name)
    assert (done.exit_code, done.stdout) == (1, "")
    assert server.writes() == []
    return after_context(done.stderr)


def test_nothing_is_in_flight(server: StandIn, run: Run) -> None:
    assert refused(server, run, "idle") == (
        "Error: There is nothing to abort in NodePool idle, because no rotation is in progress.\n"
    )


def test_the_pool_does_not_exist(server: StandIn, run: Run) -> None:
    assert refused(server, run, "nope") == (
        "Error: nodepools.karpenter.sh \"nope\" not found. Run 'kubectl get nodepools' to list the valid "
        "names.\n"
    )


def test_the_pool_is_going(server: StandIn, run: Run) -> None:
    server.objects[POOL]["metadata"]["deletionTimestamp"] = DELETED
    assert refused(server, run) == (
        "Error: There is nothing to abort in NodePool api, because the NodePool is being deleted.\n"
    )


def test_the_claim_is_being_deleted(server: StandIn, run: Run) -> None:
    server.objects[CLAIM]["metadata"]["deletionTimestamp"] = DELETED
    assert refused(server, run) == (
        "Error: It is too late to abort in NodePool api. NodeClaim api-1 is already being deleted, "
        "and a drain cannot be rolled back.\n"
    )


def test_the_claim_is_gone(server: StandIn, run: Run) -> None:
    gone = "Error: It is too late to abort in NodePool api. NodeClaim api-1 no longer exists.\n"
    server.objects[CLAIM]["metadata"]["uid"] = "of a namesake"
    assert refused(server, run) == gone
    del server.objects[CLAIM]
    assert refused(server, run) == gone


def test_the_delete_was_faster(server: StandIn, run: Run) -> None:
    def delete(seen: Seen) -> None:
        if seen.method == "PATCH":
            server.objects[CLAIM]["metadata"]["deletionTimestamp"] = DELETED

    server.rules.append(delete)
    done = run("abort", "api")
    assert (done.exit_code, done.stdout, after_context(done.stderr)) == (
        1,
        "",
        "Error: The abort came too late, because NodeClaim api-1 is already being deleted.\n",
    )


def test_the_rotation_that_is_aborted_is_the_one_that_was_seen(server: StandIn, run: Run) -> None:
    """Between read and patch the next rotation began: it is judged anew."""
    server.put(CLAIMS, claim("api-2", deletionTimestamp=DELETED))
    moved = moving(server, POOL, times=1)

    def next_one(seen: Seen) -> None:
        moved(seen)
        if seen.method == "PATCH":
            annotations_of(server, POOL).update(
                ours(active_rotation="api-2", active_rotation_uid="uid-api-2")
            )

    server.rules.append(next_one)
    done = run("abort", "api")
    assert (done.exit_code, done.stdout) == (1, "")
    assert "NodeClaim api-2 is already being deleted" in done.stderr
    assert "noderotation.io/abort" not in annotations_of(server, POOL)


def test_wrong_use(run: Run) -> None:
    assert run("abort").exit_code == 2
    assert run("abort", "api", "--output", "yaml").exit_code == 2


@pytest.mark.parametrize(("flags", "asked", "said"), [
    ((), {"noderotation.io/abort": "api-1", "lane-2.noderotation.io/abort": "api-2"},
     "api-2 in NodePool api will be"),
    (("--claim", "api-2"), {"lane-2.noderotation.io/abort": "api-2"},
     "api-2 in NodePool api will be"),
    (("--claim", "api-3"), {}, "a drain cannot be rolled back"),
    (("--claim", "api-9"), {},
     "'api-9' is not being rotated. Pass one of these to --claim: api-1, api-2, api-3"),
])  # fmt: skip
def test_of_several_lanes_one_is_aborted_or_all_that_can_be(
    server: StandIn, run: Run, flags: tuple[str, ...], asked: dict[str, str], said: str
) -> None:
    lanes = {f"lane-{n}.noderotation.io/active-rotation": f"api-{n}" for n in (2, 3)}
    annotations_of(server, POOL).update(lanes)
    server.put(CLAIMS, claim("api-2", ours(state="pending")), claim("api-3"))
    server.objects[f"{CLAIMS}/api-3"]["metadata"]["deletionTimestamp"] = DELETED
    done = run("abort", "api", *flags)
    assert (done.exit_code, said in done.output) == (0 if asked else 1, True)
    assert annotations_of(server, POOL) == ANCHOR | lanes | asked


@pytest.mark.parametrize("flag", ["--claim", "--node"])
def test_the_name_of_a_node_stands_for_its_nodeclaim(server: StandIn, run: Run, flag: str) -> None:
    assert run("abort", "api", flag, "node-of-api-1").exit_code == 0
    assert annotations_of(server, POOL)["noderotation.io/abort"] == "api-1"


def test_it_warns_that_a_starting_pod_is_restarted(server: StandIn, run: Run) -> None:
    annotations_of(server, POOL).update(ours(active_rotation_state="draining", moves_first="true"))
    move = MoveState(datetime.fromisoformat(DELETED), "new")
    server.put(CLAIMS, claim("api-1", ours(state="moving", move=to_annotation(move))))
    assert "starting Pod of a workload that is down" in " ".join(run("abort", "api").stdout.split())

    aborted = replace(move, returned=move.started, stop_reason="Aborted")
    server.put(CLAIMS, claim("api-1", ours(state="moving", move=to_annotation(aborted))))
    assert "because a user has aborted it" in " ".join(run("abort", "api").stdout.split())
