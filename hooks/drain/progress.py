"""Decides when to start, finish or give up a rollout that replaces a Pod before the Pod's eviction.

The eviction webhook requests the rollout by setting the Deployment's ``restarted-at`` annotation. The
/sync/deployment hook then calls this module, and applies the first matching rule in :data:`TABLE`.
``docs/development/design.md#the-graceful-drain`` explains the rules.

This module makes no API calls. :mod:`hooks.sync` and :mod:`hooks.cluster` make them.
"""

import hashlib
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from typing import Final

from hooks import names
from hooks.drain.consequences import describe_exclusive_volume, describe_obstacle, triggered_event
from hooks.drain.facts import is_opted_out
from hooks.drain.model import Deployment, DrainContext, RemainingPod
from hooks.drain.nodes import can_schedule_on_draining_node, scheduling_advice
from hooks.drain.reasons import Outcome, Stage
from hooks.drain.rollout import (
    exclusive_volume,
    expects_second_pod,
    find_obstacle,
    is_complete,
    is_scaling_up_from_one,
    is_settled,
)
from hooks.drain.tracking import (
    State,
    Tracking,
    format_stamp,
    timeout_of,
    tracking_of,
    validate_annotations,
)
from hooks.drain.writes import DeploymentEvent, Finding, PatchDeployment, build_event, build_patch
from hooks.rotation.model.durations import format_go_duration
from hooks.rotation.model.parsed import Malformed

_MAX_QUOTE_LENGTH: Final = 400
RESYNC: Final = timedelta(seconds=10)
"""The longest interval between two syncs of a Deployment for which a rollout has been requested."""
SHORT_RESYNC: Final = timedelta(seconds=2)
"""The resync interval after a patch conflict, and while waiting for another rollout to finish."""


@dataclass(frozen=True, slots=True)
class Ending:
    """The outcome and duration of a rollout that the eviction webhook requested, for logs and metrics."""

    outcome: Outcome
    # Identifies this result, so that repeated syncs count the result only once. For a completed or
    # timed-out rollout, this is the name of the Event that reports the result. Only the process that
    # creates that Event counts the result.
    key: str
    # The time since the webhook's request, or None if the request was cancelled.
    took: timedelta | None = None


@dataclass(frozen=True, slots=True)
class Step:
    """What the Deployment sync hook must do next: start a rollout, wait for it, or report how it ended.

    The rollout is one that the eviction webhook requested in order to replace a Pod before evicting it.
    """

    stage: Stage = Stage.NOT_TRACKED
    # Starts the rollout. If `patch` or `ending` is set, the caller must read the Deployment from the API
    # server and call `confirm_step` before acting.
    patch: PatchDeployment | None = None
    # Whether the hook response removes the webhook's request, which is the `restarted-at` annotation.
    clear: bool = False
    # The delay until the next sync, or None if no resync is needed.
    resync_after: timedelta | None = None
    ending: Ending | None = None
    # The Events to create after the patch, or when the `restarted-at` annotation is removed.
    announcements: tuple[DeploymentEvent, ...] = ()
    findings: tuple[Finding, ...] = ()
    withdrawn_at: str | None = None
    """The value for the ``withdrawn-at`` annotation, set if the request ends before its rollout started.

    Only used together with ``clear``. The next eviction of the same Pod can then request a rollout
    again.
    """


@dataclass(frozen=True, slots=True)
class View:
    """A Deployment, the eviction webhook's request to roll it out, and the current time and settings.

    The Deployment sync hook uses these to decide whether to start the rollout, wait, or report its end.
    """

    deployment: Deployment
    terms: DrainContext
    tracking: Tracking
    begun: bool
    """Whether this process remembers starting a rollout for the current ``restarted-at`` value."""
    survivor: RemainingPod | None = None

    @property
    def has_rolled(self) -> bool:
        """Whether the rollout that the eviction webhook requested has already started."""
        # If so, the sync hook must not start another rollout. A rollout that was already running when the
        # webhook made the request also counts.
        return self.begun or self.deployment.rolled_for == self.tracking.since


@dataclass(frozen=True, slots=True)
class Row:
    """One rule of the Deployment sync hook, such as "if the rollout is still running, check again later"."""

    stage: Stage
    matches: Callable[[View], bool]
    # Builds the actions.
    follows: Callable[[View], Step]


def _wait(view: View) -> Step:
    return Step(resync_after=min(RESYNC, _time_left(view)))


def _wait_briefly(view: View) -> Step:
    return Step(resync_after=min(SHORT_RESYNC, _time_left(view)))


def _time_left(view: View) -> timedelta:
    """Return the time left until the eviction webhook's request to roll out the Deployment times out."""
    # Earlier rows of the decision table ensure that the request has not timed out yet.
    until = view.tracking.until
    return until - view.terms.now if until else RESYNC


def _cancel(outcome: Outcome, view: View) -> Step:
    """Return a Step that tells the sync hook to remove the eviction webhook's request for a rollout.

    ``outcome`` is the reason that logs and metrics report, such as "scaled".
    """
    key = f"{view.deployment.uid} {view.tracking.stamp or _invalid_value_id(view)} {outcome}"
    # If `restarted-at` is invalid, it is unknown whether a rollout was started for it.
    never_rolled = view.tracking.since is not None and not view.has_rolled
    withdrawn = format_stamp(view.terms.now) if never_rolled else None
    return Step(clear=True, ending=Ending(outcome, key), withdrawn_at=withdrawn)


def _complete(view: View) -> Step:
    """Return a Step that reports the Deployment's finished rollout in an Event.

    The Step also removes the annotation with which the eviction webhook requested the rollout.
    """
    # The Pod that remains determines the outcome, which the Deployment's status does not show.
    survivor, deployment = view.survivor, view.deployment
    if survivor and survivor.pod.uid == deployment.last_pod_uid:
        note = _describe_revert(view, survivor.pod.name)
        return _end_with_event(view, Outcome.REVERTED, names.DRAIN_REVERTED, note)
    if (
        survivor
        and survivor.node
        and can_schedule_on_draining_node(deployment, survivor.pod, survivor.node)
    ):
        note = (
            f"The replacement Pod {survivor.pod.name} started on Node {survivor.node.name}, which is"
            f" being drained, so the replacement will also be terminated. {scheduling_advice(deployment)}"
        )
        return _end_with_event(view, Outcome.MISPLACED, names.DRAIN_MISPLACED, note)
    note = (
        "noderotation requested a rollout to replace the Deployment's Pod before its"
        " eviction. The rollout began at "
        f"{view.tracking.stamp} and completed after {format_go_duration(_elapsed(view))}."
    )
    return _end_with_event(view, Outcome.COMPLETED, names.DRAIN_COMPLETED, note)


def _describe_revert(view: View, pod: str) -> str:
    """Return a message that says who has probably undone the restart, and what to do about it."""
    annotation = f"the annotation {names.POD_TEMPLATE_RESTARTED_AT} in the Pod template"
    if view.deployment.owner:
        culprit = f"the operator of {view.deployment.owner}, which owns the Deployment"
        advice = f"Run two replicas, or configure the operator to keep {annotation}"
    else:
        culprit = "a GitOps tool"
        advice = f"Configure your GitOps tool to ignore {annotation}"
    return (
        f"The rollout requested at {view.tracking.stamp} was undone, probably by {culprit}. No"
        f" replacement is coming, so the graceful drain no longer delays the eviction of Pod {pod}."
        f" {advice}."
    )


def _time_out(view: View) -> Step:
    timeout, problem = timeout_of(view.deployment, view.terms), view.deployment.problem
    cause = (
        f'The Deployment reports "{problem[:_MAX_QUOTE_LENGTH]}"'
        if problem
        else "Check why the replacement Pod is not available"
    )
    note = (
        f"The rollout requested at {view.tracking.stamp} did not complete within"
        f" {format_go_duration(timeout)}, so the graceful drain no longer delays the old Pod's eviction."
        f" {cause}."
    )
    return _end_with_event(view, Outcome.TIMEOUT, names.DRAIN_TIMEOUT, note)


def _give_up(view: View) -> Step:
    """Return a Step that cancels the eviction webhook's rollout request, as a rollout would cause downtime.

    The Step includes an Event that names the Deployment's field or volume that is responsible.
    """
    deployment, now = view.deployment, view.terms.now
    if find_obstacle(deployment):
        note = describe_obstacle(deployment)
    else:
        note = describe_exclusive_volume(deployment, exclusive_volume(deployment))
    # The eviction webhook may already have created this Event, so the metrics count this outcome even if
    # the Event exists. A completion or timeout is only counted when its Event is created.
    event = build_event(deployment, names.DRAIN_IMPOSSIBLE, view.tracking.stamp, note, now)
    return replace(_cancel(Outcome.IMPOSSIBLE, view), announcements=(event,))


def _end_with_event(view: View, outcome: Outcome, reason: str, note: str) -> Step:
    event = build_event(view.deployment, reason, view.tracking.stamp, note, view.terms.now)
    ending = Ending(outcome, event.name, _elapsed(view))
    return Step(clear=True, ending=ending, announcements=(event,))


def _start_rollout(view: View) -> Step:
    """Return a Step that starts a rollout by patching the Pod template, like ``kubectl rollout restart``."""
    since, deployment = view.tracking.stamp, view.deployment
    rolled_for = (names.DRAIN_ROLLED_FOR, since)
    note = (
        "noderotation began a rolling restart, so that a new Pod is Ready before the Deployment's"
        " only Pod is"
        " evicted."
    )
    return Step(
        # The template's `restartedAt` annotation starts the rollout, and the Deployment's `rolled-for`
        # annotation records the start. Both get the time of the webhook's request, so repeating the patch
        # changes nothing.
        patch=build_patch(deployment, rolled_for, restarted_at=since),
        resync_after=min(RESYNC, _time_left(view)),
        announcements=(triggered_event(deployment, since, note, view.terms.now),),
    )


def _invalid_value_id(view: View) -> str:
    """Return a short string that identifies the invalid value of the Deployment's ``restarted-at``.

    The string is a hash if the annotation cannot be parsed, or the time itself if that is too far in the
    future.
    """
    # The ID ensures that each invalid value is reported once.
    value = view.deployment.restarted_at
    if isinstance(value, Malformed):
        return hashlib.sha256(value.text.encode(errors="surrogatepass")).hexdigest()[:16]
    return format_stamp(value) if value else ""


def _elapsed(view: View) -> timedelta:
    since = view.tracking.since or view.terms.now
    return max(view.terms.now - since, timedelta(0))


TABLE: Final[tuple[Row, ...]] = (
    Row(Stage.NOT_TRACKED, lambda v: v.tracking.state is State.NONE, lambda _: Step()),
    Row(
        Stage.TRACKING_UNREADABLE,
        lambda v: v.tracking.state is State.UNUSABLE,
        partial(_cancel, Outcome.UNREADABLE),
    ),
    Row(Stage.DELETING, lambda v: v.deployment.deleting, partial(_cancel, Outcome.DELETED)),
    Row(
        Stage.OPTED_OUT,
        lambda v: is_opted_out(v.deployment, v.terms),
        partial(_cancel, Outcome.OPTED_OUT),
    ),
    Row(
        Stage.NOT_A_SINGLETON,
        lambda v: v.deployment.replicas != 1 and not is_scaling_up_from_one(v.deployment),
        partial(_cancel, Outcome.SCALED),
    ),
    Row(
        Stage.COMPLETED,
        lambda v: v.has_rolled and is_complete(v.deployment),
        _complete,
    ),
    Row(Stage.TIMED_OUT, lambda v: v.tracking.state is State.TIMED_OUT, _time_out),
    Row(
        Stage.NO_SUCCESSOR_FIRST,
        lambda v: (
            bool(find_obstacle(v.deployment) or exclusive_volume(v.deployment))
            and not expects_second_pod(v.deployment)
        ),
        _give_up,
    ),
    # The scale-up creates the Pod that the eviction waits for, so no restart is needed.
    Row(Stage.SCALING_UP, lambda v: v.deployment.replicas > 1, _wait),
    Row(Stage.ROLLING, lambda v: v.has_rolled, _wait),
    # If no Pod is ready, the Pod to be evicted is not serving either, so no rollout is needed yet. A second
    # Pod without a rollout is about to be removed by a scale-down.
    Row(
        Stage.NOT_SETTLED,
        lambda v: not is_settled(v.deployment) or not v.deployment.ready or v.deployment.total > 1,
        _wait_briefly,
    ),
    Row(Stage.ROLLS, lambda _: True, _start_rollout),
)
"""The decision table for the sync of a Deployment. The first matching row applies.

The last row always matches. It handles a rollout that has been requested but has not started.
"""


def next_step(
    deployment: Deployment,
    terms: DrainContext,
    *,
    begun: bool = False,
    survivor: RemainingPod | None = None,
) -> Step:
    """Return what the Deployment sync hook must do next about a rollout that the eviction webhook requested.

    The hook may have to start the rollout, wait, or report its end. ``begun`` is true if this process has
    already started the rollout. If the result's stage is ``Stage.COMPLETED``, read the Deployment's
    remaining Pod and call again with that Pod as ``survivor``.
    """
    # `begun` prevents a second start if the `rolled-for` annotation, which records the first, was
    # removed. `survivor` shows if the old Pod was never replaced, or if the new Pod runs on a draining
    # Node.
    view = View(deployment, terms, tracking_of(deployment, terms), begun, survivor)
    row = next(row for row in TABLE if row.matches(view))
    return replace(
        row.follows(view), stage=row.stage, findings=validate_annotations(deployment, terms)
    )


def confirm_step(live: Deployment | None, terms: DrainContext, *, begun: bool = False) -> Step:
    """Decide again, from a freshly read Deployment, whether to start a rollout or report its end.

    Call this before doing either, because Metacontroller's cached Deployment may be stale. ``live`` is
    the fresh Deployment, or None if it was deleted. If neither action is needed, the returned Step only
    asks for an early resync.
    """
    step = next_step(live, terms, begun=begun) if live is not None else Step()
    if step.patch is not None or step.ending is not None:
        # A patch only applies to the resourceVersion of `live`.
        return step
    # The Deployment is gone, or there is nothing to start or end. Only schedule an early resync.
    return Step(step.stage, resync_after=SHORT_RESYNC, findings=step.findings)
