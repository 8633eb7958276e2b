"""What is down, what stops rotations and the next step follow the cluster, while the records stay the same.

Node ``a`` is the old node with the good image, and Node ``new`` has the bad one.
"""

import json
from dataclasses import replace
from typing import Any

import pytest

from hooks.cluster.events import event_body
from hooks.protocol.core import parse_pod
from hooks.rotation.context import View
from hooks.rotation.health.workload_keys import workload_key
from hooks.rotation.model.healing import Eviction, Healing, KeptPod
from hooks.rotation.model.moves import FailedWorkload, MoveState, MovingWorkload, Return, Returns
from hooks.rotation.model.nodes import ABORTED_BY_USER
from hooks.rotation.model.present import Action, Condition, Present
from hooks.rotation.model.records import (
    Broken,
    Revision,
    Unrecovered,
    Workload,
)
from hooks.rotation.model.trial import Failure, Halt, Trial
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.model.writes import MAX_NOTE_BYTES
from hooks.rotation.reports.present.report import present_of
from hooks.rotation.reports.present.workloads import affected_workloads
from hooks.rotation.reports.safety_events import failed_trial_event, halted_event
from hooks.rotation.state.records import to_annotation
from noderotation.forecast.model.engine.fleet import Fleet
from tests.support.forecast.dumps import (
    NOW,
    Object,
    at,
    budget,
    deployment,
    node,
    ours,
    pod,
    policy,
    pool,
    run,
)
from tests.support.rotation.decisions import refuse
from tests.support.rotation.early_rotations import observe
from tests.support.rotation.present import BAD, GOOD, HOUR, ROTATION, WEB, machine

TRIAL = Trial(ROTATION.started, GOOD, BAD, ("new",))
UNCHANGED = replace(TRIAL, new=GOOD)
HALT = Halt(1, NOW - HOUR, TRIAL, workloads=(WEB,), claim="z", cause="Pod shop/gone reports")
UNJOINED = Halt(1, NOW - HOUR, replace(TRIAL, nodes=()), Failure.NOT_JOINED)
RULES = policy(strategy="MoveFirst", safety={"holdWhile": [{"name": "alerts", "query": "ALERTS"}]})
HOLD = {"name": "alerts", "since": at("-1h"), "at": at("-1h"), "series": "ALERTS{}"}
CRASH = "CrashLoopBackOff"
ROLLBACK = "`noderotation rotate api --image ami-bad --now`"


def web(on: str, problem: str = "", since: str = "-1m") -> Object:
    found = pod("web", on)
    found["metadata"]["labels"]["pod-template-hash"] = "5d8"
    found["status"]["conditions"][0] |= {
        "status": str(not problem),
        "lastTransitionTime": at(since),
    }
    if problem:
        waiting = {"name": "web", "state": {"waiting": {"reason": problem}}}
        found["status"]["containerStatuses"] = [waiting]
    return found


OLD = machine("a", "ami-good", drifted=True)
NEW = machine("new", "ami-bad")
PINNED = machine("a", "ami-good")
OUTDATED = machine("new", "ami-bad", drifted=True)
DOWN = web("new", CRASH)


def halt(trial: Trial = TRIAL, **changes: Any) -> Object:
    return stored(replace(HALT, trial=trial, **changes))


def stored(record: Halt) -> Object:
    return ours(verification_failed=to_annotation(record))


def went_back(
    cause: Cause = Cause.REVISION, *, faulty: str = "", has_lock: bool = False, new: Revision = BAD
) -> Object:
    failure = FailedWorkload("web", cause, workload=WEB, is_outage=True, may_lack_a_lock=has_lock)
    entry = Return("a", "a", NOW - HOUR, ("web",), drifted=True, faulty=faulty, successor="new")
    return ours(
        returns=to_annotation(Returns((replace(entry, failures=(failure,), revision=new),)))
    )


def moving(*, is_returning: bool = False) -> Object:
    workload = MovingWorkload(WEB, "web", 1, 0, 900, since=NOW)
    move = MoveState(NOW, "new", (workload,), returned=NOW if is_returning else None)
    marks = ours(state="moving", move=to_annotation(move))
    return machine("a", "ami-good", drifted=True, marks=marks)


def present(marks: Object, *objects: Object, rules: Object = RULES) -> Present:
    view = View(*observe("0s", rules, pool(marks=marks), *objects))
    return present_of(view, affected_workloads(view))


ROTATING = ours(active_rotation="a")
ON_TRIAL = ours(trial=to_annotation(TRIAL))
BROKEN = ours(unrecovered=to_annotation(Unrecovered((Broken(WEB, "z", NOW - HOUR),))))
STEPS: dict[str, tuple[Object, list[Object], str]] = {
    "halt": (halt(), [OLD, NEW, DOWN], "Pin the image 'ami-good'"),
    "halt, node deleted without a pin": (halt(), [OLD, web("a")], "Pin the image 'ami-good'"),
    "halt, next node is as bad": (halt(), [OLD, machine("c", "ami-bad"), web("c", CRASH)], "Pin"),
    "halt, no pull": (halt(), [OLD, NEW, web("new", "ErrImagePull")], "If the registry is down"),
    "halt, no node has joined": (
        stored(UNJOINED),
        [OLD],
        "Pin the image 'ami-good'",
    ),
    "halt, no node has joined after a good day": (
        stored(replace(UNJOINED, trial=replace(UNJOINED.trial, loaded=NOW - 2 * HOUR))),
        [OLD],
        "first check their subnets",
    ),
    "halt, pinned in vain": (
        halt(at=NOW - 3 * HOUR),
        [PINNED, machine("c", "ami-good"), web("c", CRASH)],
        "Find out why Deployment shop/web fails",
    ),
    "halt, pinned": (halt(), [PINNED, OUTDATED, DOWN], ROLLBACK),
    "halt, pinned, another bad node": (
        halt(),
        [PINNED, machine("c", "ami-bad", drifted=True)],
        ROLLBACK,
    ),
    "halt, pinned, paused": (halt() | ours(freeze=at("1h")), [OUTDATED, DOWN], "api --cancel`"),
    "halt, pinned, held": (
        halt() | ours(hold=json.dumps(HOLD)),
        [OUTDATED, DOWN],
        "Remove the query",
    ),
    "halt, pinned, node gone": (
        halt(),
        [PINNED, web("a")],
        "no faulty node is left. The halt ends",
    ),
    "halt, newer image": (halt(), [OLD, machine("c", "ami-3"), web("c")], "no faulty node is left"),
    "halt, the pin has not helped": (
        halt(),
        [PINNED, web("a", CRASH)],
        "describe pod -n shop web-a",
    ),
    "halt, missing tag": (halt(), [OLD, NEW, web("new", "InvalidImageName")], "Find out why"),
    "halt, dead node": (
        halt(failure=Failure.NOT_READY),
        [machine("new", "ami-bad", drifted=True, ready=False)],
        "`kubectl delete nodeclaim new`",
    ),
    "halt, same image": (
        halt(replace(UNCHANGED, outdated=True)),
        [OLD, machine("new", "ami-good"), DOWN],
        "Revert",
    ),
    "halt, reverted": (
        halt(UNCHANGED),
        [machine("new", "ami-good", drifted=True), DOWN],
        "rotate --claim new --now",
    ),
    "halt, no change": (halt(UNCHANGED), [machine("new", "ami-good"), DOWN], "Find out why Deploy"),
    "halt, no change, node failed": (
        halt(UNCHANGED, failure=Failure.NOT_READY),
        [machine("new", "ami-good"), web("a")],
        "describe node new",
    ),
    "halt, no change, recovered": (
        halt(UNCHANGED),
        [PINNED, machine("c", "ami-good"), web("c")],
        "Wait. The halt ends",
    ),
    "move, starting": (
        ROTATING,
        [moving(), NEW, web("new", "ContainerCreating")],
        "Wait. The move",
    ),
    "move, failing": (ROTATING, [moving(), NEW, DOWN], "`noderotation abort api`"),
    "move, aborted": (ROTATING | ours(abort="a"), [moving(), NEW, DOWN], "Wait. The move"),
    "returning": (
        ROTATING | went_back(faulty="new"),
        [moving(is_returning=True), NEW, DOWN],
        "Pin",
    ),
    "returning, PDB": (
        ROTATING | went_back(faulty="new"),
        [moving(is_returning=True), NEW, DOWN, budget("web")],
        "delete pod",
    ),
    "return": (went_back(), [OLD, NEW, web("a")], "Pin the image 'ami-good'"),
    "return, held": (went_back() | ours(hold=json.dumps(HOLD)), [OLD, web("a")], "Pin"),
    "return, pinned": (went_back(), [PINNED, web("a")], "has been taken back"),
    "return, stranded": (went_back(faulty="new"), [OLD, NEW, DOWN], "delete pod -n shop web-new"),
    "return, missed the old node": (went_back(), [OLD, NEW, DOWN], "Pin"),
    "return, missed it, pinned": (went_back(), [PINNED, OUTDATED, DOWN], ROLLBACK),
    "return, down on the old node": (went_back(), [OLD, web("a", CRASH)], "Find out why"),
    "return, registry": (went_back(Cause.SURROUNDINGS), [OLD, web("a")], "Check the registry"),
    "return, own fault": (went_back(Cause.WORKLOAD), [OLD, web("a")], "starting on any node"),
    "return, lock": (
        went_back(Cause.UNKNOWN, has_lock=True, new=GOOD),
        [OLD, web("a")],
        "Recreate",
    ),
    "return, unclear": (went_back(Cause.UNKNOWN), [OLD, web("a")], "If the new image 'ami-bad' is"),
    "return, retry": (ROTATING | went_back(), [moving(), web("a")], "trying the move again"),
    "return, node gone": (went_back(), [NEW, web("new")], "Nothing."),
    "drain": (ours(verifying=to_annotation(ROTATION)), [NEW], "Deployment shop/web is starting"),
    "broken, no Pod": (BROKEN | ON_TRIAL, [NEW], "`kubectl get events -n shop`"),
    "late failure": (ON_TRIAL, [OLD, NEW, DOWN], "roll that back"),
    "pause": (ours(freeze=at("1h")), [OLD], "Wait, or end the pause"),
    "invalid pause": (ours(freeze="soon"), [OLD], "describe nodepool api"),
    "pause and hold": (ours(freeze=at("1h"), hold=json.dumps(HOLD)), [OLD], "End the incident"),
    "Prometheus is down": (ours(hold=json.dumps(HOLD | {"error": "refused"})), [OLD], "doctor api"),
    "no permission": (ours(move_check="forbidden"), [OLD], "doctor api"),
}


@pytest.mark.parametrize("situation", STEPS)
def test_the_next_step(situation: str) -> None:
    marks, objects, words = STEPS[situation]
    assert words in present(marks, deployment("web"), *objects).step.message


@pytest.mark.parametrize(
    ("pods", "condition"),
    [
        ([DOWN], Condition.DOWN),
        ([DOWN, web("a")], Condition.DEGRADED),
        ([web("a")], Condition.WAS_DOWN),
        ([web("a", since="-9h"), web("new")], Condition.UP),
    ],
)
@pytest.mark.parametrize("marks", [halt(), went_back()], ids=["halt", "return"])
def test_the_pods_say_how_a_workload_is_doing(
    marks: Object, pods: list[Object], condition: Condition
) -> None:
    assert present(marks, OLD, NEW, deployment("web"), *pods).titles(condition) == [WEB.title]


@pytest.mark.parametrize(
    ("marks", "words"),
    [
        (halt(), "Report the image 'ami-bad' to AWS Support"),
        (halt(), "The first old node expires on Tue 2026-11-10"),
        (went_back(), "move the failing workloads to a managed node group"),
        (went_back(Cause.UNKNOWN), "report its image to AWS Support"),
    ],
)
def test_nobody_is_told_to_pin_an_image_in_eks_auto_mode(marks: Object, words: str) -> None:
    auto = pool(marks=marks)
    auto["spec"]["template"]["spec"]["nodeClassRef"] |= {"group": "eks.amazonaws.com"}
    view = View(*observe("0s", RULES, auto, deployment("web"), OLD, NEW, web("a")))
    step = present_of(view, affected_workloads(view)).step
    assert words in step.message
    assert step.action is Action.INVESTIGATE


def test_the_wait_after_the_pin_needs_no_command_if_dead_pods_may_be_evicted() -> None:
    rules = policy(rotateDrifted=True, drift={"repairOutsideWindows": True})
    step = present(halt(), deployment("web"), PINNED, OUTDATED, DOWN, rules=rules).step
    assert (step.action, "evicts the dead Pods" in step.text) == (Action.WAIT, True)


def test_a_halt_without_its_workloads_is_resumed_only_after_the_pin() -> None:
    assert present(halt(), OLD).step.action is Action.PIN_IMAGE
    after = present(halt(), PINNED)
    assert (after.step.action, after.titles(Condition.GONE)) == (Action.RESUME, [WEB.title])


def test_the_status_of_a_halt_names_no_node_or_pod_that_is_gone() -> None:
    world = (RULES, pool(marks=halt()), PINNED, deployment("web"), web("a"))
    text = " ".join(run("status", *world).stdout.split())
    assert [each for each in ("Node is new", "shop/gone", "Pin", "resume") if each in text] == []


def test_the_status_names_a_pod_that_is_kept_for_a_missing_permission() -> None:
    why = "its PodDisruptionBudget refuses the eviction, and noderotation lacks the permission to delete Pods"
    marks = halt() | ours(
        repair=to_annotation(
            Healing(kept=(KeptPod(Eviction("new", WEB, NOW), "shop/web-new", why),))
        )
    )
    rules = policy(rotateDrifted=True, drift={"repairOutsideWindows": True})
    world = (rules, pool(marks=marks), PINNED, OUTDATED, deployment("web"), DOWN)
    text = run("status", *world).stdout
    assert why in " ".join(text.split())
    assert "\n    kubectl delete pod -n shop web-new\n" in text
    (shown,) = json.loads(run("status --output json", *world).stdout)["pools"]
    assert shown["brokenNodeClaims"] == ["new"]


def test_returns_against_the_image_stop_the_rollout_of_nodes_that_never_expire() -> None:
    other = FailedWorkload("db", Cause.REVISION, workload=WEB._replace(name="db"), is_outage=True)
    failures = (other, FailedWorkload("web", Cause.REVISION, workload=WEB))
    entry = Return("a", "a", NOW - HOUR, successor="new", failures=failures, revision=BAD)
    old = machine("a", "ami-good", drifted=True)
    old["items"][0]["spec"]["expireAfter"] = "Never"
    marks = ours(returns=to_annotation(Returns((entry,))))
    found = present(marks, old, deployment("web"), web("a"), deployment("db"))
    (stop,) = found.stops
    assert stop.endswith("The rollout waits. Do not delete the old node.")
    assert list(found.describe_workloads()) == ["Down now: Deployment shop/db."]


def test_a_warning_that_exists_already_costs_no_read(monkeypatch: pytest.MonkeyPatch) -> None:
    obs, fleet = observe("0s", RULES, pool(marks=halt()), OLD)
    assert obs.pool.halt is not None
    name = halted_event(View(obs, fleet), obs.pool.halt).name
    monkeypatch.delattr(Fleet, "controller")
    again = halted_event(View(replace(obs, emitted_events={name}), fleet), obs.pool.halt)
    assert again.name == name


def test_a_failed_read_claims_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    view = View(*observe("0s", RULES, pool(marks=halt()), PINNED))
    monkeypatch.setattr(Fleet, "controller", refuse)
    found = present_of(view, [WEB])
    assert list(found.describe_workloads()) == ["Not checked: Deployment shop/web."]
    assert found.step.action is Action.INVESTIGATE


def test_no_pod_is_to_be_deleted_if_its_pdb_cannot_be_read(monkeypatch: pytest.MonkeyPatch) -> None:
    marks, objects, _ = STEPS["returning, PDB"]
    monkeypatch.setattr(Fleet, "budgets", refuse)
    assert present(marks, deployment("web"), *objects).step.action is Action.PIN_IMAGE


def test_a_return_that_a_user_has_asked_for_blames_no_team() -> None:
    workloads = (workload_key(parse_pod(web("a"))),)
    entry = Return("a", "a", NOW - HOUR, workloads, cause=f"{ABORTED_BY_USER}. It was not Ready.")
    marks = ours(returns=to_annotation(Returns((entry,))))
    step = present(marks, PINNED, web("a"), deployment("web")).step
    assert step.message.startswith(
        "A user aborted the move before the new Pod of Deployment shop/web"
    )


def test_a_dump_without_pods_shows_no_workload_as_down() -> None:
    text = run("status", RULES, pool(marks=halt()), OLD, NEW, deployment("web")).stdout
    assert text.startswith("Not checked: Deployment shop/web.\n")


@pytest.mark.parametrize(
    ("rules", "words"),
    [
        (policy(suspend=True), "set spec.suspend to false"),
        (policy(dryRun=True), "set spec.dryRun to false"),
        (policy(zone="Nowhere"), "kubectl describe rotationpolicies"),
        (policy(nodePoolSelector={"matchLabels": {"a": "b"}}), "Nothing."),
    ],
)
def test_the_step_for_a_policy(rules: Object, words: str) -> None:
    assert words in present({}, OLD, rules=rules).step.message


def test_a_quiet_pool_has_no_opening() -> None:
    assert present(ON_TRIAL, NEW, deployment("web"), web("new")).is_quiet
    calm = pool(disruption={"consolidationPolicy": "WhenEmpty"})
    assert run("status", RULES, calm, PINNED, web("a")).stdout.startswith("POOL")


def test_of_several_pools_the_one_with_an_outage_has_the_next_step() -> None:
    held = pool("aaa", ours(hold=json.dumps(HOLD)))
    world = (RULES, held, pool(marks=halt()), pool("ci"), OLD, NEW, deployment("web"), DOWN)
    text = " ".join(run("status", *world).stdout.split())
    assert text.startswith("Down now: Deployment shop/web. Cause: Pod shop/web-new reports")
    assert (text.count("Next step"), text.count("Next step, for NodePool api: Pin")) == (1, 1)
    assert "aaa On hold" in text
    assert "Stopped: NodePool aaa: Rotations are on hold" in run("status --all", *world).stdout
    assert "Then run `noderotation status POOL` for NodePool aaa." in text


def test_a_node_that_expires_before_its_window_is_to_be_rotated_now() -> None:
    text = run("status", RULES, pool(), node("a", "90m")).stdout
    assert "\n    noderotation rotate --claim a --now\n" in text


def test_an_image_stays_text_in_a_command() -> None:
    image = "x; $(reboot)"
    marks = halt(replace(TRIAL, new=Revision(image)))
    step = present(marks, machine("new", image, drifted=True)).step
    assert step.command == "noderotation rotate api --image 'x; $(reboot)' --now"


def test_the_warning_of_a_halt_keeps_its_step_with_250_workloads_and_a_long_cause() -> None:
    others = (Workload("shop", "Deployment", f"service-{n:03}") for n in range(249))
    marks = halt(workloads=(WEB, *others))
    world = (RULES, pool(marks=marks), OLD, NEW, deployment("web"), web("new", "x" * 900))
    view = View(*observe("0s", *world))
    assert view.pool.halt is not None
    note = event_body(halted_event(view, view.pool.halt))["note"]
    assert note.startswith(
        "Down now: Deployment shop/web. Not checked: Deployment shop/service-009"
    )
    assert "Next step: Pin the image 'ami-good'" in note
    assert len(note) <= MAX_NOTE_BYTES


@pytest.mark.parametrize(
    ("is_readable", "named"), [(True, "Deployment shop/web"), (False, "the moved workload")]
)
def test_the_old_node_explains_a_return_that_has_only_hashes(
    monkeypatch: pytest.MonkeyPatch, named: str, *, is_readable: bool
) -> None:
    entry = Return("a", "a", NOW - HOUR, (workload_key(parse_pod(web("a"))),))
    if not is_readable:
        monkeypatch.setattr(Fleet, "pods_on", refuse)
    found = present(
        ours(returns=to_annotation(Returns((entry,)))), PINNED, web("a"), deployment("web")
    )
    assert named in found.step.message


@pytest.mark.parametrize(("image", "is_named"), [("ami-bad", True), ("ami-good", False)])
def test_the_wait_for_a_return_names_the_image_on_which_the_pod_fails(
    image: str, is_named: bool
) -> None:
    nodes = moving(), machine("new", "ami-good"), machine("other", image)
    step = present(
        ROTATING, *nodes, deployment("web", replicas=2), web("a"), web("other", CRASH)
    ).step
    assert step.action is Action.WAIT
    assert (image in step.text) == is_named


@pytest.mark.parametrize(("since", "down"), [("-1h", [WEB.title]), ("-100h", [])])
def test_the_pods_that_wait_for_a_node_that_never_joins_are_listed(
    since: str, down: list[str]
) -> None:
    waiting = web("")
    unschedulable = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}
    waiting["status"] = {"phase": "Pending", "conditions": [unschedulable]}
    waiting["metadata"]["creationTimestamp"] = at(since)
    found = present(stored(UNJOINED), OLD, deployment("web"), waiting)
    assert found.titles(Condition.DOWN) == down
    assert found.step.text.startswith("Pin the image")


def test_nobody_is_sent_to_the_pods_of_a_node_that_never_joined() -> None:
    obs, _ = observe("0s", RULES, pool())
    assert "its Pods" not in failed_trial_event(obs.pool, UNJOINED, NOW).note
