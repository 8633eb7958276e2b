"""Describes what stops a NodePool's rotations now, and how to end a pause, a hold or a setting."""

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Final, NamedTuple

from hooks.rotation.checks.may_start.pool_checks import SUSPEND_SETTING
from hooks.rotation.context import View
from hooks.rotation.model.blame import returns_against_the_revision
from hooks.rotation.model.blockers import HeldBy
from hooks.rotation.model.durations import known
from hooks.rotation.model.holds import Hold
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.present import Action, NextStep
from hooks.rotation.model.trial import Halt
from hooks.rotation.policy.governance import GovernanceKind
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.reports.held_by import policy_held_by, pool_held_by
from hooks.rotation.reports.present.workloads import moves_in_progress
from hooks.rotation.state.halt import reason_of

_SETTINGS: Final = {
    "suspend": "set spec.suspend to false in the RotationPolicy",
    "dryRun": "set spec.dryRun to false in the RotationPolicy",
    "exclusion": "shorten the period in the RotationPolicy's spec.exclusions",
    SUSPEND_SETTING: f"unset {SUSPEND_SETTING} on the Deployment noderotation-hooks",
}
"""How to undo each setting with which a user stops rotations on purpose."""
_FAILURES: Final = frozenset({"halted", "repeatedReturns"})
_BLOCKS_REPLACEMENT: Final = "The faulty nodes cannot be replaced while rotations are stopped."


class Obstacle(NamedTuple):
    """Something other than a failure that stops rotations."""

    description: str
    step: NextStep
    override: NextStep | None = None
    """The step if faulty nodes must be replaced now, where that differs."""


def find_obstacles(view: View) -> list[Obstacle]:
    """Return the NodePool's pause, hold and blocking settings. Those that need a person come first."""
    policy = view.governance.policy
    if view.governance.kind in {GovernanceKind.INVALID, GovernanceKind.CONFLICT}:
        text = "Correct the policy as its Ready condition says:"
        step = NextStep(Action.UNBLOCK, text, "kubectl describe rotationpolicies")
        return [Obstacle("The RotationPolicy is invalid, or conflicts with another.", step)]
    if policy is None or view.pool.deleting:
        return []
    found = (
        *pool_held_by(view.pool, policy, view.now),
        *policy_held_by(policy, view.now, suspended=view.obs.settings.suspended),
    )
    obstacles = (_obstacle(view, each) for each in found if each.word not in _FAILURES)
    return sorted(obstacles, key=lambda each: not each.step.needs_a_person)


def _obstacle(view: View, held: HeldBy) -> Obstacle:
    pool = view.pool.name
    if held.word == "holdWhile" and view.pool.hold is not None:
        return _hold(pool, view.pool.hold)
    if held.word == "freeze" and held.until is not None:
        cancel = f"noderotation pause {pool} --cancel"
        return Obstacle(
            f"Rotations are paused until {format_time(held.until)}.",
            NextStep(Action.WAIT, f"Wait, or end the pause with `{cancel}`."),
            NextStep(Action.UNBLOCK, f"{_BLOCKS_REPLACEMENT} End the pause:", cancel),
        )
    description = f"Rotations wait, because {held.why}."
    if undo := _SETTINGS.get(held.word):
        return Obstacle(
            description,
            NextStep(Action.WAIT, f"Nothing, if that is intended. To continue, {undo}."),
            NextStep(Action.UNBLOCK, f"{_BLOCKS_REPLACEMENT} To continue, {undo}."),
        )
    if held.word == "moveNotPermitted":
        description = "noderotation may not move Pods, so each node waits for its last window."
    command = f"kubectl describe nodepool {pool}"
    if held.word in {"moveNotPermitted", "healthUnknown"}:
        command = f"noderotation doctor {pool}"
    return Obstacle(description, NextStep(Action.UNBLOCK, "Correct that. For details:", command))


def _hold(pool: str, hold: Hold) -> Obstacle:
    remove = f"Remove the query {hold.name!r} from safety.holdWhile until they are gone."
    override = NextStep(Action.UNBLOCK, f"{_BLOCKS_REPLACEMENT} {remove}")
    if hold.error:
        text = "Fix the query, or noderotation's access to Prometheus. To test both:"
        step = NextStep(Action.UNBLOCK, text, f"noderotation doctor {pool}")
        return Obstacle(hold.message, step, override)
    text = (
        "End the incident that this series shows, and the hold ends by itself. If there is no incident,"
        f" correct the query {hold.name!r}. Nodes still expire during a hold."
    )
    return Obstacle(hold.message, NextStep(Action.UNBLOCK, text), override)


def describe_failures(view: View, halt: Halt | None) -> Iterator[str]:
    """Yield sentences about the NodePool's halt, and about the moves that went back."""
    if halt is not None:
        halted = f"Rotations are halted, because {reason_of(halt)} ({format_time(halt.at)})."
        if halt.deadline is not None:
            halted += f" The next node still expires on {format_time(halt.deadline)}."
        yield halted
    standing = view.pool.returns.standing
    claims = (view.remaining_claim(each.claim) for each in view.pool.returns.latest_of_each_node)
    kept = [claim for claim in claims if claim is not None]
    if not kept:
        return
    names = format_name_list([claim.name for claim in kept], 3)
    sentences = [f"The move off NodeClaim {names} went back ({format_time(standing[-1].at)})."]
    if any(move.returned for _, move in moves_in_progress(view)):
        sentences = [f"The failed Pods are going back to NodeClaim {names}."]
    if returns_against_the_revision(view.pool.returns):
        sentences.append("The rollout waits.")
    sentences.append("Do not delete the old node.")
    if expiry := known(min(map(deadline, kept))):
        sentences.append(f"Karpenter expires it on {format_time(expiry)}.")
    yield " ".join(sentences)


def format_time(at: datetime) -> str:
    """Return a time as the present state shows it."""
    return f"{at.astimezone(UTC):%a %Y-%m-%d %H:%M} UTC"
