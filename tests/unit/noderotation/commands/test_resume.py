"""Tests for ``noderotation resume``."""

import json
from dataclasses import replace

import pytest

from hooks import names
from hooks.rotation.model.lane import lane_key
from hooks.rotation.model.moves import Return, Returns
from hooks.rotation.model.records import (
    DriftProbe,
    FailedRotations,
    Revision,
    VerificationRecord,
    Watch,
    Workload,
)
from hooks.rotation.state.records import to_annotation
from tests.support.api.interference import annotations_of, forbidding, moving
from tests.support.api.kubeconfigs import after_context
from tests.support.api.standin import Seen, StandIn
from tests.support.api.things import POOLS, ours, pool
from tests.support.commands.policies import POLICIES, POOL, THEN, policy
from tests.support.commands.running import Run

MOVE = VerificationRecord(
    "api-1",
    THEN,
    (Workload("shop", "Deployment", "web", 3),),
    old=Revision("ami-good"),
    new=Revision("ami-bad"),
)
LANE_2, LANE_3 = (lane_key(lane, names.VERIFYING) for lane in (2, 3))
FAILED = {names.VERIFICATION_FAILED: to_annotation(FailedRotations(1, THEN, MOVE))}
WATCHED = {names.LAST_VERIFIED: to_annotation(VerificationRecord("api-0", THEN))}
PENDING = {LANE_2: to_annotation(replace(MOVE, claim="api-2"))}
COOLING_DOWN = {LANE_3: to_annotation(VerificationRecord("api-3", THEN))}
PROBING = {names.DRIFT_PROBE: to_annotation(DriftProbe("api-4", THEN))}
LOOPING = {names.DRIFT_PROBE: to_annotation(DriftProbe("api-4", THEN, looping="api-5"))}
RETURNED = {names.RETURNS: to_annotation(Returns((Return("api-6", "n6", THEN, cause="It hung."),)))}
UNRELATED = {**ours(freeze="2021-01-01T00:00:00Z"), "example.com/team": "shop"}
CAUSE = (
    "Rotations were halted. After NodeClaim api-1 was rotated, these workloads did not recover:"
    " Deployment shop/web. The new image is ami-bad, and the last good image is ami-good."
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
    annotations_of(server, POOL).update(FAILED | WATCHED | PENDING | COOLING_DOWN | PROBING)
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
    assert annotations_of(server, POOL) == UNRELATED | COOLING_DOWN | PROBING


def test_failing_moved_pods_are_forgotten(server: StandIn, run: Run) -> None:
    watch = Watch((VerificationRecord("api-0", THEN),), failing=("api-0",))
    annotations_of(server, POOL)[names.WATCHED] = to_annotation(watch)
    assert run("resume", "api").stdout.splitlines()[:2] == [
        "NodePool api: Pods that were moved from NodeClaim api-0 were failing.",
        "These failures no longer stop rotations in NodePool api.",
    ]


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
    annotations_of(server, POOL).update(FAILED | WATCHED | PENDING | PROBING)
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
    annotations_of(server, POOL).update(first_lane | PENDING | COOLING_DOWN | WATCHED)
    done = run("resume", "api", "--skip-verification")
    assert (done.exit_code, done.stdout.splitlines()[0]) == (
        0,
        "NodePool api is not halted by a failure.",
    )
    assert annotations_of(server, POOL) == UNRELATED | COOLING_DOWN | WATCHED


def test_a_drift_loop_is_removed_and_verifications_continue(server: StandIn, run: Run) -> None:
    annotations_of(server, POOL).update(LOOPING | PENDING)
    done = run("resume", "api")
    assert "drifted right after its creation, and so did its replacement api-5." in done.stdout
    assert annotations_of(server, POOL) == UNRELATED | PENDING


@pytest.mark.parametrize(
    "key",
    [names.VERIFICATION_FAILED, names.LAST_VERIFIED, names.DRIFT_PROBE, names.VERIFYING, LANE_3],
)
def test_an_invalid_record_is_removed(server: StandIn, run: Run, key: str) -> None:
    annotations_of(server, POOL).update({key: "{"} | PENDING)
    done = run("resume", "api")
    assert done.stdout.startswith(f"NodePool api: The annotation {key} was invalid.\n")
    assert annotations_of(server, POOL) == UNRELATED | PENDING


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
    annotations_of(server, POOL).update(RETURNED | WATCHED)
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
    assert annotations_of(server, POOL) == UNRELATED | WATCHED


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
