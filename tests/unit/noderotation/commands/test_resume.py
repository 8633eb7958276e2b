"""Tests for ``noderotation resume``."""

import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from hooks import names
from hooks.protocol.core import parse_pod
from hooks.protocol.records import parse_record
from hooks.rotation.health.versions import version_hashes
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.lane import lane_key
from hooks.rotation.model.moves import Return, Returns
from hooks.rotation.model.records import (
    DriftProbe,
    Revision,
    VerificationRecord,
    Workload,
)
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.state.records import to_annotation
from tests.support.api.interference import annotations_of, forbidding, moving
from tests.support.api.kubeconfigs import after_context
from tests.support.api.standin import Seen, StandIn
from tests.support.api.things import POOLS, ours, pool
from tests.support.commands.policies import POLICIES, POOL, THEN, policy
from tests.support.commands.running import Run
from tests.support.objects.workloads import fail_to_pull, replica

MOVE = VerificationRecord(
    "api-1",
    THEN,
    (Workload("shop", "Deployment", "web", 3),),
    old=Revision("ami-good"),
    new=Revision("ami-bad"),
)
LANE_2, LANE_3 = (lane_key(lane, names.VERIFYING) for lane in (2, 3))
TRIAL = Trial(THEN, MOVE.old, MOVE.new)
HALT = Halt(1, THEN, TRIAL, workloads=MOVE.workloads, claim=MOVE.claim)
FAILED = {names.VERIFICATION_FAILED: to_annotation(HALT)}
ON_TRIAL = {names.TRIAL: to_annotation(TRIAL)}
PENDING = {LANE_2: to_annotation(replace(MOVE, claim="api-2"))}
COOLING_DOWN = {LANE_3: to_annotation(VerificationRecord("api-3", THEN))}
PROBING = {names.DRIFT_PROBE: to_annotation(DriftProbe("api-4", THEN))}
LOOPING = {names.DRIFT_PROBE: to_annotation(DriftProbe("api-4", THEN, looping="api-5"))}
RETURNED = {names.RETURNS: to_annotation(Returns((Return("api-6", "n6", THEN, cause="It hung."),)))}
UNRELATED = {**ours(freeze="2021-01-01T00:00:00Z"), "example.com/team": "shop"}
CAUSE = (
    "Rotations were halted. The trial failed, because Deployment shop/web failed on new nodes. NodeClaim"
    " api-1 had just been rotated. The new image is ami-bad, and the last good image is ami-good."
)


@pytest.fixture(autouse=True)
def _world(server: StandIn) -> None:
    server.put(POOLS, pool("api", dict(UNRELATED)))
    server.put(POLICIES, policy())


def test_a_halt_is_a_note_for_check_and_fatal_for_plan(server: StandIn, run: Run) -> None:
    annotations_of(server, POOL).update(FAILED)
    checked = run("check", "--output", "json")
    notes = json.loads(checked.stdout)["notes"]
    assert (checked.exit_code, sum("halted after a failure" in note for note in notes)) == (0, 1)
    planned = run("plan", "--output", "json")
    findings = json.loads(planned.stdout)["findings"]
    assert planned.exit_code == 1
    assert [row["code"] for row in findings if row["severity"] == "fatal"] == ["Halted"]


def test_a_halt_is_explained_and_removed_with_the_pending_verifications(
    server: StandIn, run: Run
) -> None:
    annotations_of(server, POOL).update(FAILED | ON_TRIAL | PENDING | COOLING_DOWN | PROBING)
    done = run("resume", "api")
    assert (done.exit_code, after_context(done.stderr)) == (0, "")
    assert done.stdout.splitlines() == [
        f"NodePool api: {CAUSE}",
        "Skipped the verification of the rotation of NodeClaim api-2.",
        "These failures no longer stop rotations in NodePool api.",
        (
            "If the current node image and template are still untested, noderotation first "
            "rotates a single node. If that node's workloads do not recover, rotations halt "
            "again."
        ),
    ]
    assert annotations_of(server, POOL) == UNRELATED | ON_TRIAL | COOLING_DOWN | PROBING


def put_a_failing_pod_on_trial(server: StandIn) -> Trial:
    began = datetime.now(UTC).replace(microsecond=0) - timedelta(hours=1)
    pod = replica("web", "new", ready=False)
    pod["metadata"]["creationTimestamp"] = format_timestamp(began)
    pod["status"]["phase"] = "Pending"
    fail_to_pull(pod)
    server.put("/api/v1/namespaces/default/pods", pod)
    versions = version_hashes([parse_pod(pod)])
    trial = replace(TRIAL, since=began, nodes=("node-new",), versions=versions, loaded=began)
    annotations_of(server, POOL)[names.TRIAL] = to_annotation(trial)
    return trial


def test_pods_that_fail_on_trial_are_forgotten_and_the_trial_continues(
    server: StandIn, run: Run
) -> None:
    trial = put_a_failing_pod_on_trial(server)
    assert run("resume", "api").stdout.splitlines()[:2] == [
        "NodePool api: Pods were failing on new nodes.",
        "These failures no longer stop rotations in NodePool api.",
    ]
    stored = parse_record(Trial, annotations_of(server, POOL)[names.TRIAL])
    assert isinstance(stored, Trial)
    assert replace(stored, since=trial.since) == trial
    assert "nothing was changed" in run("resume", "api").stdout


def test_a_drift_loop_is_removed_without_the_permission_to_read_pods(
    server: StandIn, run: Run
) -> None:
    trial = put_a_failing_pod_on_trial(server)
    annotations_of(server, POOL).update(LOOPING)
    server.rules.append(forbidding("GET", "/api/v1/pods"))
    assert run("resume", "api").exit_code == 0
    assert annotations_of(server, POOL) == UNRELATED | {names.TRIAL: to_annotation(trial)}


def test_a_dry_run_reports_the_same_annotations_and_changes_nothing(
    server: StandIn, run: Run
) -> None:
    annotations_of(server, POOL).update(FAILED | PENDING)
    assert f"Would remove the annotation {LANE_2}." in run("resume", "api", "--dry-run").stdout
    dry = json.loads(run("resume", "api", "--dry-run", "--output", "json").stdout)
    assert server.writes() == []
    assert dry == {
        "nodePool": "api",
        "dryRun": True,
        "halted": True,
        "causes": [CAUSE],
        "removedAnnotations": [LANE_2, names.VERIFICATION_FAILED],
        "paused": False,
        "pausedUntil": None,
        "suspendedBy": None,
        "skippedVerifications": ["api-2"],
    }
    assert json.loads(run("resume", "api", "--output", "json").stdout) == dry | {"dryRun": False}


def test_a_nodepool_that_is_not_halted_is_left_unchanged(server: StandIn, run: Run) -> None:
    server.put(POLICIES, policy(failureThreshold=2))
    annotations_of(server, POOL).update(FAILED | ON_TRIAL | PENDING | PROBING)
    done = run("resume", "api")
    assert (done.exit_code, server.writes()) == (0, [])
    assert done.stdout.splitlines() == [
        "NodePool api is not halted by a failure, so nothing was changed.",
        (
            "The rotation of NodeClaim api-2 is still being verified. To stop waiting for its"
            " workloads, add --skip-verification."
        ),
        "If no rotation starts, `noderotation status api` shows why.",
    ]


def test_skip_verification_removes_only_the_pending_verifications(
    server: StandIn, run: Run
) -> None:
    first_lane = {names.VERIFYING: to_annotation(MOVE)}
    annotations_of(server, POOL).update(first_lane | PENDING | COOLING_DOWN | ON_TRIAL)
    done = run("resume", "api", "--skip-verification")
    assert (done.exit_code, done.stdout.splitlines()[0]) == (
        0,
        "NodePool api is not halted by a failure.",
    )
    assert annotations_of(server, POOL) == UNRELATED | COOLING_DOWN | ON_TRIAL


def test_a_drift_loop_is_removed_and_verifications_continue(server: StandIn, run: Run) -> None:
    annotations_of(server, POOL).update(LOOPING | PENDING)
    done = run("resume", "api")
    assert "NodeClaim api-5, which replaced api-4, drifted right after its creation." in done.stdout
    assert annotations_of(server, POOL) == UNRELATED | PENDING


@pytest.mark.parametrize(
    "key",
    [names.VERIFICATION_FAILED, names.TRIAL, names.DRIFT_PROBE, names.VERIFYING, LANE_3],
)
def test_an_invalid_record_is_removed(server: StandIn, run: Run, key: str) -> None:
    annotations_of(server, POOL).update({key: "{"} | PENDING)
    done = run("resume", "api")
    assert done.stdout.startswith(f"NodePool api: The annotation {key} was invalid.\n")
    assert annotations_of(server, POOL) == UNRELATED | PENDING


@pytest.mark.parametrize("damaged", ["{", "[]", '{"since":"soon"}', '{"nodes":["a"]}'])
def test_a_damaged_record_of_the_trial_stops_rotations_until_it_is_removed(
    server: StandIn, run: Run, damaged: str
) -> None:
    complaint = f"annotation {names.TRIAL} is invalid"
    annotations_of(server, POOL)[names.TRIAL] = damaged
    assert complaint in " ".join(run("status", "api").stdout.split())
    assert run("resume", "api").exit_code == 0
    assert annotations_of(server, POOL) == UNRELATED
    assert complaint not in " ".join(run("status", "api").stdout.split())


def test_a_halt_is_removed_while_the_policy_is_invalid(server: StandIn, run: Run) -> None:
    server.put(POLICIES, policy(failureThreshold="many"))
    annotations_of(server, POOL).update(FAILED)
    assert run("resume", "api").exit_code == 0
    assert annotations_of(server, POOL) == UNRELATED


def test_a_nodepool_that_changes_before_the_patch_is_judged_again(
    server: StandIn, run: Run
) -> None:
    annotations_of(server, POOL).update(FAILED | PENDING)

    def end_the_halt(seen: Seen) -> None:
        if seen.method == "PATCH":
            annotations_of(server, POOL).pop(names.VERIFICATION_FAILED)

    server.rules += [moving(server, POOL, times=1), end_the_halt]
    done = run("resume", "api")
    assert (done.exit_code, "is not halted" in done.stdout) == (0, True)
    assert annotations_of(server, POOL) == UNRELATED | PENDING


def test_a_refused_patch_is_an_error_and_reports_no_success(server: StandIn, run: Run) -> None:
    annotations_of(server, POOL).update(FAILED)
    server.rules.append(forbidding("PATCH", POOL))
    done = run("resume", "api")
    assert (done.exit_code, done.stdout) == (1, "")


def test_an_unknown_nodepool_is_an_error(run: Run) -> None:
    done = run("resume", "nope")
    assert (done.exit_code, done.stdout, after_context(done.stderr)) == (
        1,
        "",
        (
            'Error: nodepools.karpenter.sh "nope" not found. '
            "Run 'kubectl get nodepools' to list the valid names.\n"
        ),
    )


def test_the_waits_after_returns_are_named_and_ended(server: StandIn, run: Run) -> None:
    annotations_of(server, POOL).update(RETURNED | ON_TRIAL)
    preview = json.loads(run("resume", "api", "--dry-run", "-o", "json").stdout)
    assert preview["endedWaits"] == [
        {
            "nodeClaim": "api-6",
            "node": "n6",
            "returnedAt": "2026-11-29T21:00:00Z",
            "cause": "It hung.",
        }
    ]
    assert preview["removedAnnotations"] == [names.RETURNS]
    wait, *_ = run("resume", "api").stdout.splitlines()
    assert ("NodeClaim api-6" in wait, "2026-11-29 21:00 UTC. It hung." in wait) == (True, True)
    assert annotations_of(server, POOL) == UNRELATED | ON_TRIAL


def test_an_invalid_record_of_returns_is_removed(server: StandIn, run: Run) -> None:
    annotations_of(server, POOL)[names.RETURNS] = "{broken"
    assert "noderotation.io/returns was invalid" in run("resume", "api").stdout
    assert annotations_of(server, POOL) == UNRELATED


def test_a_return_in_progress_keeps_its_record(server: StandIn, run: Run) -> None:
    lane = ours(active_rotation="api-6", draining_at="2026-11-29T20:40:00Z")
    annotations_of(server, POOL).update(RETURNED | lane)
    assert "api-6 is still going back" in run("resume", "api").stdout
    assert server.writes() == []


@pytest.mark.parametrize("halt", [{}, FAILED])
def test_a_pause_is_kept_and_reported_in_every_format(
    server: StandIn, run: Run, halt: dict[str, str]
) -> None:
    until = "2999-01-01T00:00:00Z"
    annotations_of(server, POOL).update(halt | ours(freeze=until))
    assert "so no rotation starts" in run("resume", "api", "--dry-run").stdout.splitlines()[-1]
    done = run("resume", "api", "-o", "json")
    result = json.loads(done.stdout)
    assert (done.exit_code, result["paused"], result["pausedUntil"]) == (0, True, until)
    assert "`noderotation pause api --cancel`" in done.stderr
    assert annotations_of(server, POOL)[names.FREEZE] == until


def test_a_suspended_policy_is_reported(server: StandIn, run: Run) -> None:
    server.objects[f"{POLICIES}/weekly"]["spec"]["suspend"] = True
    assert "RotationPolicy weekly is still suspended" in run("resume", "api").stdout
    assert json.loads(run("resume", "api", "-o", "json").stdout)["suspendedBy"] == "weekly"
