"""``noderotation rotate``."""

from __future__ import annotations

import json
from datetime import UTC, datetime

import pytest

from tests.cli.conftest import Run
from tests.cluster.interference import annotations_of, forbidding
from tests.cluster.standin import Reply, StandIn
from tests.cluster.things import CLAIMS, NODES, POOLS, Json, claim, node, ours, pool

BEFORE = "2026-11-10T00:00:00Z"
POOL = f"{POOLS}/api"
CLAIM = f"{CLAIMS}/api-1"
POLICIES = "/apis/noderotation.io/v1alpha1/rotationpolicies"
NO_POLICY = (
    "No RotationPolicy selects the NodePool. Apply a RotationPolicy whose nodePoolSelector"
    " matches the NodePool's labels."
)
REQUESTED = "Requested the rotation of NodeClaim api-1."
OBSTACLES = "The following may delay or prevent the rotation:"
ESTIMATE = "If no rotation fails, the request will be completed by about "
UNCHECKED = (
    "The request is saved, but the command could not check whether anything will delay the "
    "rotation: "
)


@pytest.fixture(autouse=True)
def _world(server: StandIn) -> None:
    server.put(POOLS, pool("api", {"own/key": "1"}))
    server.put(
        CLAIMS,
        claim("api-2", created="2026-11-09T23:59:59Z"),
        claim("api-1", created="2026-11-01T00:00:00Z"),
        claim("api-3", created=BEFORE),
        claim("api-4", created="2026-11-01T00:00:00Z", deletionTimestamp=BEFORE),
    )


def test_a_pool(server: StandIn, run: Run) -> None:
    done = run("rotate", "api", "--created-before", BEFORE)
    assert (done.exit_code, done.stderr) == (0, "")
    assert done.stdout == (
        f"Requested the rotation of the nodes in NodePool api that were created before {BEFORE}"
        f" (2 of 4 nodes).\n{OBSTACLES}\n  {NO_POLICY}\n"
    )
    assert annotations_of(server, POOL) == {"own/key": "1", **ours(due_before=BEFORE)}


def test_a_pool_as_json(run: Run) -> None:
    done = run("rotate", "api", "--created-before", BEFORE, "--output", "json")
    assert json.loads(done.stdout) == {
        "nodePool": "api",
        "createdBefore": BEFORE,
        "nodeClaims": ["api-1", "api-2"],
        "obstacles": [NO_POLICY],
        "doneBy": None,
    }


@pytest.mark.parametrize(
    ("given", "written"),
    [
        ("2026-11-10T09:00:00+09:00", BEFORE),
        ("2026-11-10T00:00:00.000Z", BEFORE),
        # Rounding down would miss what was created in that very second.
        ("2026-11-10T00:00:00.5Z", "2026-11-10T00:00:01Z"),
    ],
)
def test_the_time_is_written_in_utc(server: StandIn, run: Run, given: str, written: str) -> None:
    assert run("rotate", "api", "--created-before", given).exit_code == 0
    assert annotations_of(server, POOL)["noderotation.io/due-before"] == written


def test_the_request_of_a_pool_is_taken_back(server: StandIn, run: Run) -> None:
    run("rotate", "api", "--created-before", BEFORE)
    done = run("rotate", "api", "--cancel")
    assert (done.exit_code, done.stdout) == (0, "NodePool api no longer has a rotation request.\n")
    assert annotations_of(server, POOL) == {"own/key": "1"}
    again = run("rotate", "api", "--cancel", "--output", "json")
    assert (again.exit_code, json.loads(again.stdout)) == (
        0,
        {"nodePool": "api", "createdBefore": None, "nodeClaims": []},
    )


def test_one_claim(server: StandIn, run: Run) -> None:
    done = run("rotate", "--claim", "api-1")
    assert (done.exit_code, done.stdout) == (0, f"{REQUESTED}\n{OBSTACLES}\n  {NO_POLICY}\n")
    assert annotations_of(server, CLAIM) == ours(due="true")
    done = run("rotate", "--claim", "api-1", "--cancel", "--output", "json")
    assert json.loads(done.stdout) == {"nodeClaim": "api-1", "due": False}
    assert annotations_of(server, CLAIM) == {}
    assert run("rotate", "--claim", "api-1", "--cancel").stdout == (
        "NodeClaim api-1 no longer has a rotation request.\n"
    )


def test_a_claim_that_is_being_deleted(server: StandIn, run: Run) -> None:
    done = run("rotate", "--claim", "api-4")
    assert (done.exit_code, done.stderr) == (
        1,
        "Error: NodeClaim api-4 is already being deleted, so it cannot be rotated.\n",
    )
    assert server.writes() == []
    assert run("rotate", "--claim", "api-4", "--cancel").exit_code == 0


@pytest.mark.parametrize(
    ("words", "says"),
    [
        ([], "either a NodePool (POOL) or a NodeClaim (--claim)"),
        (["api", "--claim", "api-1"], "either a NodePool (POOL) or a NodeClaim (--claim)"),
        (["api"], "specify either --created-before TIME or --cancel"),
        (["api", "--cancel", "--created-before", BEFORE], "--cancel, but not both"),
        (["--claim", "api-1", "--created-before", BEFORE], "cannot be combined with --claim"),
        (["api", "--created-before", "yesterday"], "is not an RFC 3339 time with a time zone"),
        (["api", "--created-before", "2026-11-10T00:00:00"], "is not an RFC 3339 time"),
        (["api", "--created-before", "2026-11-10"], "is not an RFC 3339 time with a time zone"),
        (["api", "--created-before", "2926-11-10T00:00:00Z"], "must not be in the future"),
        (["api", "--created-before", "9999-12-31T23:59:59.5Z"], "must not be in the future"),
    ],
)
def test_wrong_use(server: StandIn, run: Run, words: list[str], says: str) -> None:
    done = run("rotate", *words)
    assert done.exit_code == 2
    assert says in done.stderr
    assert server.seen == []


@pytest.mark.parametrize(
    ("words", "says"),
    [
        (
            ["nope", "--created-before", BEFORE],
            "Error: nodepools \"nope\" not found. Run 'kubectl get nodepools' to list the valid names.\n",
        ),
        (
            ["nope", "--cancel"],
            "Error: nodepools \"nope\" not found. Run 'kubectl get nodepools' to list the valid names.\n",
        ),
        (
            ["--claim", "nope"],
            "Error: nodeclaims \"nope\" not found. Run 'kubectl get nodeclaims' to list the valid names.\n",
        ),
    ],
)
def test_what_does_not_exist(run: Run, words: list[str], says: str) -> None:
    done = run("rotate", *words)
    assert (done.exit_code, done.stdout, done.stderr) == (1, "", says)


def test_a_missing_right_is_said(server: StandIn, run: Run) -> None:
    server.rules.append(forbidding("PATCH", POOL))
    done = run("rotate", "api", "--created-before", BEFORE)
    assert (done.exit_code, done.stderr) == (
        1,
        "Error: the API server refused the request (403): no\n",
    )


def _govern(server: StandIn, **status: str) -> None:
    window = {"timezone": "UTC", "days": ["Sat"], "start": "02:00", "end": "06:00"}
    spec: Json = {"nodePoolSelector": {}, "maintenanceWindows": [window]}
    server.put(POLICIES, {"metadata": {"name": "weekly"}, "spec": spec, "status": status})
    ready = claim("api-1")
    ready["status"]["conditions"] = [{"type": "Ready", "status": "True"}]
    server.put(CLAIMS, ready)


def test_it_says_by_when(server: StandIn, run: Run) -> None:
    _govern(server)
    told = json.loads(run("rotate", "--claim", "api-1", "--output", "json").stdout)
    end = datetime.fromisoformat(told["doneBy"])
    assert (told["obstacles"], end.isoweekday(), end > datetime.now(UTC)) == ([], 6, True)
    assert (
        f"while a maintenance window is open.\n{ESTIMATE}"
        in run("rotate", "--claim", "api-1").stdout
    )


def test_it_knows_of_the_hook_server_and_the_nodes(server: StandIn, run: Run) -> None:
    _govern(server, heldBy="NODEROTATION_SUSPEND")
    server.put(NODES, node("node-of-api-1", {"karpenter.sh/do-not-disrupt": "true"}))
    assert run("rotate", "--claim", "api-1").stdout.splitlines() == [
        REQUESTED,
        OBSTACLES,
        "  The hook server is suspended (NODEROTATION_SUSPEND is true).",
        (
            "  These NodeClaims cannot be rotated because the Node has the annotation"
            " karpenter.sh/do-not-disrupt: api-1."
        ),
    ]
    note = (
        "No rotation starts in NodePool api, because the hook server is suspended"
        " (NODEROTATION_SUSPEND is true)"
    )
    assert note in run("check").stdout


def test_a_request_stands_without_the_right_to_read_policies(server: StandIn, run: Run) -> None:
    server.rules.append(forbidding("GET", POLICIES))
    done = run("rotate", "--claim", "api-1")
    assert (done.exit_code, annotations_of(server, CLAIM)) == (0, ours(due="true"))
    assert UNCHECKED in done.stdout


def test_no_time_is_promised_without_the_permission_to_list_nodes(
    server: StandIn, run: Run
) -> None:
    _govern(server)
    server.rules.append(forbidding("GET", NODES))
    told = json.loads(run("rotate", "--claim", "api-1", "--output", "json").stdout)
    assert told["doneBy"] is None
    assert UNCHECKED in told["obstacles"][0]


def test_a_request_for_a_halted_pool_says_once_how_to_resume(server: StandIn, run: Run) -> None:
    _govern(server)
    failure = {"count": 1, "at": BEFORE, "move": {"claim": "api-0", "started": BEFORE}}
    server.put(POOLS, pool("api", ours(verification_failed=json.dumps(failure))))
    told = json.loads(run("rotate", "--claim", "api-1", "--output", "json").stdout)
    (obstacle,) = told["obstacles"]
    assert told["doneBy"] is None
    assert obstacle.startswith("Rotations are halted. After NodeClaim api-0 was rotated")
    assert "noderotation resume api" in obstacle


def test_an_estimate_needs_no_permission_to_list_deployments(server: StandIn, run: Run) -> None:
    _govern(server)
    server.rules.append(forbidding("GET", "/apis/apps/v1/deployments"))
    *_, estimate, note = run("rotate", "--claim", "api-1").stdout.splitlines()
    assert estimate.startswith(ESTIMATE)
    assert (
        note
        == "note: You do not have permission to list deployments, so the forecast ignores them."
    )


def test_an_estimate_without_pods_says_so(server: StandIn, run: Run) -> None:
    _govern(server)
    server.rules.append(forbidding("GET", "/api/v1/pods"))
    *_, estimate, note = run("rotate", "--claim", "api-1").stdout.splitlines()
    assert estimate.startswith(ESTIMATE)
    assert note == "note: You do not have permission to list pods, so the forecast ignores them."


def test_a_busy_api_server_causes_a_note_on_standard_error(server: StandIn, run: Run) -> None:
    _govern(server)
    busy = Reply(429, {}, {"Retry-After": "0"})
    server.rules.append(lambda _: busy if len(server.seen) % 2 else None)
    done = run("rotate", "--claim", "api-1", "--output", "json")
    assert json.loads(done.stdout)["doneBy"] is not None
    assert set(done.stderr.splitlines()) == {
        "note: The API server is busy (HTTP 429). Trying again in 0s (retry 1 of 5)."
    }
