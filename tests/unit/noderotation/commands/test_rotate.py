"""``noderotation rotate``."""

import json
from datetime import UTC, datetime

import pytest

from tests.support.api.interference import annotations_of, forbidding
from tests.support.api.kubeconfigs import after_context
from tests.support.api.standin import Reply, Seen, StandIn
from tests.support.api.things import CLAIMS, NODES, POOLS, Json, claim, node, ours, pool
from tests.support.commands.running import Run

pytestmark = pytest.mark.long

BEFORE = "2026-11-10T00:00:00Z"
POOL = f"{POOLS}/api"
CLAIM = f"{CLAIMS}/api-1"
POLICIES = "/apis/noderotation.io/v1alpha1/rotationpolicies"
NO_POLICY = (
    "No RotationPolicy selects the NodePool. Apply a RotationPolicy whose nodePoolSelector"
    " matches the NodePool's labels."
)
REQUESTED = "Requested the rotation of NodeClaim api-1."
ESTIMATE = "The node will be gone by about "
UNCHECKED = (
    "The request is saved, but the command could not check whether anything will delay the "
    "rotation: "
)


def _flat(text: str) -> str:
    return " ".join(text.split())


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
    assert (done.exit_code, after_context(done.stderr)) == (0, "")
    assert _flat(done.stdout).startswith(
        f"Requested the rotation of 2 nodes created before {BEFORE} in NodePool api, not counting"
        " 1 node that Karpenter is already draining."
    )
    assert "No RotationPolicy selects NodePool api, so noderotation rotates no node" in _flat(
        done.stdout
    )
    assert annotations_of(server, POOL) == {"own/key": "1", **ours(due_before=BEFORE)}


def test_a_pool_as_json(run: Run) -> None:
    done = run("rotate", "api", "--created-before", BEFORE, "--output", "json")
    released = {
        "nodePool": "api",
        "createdBefore": BEFORE,
        "nodeClaims": ["api-1", "api-2"],
        "obstacles": [
            NO_POLICY,
            "NodeClaim api-4 will not be replaced. The node's drain is blocked.",
        ],
        "doneBy": None,
    }
    assert {key: json.loads(done.stdout)[key] for key in released} == released


@pytest.mark.parametrize(
    ("given", "written"),
    [
        ("2026-11-10T09:00:00+09:00", BEFORE),
        ("2026-11-10T00:00:00.000Z", BEFORE),
        ("2026-11-10", BEFORE),
        ("2026-11-10T00:00:00", BEFORE),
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
    assert (done.exit_code, done.stdout.splitlines()[0]) == (0, REQUESTED)
    assert "No RotationPolicy selects NodePool api, so noderotation rotates no node" in _flat(
        done.stdout
    )
    assert annotations_of(server, CLAIM) == ours(due="true")
    done = run("rotate", "--claim", "api-1", "--cancel", "--output", "json")
    assert json.loads(done.stdout) == {"nodeClaim": "api-1", "due": False}
    assert annotations_of(server, CLAIM) == {}
    assert run("rotate", "--claim", "api-1", "--cancel").stdout == (
        "NodeClaim api-1 no longer has a rotation request.\n"
    )


def test_a_claim_without_a_pool(server: StandIn, run: Run) -> None:
    server.put(CLAIMS, claim("stray", of=""))
    assert "belongs to no NodePool" in run("rotate", "--claim", "stray", "--by", "2d").stdout
    assert run("rotate", "--claim", "stray", "--cancel").exit_code == 0
    assert annotations_of(server, f"{CLAIMS}/stray") == {}


def test_a_claim_that_is_being_deleted(server: StandIn, run: Run) -> None:
    done = run("rotate", "--claim", "api-4")
    assert (done.exit_code, after_context(done.stderr)) == (
        1,
        "Error: NodeClaim api-4 is already being deleted, so it cannot be rotated.\n",
    )
    assert server.writes() == []
    assert run("rotate", "--claim", "api-4", "--cancel").exit_code == 0


@pytest.mark.parametrize(
    ("words", "says"),
    [
        ([], "Name a NodePool, or add --all-pools"),
        (["--image", "old"], "Name a NodePool, or add --all-pools"),
        (["api", "--all-pools", "--drifted"], "Remove one of the two"),
        (["api", "--claim", "api-1"], "--claim already names the node"),
        (["api"], "add --image ID, --drifted or --created-before TIME"),
        (["--all-pools", "--by", "2d"], "add --image ID, --drifted or --created-before TIME"),
        (["api", "--cancel", "--created-before", BEFORE], "Remove --created-before"),
        (["api", "--cancel", "--image", "old"], "Remove --image"),
        (["--claim", "api-1", "--created-before", BEFORE], "cannot be combined with --claim"),
        (["api", "--created-before", "lately"], "'lately' is not a time. Write now, a date"),
        (["api", "--drifted", "--by", "2020-01-03"], "23:59 UTC, which is in the past"),
        (["api", "--drifted", "--by", "soon"], "'soon' is not a time. Write a day such as friday"),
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
    ("words", "kind"),
    [
        (["nope", "--created-before", BEFORE], "nodepools"),
        (["nope", "--cancel"], "nodepools"),
        (["--claim", "nope"], "nodeclaims"),
    ],
)
def test_what_does_not_exist(run: Run, words: list[str], kind: str) -> None:
    says = (
        f'Error: {kind}.karpenter.sh "nope" not found. '
        f"Run 'kubectl get {kind}' to list the valid names.\n"
    )
    done = run("rotate", *words)
    assert (done.exit_code, done.stdout, after_context(done.stderr)) == (1, "", says)


def test_a_missing_right_is_said(server: StandIn, run: Run) -> None:
    server.rules.append(forbidding("PATCH", POOL))
    done = run("rotate", "api", "--created-before", BEFORE)
    assert (done.exit_code, after_context(done.stderr)) == (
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
    assert ESTIMATE in run("rotate", "--claim", "api-1").stdout


def test_it_knows_of_the_hook_server_and_the_nodes(server: StandIn, run: Run) -> None:
    _govern(server, heldBy="NODEROTATION_SUSPEND")
    server.put(NODES, node("node-of-api-1", {"karpenter.sh/do-not-disrupt": "true"}))
    text = _flat(run("rotate", "--claim", "api-1").stdout)
    assert "suspended (NODEROTATION_SUSPEND is true)" in text
    assert "The Node has the annotation karpenter.sh/do-not-disrupt." in text
    assert "`kubectl annotate node node-of-api-1 karpenter.sh/do-not-disrupt-`" in text
    note = (
        "No rotation starts in NodePool api, because noderotation is suspended"
        " (NODEROTATION_SUSPEND is true)"
    )
    assert note in _flat(run("check", "--all").stdout)


def test_a_request_stands_without_the_right_to_read_policies(server: StandIn, run: Run) -> None:
    server.rules.append(forbidding("GET", POLICIES))
    done = run("rotate", "--claim", "api-1")
    assert (done.exit_code, annotations_of(server, CLAIM)) == (0, ours(due="true"))
    assert UNCHECKED in _flat(done.stdout)


def test_no_time_is_promised_without_the_permission_to_list_nodes(
    server: StandIn, run: Run
) -> None:
    _govern(server)
    server.rules.append(forbidding("GET", NODES))
    told = json.loads(run("rotate", "--claim", "api-1", "--output", "json").stdout)
    assert told["doneBy"] is None
    assert UNCHECKED in told["obstacles"][0]


def test_a_request_for_a_halted_pool_says_once_where_the_next_step_is(
    server: StandIn, run: Run
) -> None:
    _govern(server)
    failure = {"count": 1, "at": BEFORE, "move": {"claim": "api-0", "started": BEFORE}}
    server.put(POOLS, pool("api", ours(verification_failed=json.dumps(failure))))
    told = json.loads(run("rotate", "--claim", "api-1", "--output", "json").stdout)
    (obstacle,) = told["obstacles"]
    assert told["doneBy"] is None
    assert obstacle.startswith("Rotations are halted. Run `noderotation status api`")
    assert "Pods failed on new nodes. NodeClaim api-0 had just been rotated." in obstacle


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
    assert set(after_context(done.stderr).splitlines()) == {
        "note: The API server is busy (HTTP 429). Trying again in 0s (retry 1 of 5)."
    }


def _imaged(name: str, image: str, *, drifted: bool = True, created: str = BEFORE) -> Json:
    made = claim(name, of=name.partition("-")[0], created=created)
    states = {"Ready": True, "Drifted": drifted}
    conditions = [{"type": kind, "status": str(state)} for kind, state in states.items()]
    made["status"] |= {"imageID": image, "conditions": conditions}
    return made


@pytest.fixture
def fleet(server: StandIn) -> StandIn:
    _govern(server)
    for path in [path for path in server.objects if CLAIMS in path]:
        del server.objects[path]
    server.put(POOLS, pool("db"), pool("web"))
    server.put(
        CLAIMS,
        _imaged("api-1", "old", created="2026-11-01T00:00:00Z"),
        _imaged("api-2", "new", drifted=False),
        _imaged("db-1", "old"),
        _imaged("db-2", "old"),
        _imaged("web-1", "older"),
    )
    return server


def _annotated(server: StandIn) -> str:
    metas = (each["metadata"] for each in server.objects.values())
    return " ".join(sorted(m["name"] for m in metas if "noderotation.io/due" in str(m)))


@pytest.mark.parametrize(
    ("flags", "annotated"),
    [
        ("--all-pools --image old", "api-1 db-1 db-2"),
        ("db --image old", "db-1 db-2"),
        ("--all-pools --image new --image older", "api-2 web-1"),
        ("--all-pools --image new --image older --drifted", "web-1"),
        ("--all-pools --drifted --created-before 2026-11-05", "api-1"),
        ("--all-pools --created-before 2026-11-05", "api"),
        ("--all-pools --created-before today", "api db web"),
        ("--all-pools --created-before now", "api db web"),
        ("--all-pools --image new --drifted", ""),
    ],
)
def test_a_request_is_previewed_saved_and_cancelled(
    fleet: StandIn, run: Run, flags: str, annotated: str
) -> None:
    preview = json.loads(run("rotate", *flags.split(), "--dry-run", "-o", "json").stdout)
    assert fleet.writes() == []
    real = json.loads(run("rotate", *flags.split(), "-o", "json").stdout)
    for key in ("nodeClaims", "obstacles", "warnings"):
        assert preview[key] == real[key]
    assert run("rotate", "--all-pools", "--cancel", "--dry-run").exit_code == 0
    assert _annotated(fleet) == annotated
    assert run("rotate", "--all-pools", "--cancel").exit_code == 0
    assert _annotated(fleet) == ""


def test_cancelling_one_pool_leaves_the_others(fleet: StandIn, run: Run) -> None:
    run("rotate", "--all-pools", "--image", "old")
    run("rotate", "db", "--created-before", "now")
    assert "will still be rotated" in run("rotate", "--claim", "db-1", "--cancel").stdout
    run("rotate", "db", "--cancel")
    assert _annotated(fleet) == "api-1"


def test_cancelling_a_request_does_not_stop_a_move(fleet: StandIn, run: Run) -> None:
    fleet.put(CLAIMS, claim("db-1", ours(state="moving", due="true"), of="db"))
    assert "run `noderotation abort db`" in _flat(run("rotate", "db", "--cancel").stdout)


def test_an_unknown_image_gets_the_images_that_exist(fleet: StandIn, run: Run) -> None:
    done = run("rotate", "--all-pools", "--image", "old", "--image", "odl")
    assert (done.exit_code, fleet.writes()) == (1, [])
    assert "'odl'. The nodes have these images: old (3 nodes), new (1 node), older" in done.stderr


def test_a_failure_halfway_names_the_changed_pools(fleet: StandIn, run: Run) -> None:
    fleet.rules.append(forbidding("PATCH", f"{CLAIMS}/db-2"))
    done = run("rotate", "--all-pools", "--drifted")
    assert (done.exit_code, _annotated(fleet)) == (1, "api-1 db-1")
    assert "NodePools changed: api\nNodePools still to do: db, web\n" in done.stderr
    assert "at NodeClaim db-2, after changing 1" in done.stderr
    fleet.rules.clear()
    fleet.seen.clear()
    fleet.put(CLAIMS, _imaged("api-9", "old", created=datetime.now(UTC).strftime("%FT%TZ")))
    advised = after_context(done.stderr).split("`")[1].split()
    assert run("rotate", "--all-pools", "--drifted", *advised).exit_code == 0
    assert fleet.writes() == [("PATCH", f"{CLAIMS}/db-2"), ("PATCH", f"{CLAIMS}/web-1")]


def test_the_warning_about_the_image_comes_before_any_write(fleet: StandIn, run: Run) -> None:
    fleet.rules.append(forbidding("PATCH", f"{CLAIMS}/api-2"))
    done = run("rotate", "api", "--image", "new")
    assert done.exit_code == 1
    assert "will probably get the same image, new" in _flat(done.stdout)


def test_a_nodeclaim_that_is_gone_or_recreated_is_left_alone(fleet: StandIn, run: Run) -> None:
    def replace_claims(seen: Seen) -> None:
        if seen.method == "PATCH":
            fleet.objects[f"{CLAIMS}/db-1"]["metadata"]["uid"] = "another"
            fleet.objects.pop(f"{CLAIMS}/db-2", None)

    fleet.rules.append(replace_claims)
    assert run("rotate", "--all-pools", "--image", "old").exit_code == 0
    assert _annotated(fleet) == "api-1"


@pytest.mark.parametrize("given", ["now", "2026-11-10T00:05:00Z"])
def test_a_fast_local_clock_does_not_select_later_nodes(
    fleet: StandIn, run: Run, monkeypatch: pytest.MonkeyPatch, given: str
) -> None:
    header = "http.server.BaseHTTPRequestHandler.date_time_string"
    monkeypatch.setattr(header, lambda _: "Tue, 10 Nov 2026 00:00:00 GMT")
    run("rotate", "api", "--created-before", given)
    assert annotations_of(fleet, POOL)["noderotation.io/due-before"] == BEFORE
    # This NodeClaim exists, but was created in the very second of the request.
    assert _annotated(fleet) == "api api-2"


def test_a_new_request_does_not_shrink_an_earlier_one(server: StandIn, run: Run) -> None:
    run("rotate", "api", "--created-before", BEFORE)
    done = run("rotate", "api", "--created-before", "2026-11-05")
    assert annotations_of(server, POOL)["noderotation.io/due-before"] == BEFORE
    assert f"created before {BEFORE} still applies" in _flat(done.stdout)


@pytest.mark.parametrize(("verb", "path"), [("GET", CLAIMS), ("PATCH", f"{CLAIMS}/db-1")])
def test_a_pool_is_cancelled_without_permission_for_nodeclaims(
    fleet: StandIn, run: Run, verb: str, path: str
) -> None:
    run("rotate", "--claim", "db-1")
    run("rotate", "db", "--created-before", "now")
    fleet.rules.append(forbidding(verb, path))
    done = run("rotate", "db", "--cancel")
    assert (done.exit_code, _annotated(fleet)) == (0, "db-1")
    assert "--claim may remain" in _flat(done.stdout)


@pytest.mark.usefixtures("fleet")
def test_a_late_node_fails_only_a_dry_run(run: Run) -> None:
    words = ("rotate", "db", "--drifted", "--by", "1m")
    assert (run(*words, "--dry-run").exit_code, run(*words).exit_code) == (1, 0)


@pytest.mark.parametrize("words", ["--claim ip-1.ec2.internal", "--claim ip-1", "--node api-1"])
def test_the_name_of_a_node_stands_for_its_nodeclaim(server: StandIn, run: Run, words: str) -> None:
    server.objects[CLAIM]["status"]["nodeName"] = "ip-1.ec2.internal"
    # The name of a NodeClaim wins over the same name of another Node.
    server.objects[f"{CLAIMS}/api-2"]["status"]["nodeName"] = "api-1"
    assert run("rotate", *words.split()).stdout.startswith(REQUESTED)
    assert annotations_of(server, CLAIM) == ours(due="true")
    assert run("rotate", *words.split(), "--cancel").exit_code == 0
    assert annotations_of(server, CLAIM) == {}


def test_a_name_that_fits_two_nodes_is_refused(server: StandIn, run: Run) -> None:
    server.objects[CLAIM]["status"]["nodeName"] = "ip-1.a"
    server.objects[f"{CLAIMS}/api-2"]["status"]["nodeName"] = "ip-1.b"
    done = run("rotate", "--claim", "ip-1")
    assert (done.exit_code, server.writes()) == (2, [])
    assert "NodeClaims api-1, api-2" in done.stderr
