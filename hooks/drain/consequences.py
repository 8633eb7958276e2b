"""Builds the messages, Deployment patches and Events that accompany the response to an eviction.

The decision table in :mod:`hooks.drain.verdict` decides whether an eviction is allowed. Each row of
that table names the function in this module that builds the row's messages, patch and Events.
"""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.drain.facts import Facts
from hooks.drain.model import Deployment, ReadFailure
from hooks.drain.nodes import scheduling_advice
from hooks.drain.reasons import Answer, Reason
from hooks.drain.rollout import Obstacle, find_obstacle
from hooks.drain.spare_nodes import annotations_for_replaced_pod
from hooks.drain.tracking import format_stamp, timeout_of, validate_annotations
from hooks.drain.writes import DeploymentEvent, Finding, PatchDeployment, build_event, build_patch
from hooks.rotation.model.durations import format_go_duration

MESSAGE_PREFIX: Final = "noderotation graceful-drain"
"""The prefix of every message and warning that is sent to the client that asked for the eviction."""
NOT_PROTECTED: Final = "The eviction is allowed without waiting for a replacement Pod."
"""The last sentence of a warning about an eviction that the webhook allows instead of delaying it."""
PROBE_ANSWER: Final = "The eviction webhook received the test request of noderotation doctor."
"""The warning by which ``noderotation doctor`` recognizes that the API server has called the webhook."""
ADVICE: Final = {
    Obstacle.PAUSED: "Resume the Deployment",
    Obstacle.TYPE: "If two Pods may run at once, set the field to RollingUpdate",
    Obstacle.SURGE: "Set the field to 1 or more",
    Obstacle.UNAVAILABLE: "Set the field to 0",
}
"""The fix to suggest for each Deployment field that can prevent a zero-downtime rollout."""
_CONSENT: Final = f'the Deployment\'s annotation {names.DRAIN_ALLOW_OVERLAP} to "true"'
_SECOND: Final = timedelta(seconds=1)


@dataclass(frozen=True, kw_only=True)
class Consequences:
    """What the webhook does besides allowing or denying an eviction: messages, a Deployment patch, Events."""

    message: str = ""
    """The reason for a denial, shown to the client that asked for the eviction."""
    warnings: tuple[str, ...] = ()
    """The AdmissionReview warnings that the client sees when the eviction is allowed."""
    # The caller must apply the patch successfully before sending the response.
    patch: PatchDeployment | None = None
    # The Events to create after the response.
    announcements: tuple[DeploymentEvent, ...] = ()
    counts: bool = False
    """Whether this denial counts towards the maximum time for which the Pod's eviction may be denied.

    False if the denial is due to a rollout that was requested for another Pod. The time of the first
    denial that counts is kept in :class:`hooks.drain.model.DenialHistory`.
    """
    pod_annotations: tuple[tuple[str, str], ...] = ()
    """The annotations to set on the Pod after the patch. If that fails, the answer stays the same."""
    until: datetime | None = None
    """When the delay times out, or None if the eviction is allowed."""


@dataclass(frozen=True)
class Verdict(Consequences):
    """The decision to allow or deny an eviction, with its reason, messages, Deployment patch and Events."""

    answer: Answer
    reason: Reason
    findings: tuple[Finding, ...] = ()
    deployment: str = ""
    """The Deployment's namespace/name, for the log. Empty if no Deployment was read."""


def build_verdict(
    facts: Facts, answer: Answer, reason: Reason, consequences: Consequences
) -> Verdict:
    """Return a Verdict that combines the answer (allow or deny) with its reason and Consequences."""
    deployment = facts.case.deployment
    if not isinstance(deployment, Deployment):
        return Verdict(answer, reason, **vars(consequences))
    # If the Pod's Deployment has been read, also report the Deployment's invalid annotations.
    findings = validate_annotations(deployment, facts.terms)
    return Verdict(answer, reason, findings, deployment.key, **vars(consequences))


def not_an_eviction(_: Facts) -> Consequences:
    """Return Consequences that warn the client that its request is not a Pod eviction."""
    # The AdmissionReview is incomplete, or the webhook's rules match more requests than they should.
    return _warn(
        "The webhook allowed this request without checking it, because the request is not a Pod "
        "eviction. Check the rules of the"
        " ValidatingWebhookConfiguration graceful-drain."
    )


def dry_run(facts: Facts) -> Consequences:
    """Return Consequences with a warning if the dry run is the test request of ``noderotation doctor``."""
    return _warn(PROBE_ANSWER) if facts.review.pod == names.PROBE_POD else Consequences()


def pod_not_read(facts: Facts) -> Consequences:
    """Return Consequences with a denial message: the webhook failed to read the Pod to be evicted."""
    # This is the only failure that begins a delay. The Pod might be the only replica of its Deployment.
    review = facts.review
    since = facts.case.remembered.denied_since or facts.terms.now
    return Consequences(
        message=f"{MESSAGE_PREFIX}: The webhook failed to get Pod {review.namespace}/{review.pod}"
        f" ({_read_error(facts.case.pod)}). Retry the eviction.",
        counts=True,
        until=since + facts.terms.rollout_timeout,
    )


def pod_not_read_for_long(facts: Facts) -> Consequences:
    """Return Consequences with a warning: reads of the Pod kept failing, so the eviction is allowed."""
    # A permanent failure, such as a missing permission, must not block a drain forever.
    return _warn(
        "The webhook kept failing to get the Pod until the rollout timeout ran out"
        f" ({_read_error(facts.case.pod)}). {NOT_PROTECTED}"
    )


def owner_not_read(facts: Facts) -> Consequences:
    """Return Consequences with a warning: the webhook failed to read the Pod's ReplicaSet or Deployment.

    The webhook allows the eviction in this case, unless its delay has already begun.
    """
    error = _read_error(facts.case.deployment) or _read_error(facts.case.replica_set)
    return _warn(
        f"The webhook failed to get the Pod's ReplicaSet or Deployment ({error}). {NOT_PROTECTED}"
    )


def timed_out(facts: Facts) -> Consequences:
    """Return Consequences with a warning: the Deployment rollout that the webhook waited for timed out.

    The webhook allows the eviction in this case.
    """
    since = facts.tracking.stamp
    return _warn(
        f"The rollout of Deployment {facts.deployment.key}, requested at {since}, did not complete"
        f" within {format_go_duration(timeout_of(facts.deployment, facts.terms))}. {NOT_PROTECTED}"
    )


def denied_too_long(facts: Facts) -> Consequences:
    """Return Consequences with a warning: the webhook has denied this Pod's eviction for too long.

    The limit is the Deployment's rollout timeout. The webhook now allows the eviction.
    """
    # The wait is measured from the first denial that this process remembers. The timeout therefore
    # applies even if the Deployment's `restarted-at` annotation was removed or written again.
    pod, since = facts.pod, facts.case.remembered.denied_since or facts.terms.now
    return _warn(
        f"Pod {pod.namespace}/{pod.name} has waited for a rollout of Deployment"
        f" {facts.deployment.key} since {format_stamp(since.replace(microsecond=0))}, which exceeds"
        f" the timeout of {format_go_duration(timeout_of(facts.deployment, facts.terms))}. {NOT_PROTECTED}"
    )


def interrupted(facts: Facts) -> Consequences:
    """Return Consequences with a warning and an Event: the cloud provider is terminating the Pod's Node.

    The webhook allows the eviction in this case, which is typically a spot interruption.
    """
    # There is no time to start a replacement Pod. An immediate eviction at least leaves the grace period.
    pod = facts.pod
    advice = "run two replicas" if facts.deployment.replicas == 1 else "spread the Pods over nodes"
    note = (
        f"The cloud provider is about to terminate Node {pod.node_name}, so Pod {pod.name} is evicted"
        f" without waiting for a replacement Pod. To avoid downtime, {advice} or keep the"
        " Deployment off spot nodes."
    )
    # The Event is emitted once for each Pod.
    return warn_with_event(facts, names.DRAIN_IMPOSSIBLE, pod.uid, note)


def volume_not_shared(facts: Facts) -> Consequences:
    """Return Consequences with a warning and an Event: a replacement cannot or must not share a volume."""
    deployment = facts.deployment
    if not facts.single_node_claim:
        return _no_rollout(facts, describe_exclusive_volume(deployment, facts.exclusive_volume))
    consent = f", and set {_CONSENT} if two Pods may write to it" if facts.exclusive_volume else ""
    note = (
        f"Deployment {deployment.key} will have downtime when its last Pod is evicted. A"
        " replacement Pod cannot start first, because only one node can mount PersistentVolumeClaim"
        f" {facts.single_node_claim}. To avoid downtime, use a ReadWriteMany volume{consent}."
    )
    return warn_with_event(facts, names.DRAIN_IMPOSSIBLE, facts.pod.uid, note)


def describe_exclusive_volume(deployment: Deployment, volume: str) -> str:
    """Return a message that explains why no second Pod starts beside the only writer of a volume."""
    return (
        f"Deployment {deployment.key} will have downtime when its only Pod is evicted. A replacement Pod"
        f" does not start first, because both Pods could write to the volume {volume}. If that is safe,"
        f" set {_CONSENT}. If the Pod only reads, mount the volume with readOnly: true."
    )


def warn_with_event(facts: Facts, reason: str, key: str, note: str) -> Consequences:
    """Return Consequences that send ``note`` to the client, and emit it as one Event for each ``key``."""
    event = build_event(facts.deployment, reason, key, note, facts.terms.now)
    return Consequences(warnings=(f"{MESSAGE_PREFIX}: {note}",), announcements=(event,))


def is_successor(facts: Facts) -> Consequences:
    """Return Consequences with a denial message: the Pod to be evicted is a Deployment rollout's new Pod.

    The new Pod must stay, because the Deployment controller is about to remove the old Pod.
    """
    cause = "This Pod is a replacement, and cannot be evicted until the original Pod is gone."
    return _deny(facts, cause, facts.tracking.stamp)


def already_rolled(facts: Facts) -> Consequences:
    """Return Consequences with a warning: the webhook has already tried a rollout to replace this Pod.

    The webhook allows the eviction instead of requesting a second rollout of the Deployment.
    """
    return _warn(
        f"An earlier rollout of Deployment {facts.deployment.key} did not replace this Pod, "
        f"and the webhook does not restart a Deployment twice for the same Pod. {NOT_PROTECTED}"
    )


def no_successor_first(facts: Facts) -> Consequences:
    """Return Consequences with a warning and an Event: the Deployment cannot roll out without downtime.

    Both name the field that is responsible, such as ``spec.paused``. The webhook allows the eviction.
    """
    return _no_rollout(facts, describe_obstacle(facts.deployment))


def _no_rollout(facts: Facts, note: str) -> Consequences:
    # The Event is emitted once for each Pod. If the webhook has already requested a rollout, the Event is
    # emitted once for that request instead. The Deployment's sync hook then cancels the request, and
    # reports the same.
    key = facts.tracking.stamp if facts.is_tracked else facts.pod.uid
    return warn_with_event(facts, names.DRAIN_IMPOSSIBLE, key, note)


def describe_obstacle(deployment: Deployment) -> str:
    """Return a message that explains why the Deployment cannot roll out without downtime.

    The message names the field that is responsible and says how to change it.
    """
    field = find_obstacle(deployment)
    advice = (
        f" because of the Deployment's setting in {field.value}. {ADVICE[field]}" if field else ""
    )
    return (
        f"Deployment {deployment.key} will have downtime when its only Pod is evicted. A "
        f"replacement Pod cannot start first{advice}."
    )


def in_progress(facts: Facts) -> Consequences:
    """Return Consequences with a denial message: the Deployment's replacement Pod is not available yet.

    This applies when the webhook has requested a rollout of the Deployment for an earlier eviction
    attempt.
    """
    if facts.has_two_ready and facts.deployment.ready_not_available:
        cause = (
            "The eviction is delayed until the replacement Pod has been Ready for minReadySeconds."
        )
    else:
        cause = "The eviction is delayed because the replacement Pod is not Ready yet."
    return _deny(facts, cause, facts.tracking.stamp)


def adopt_rollout(facts: Facts) -> Consequences:
    """Return Consequences that deny the eviction while a rollout, such as a new release, replaces the Pod.

    They contain the denial message, Events, and a patch that records the wait on the Deployment.
    """
    since = format_stamp(_new_request_time(facts))
    note = f"The eviction of Pod {facts.pod.name} is delayed because a rollout is already replacing the Pod."
    # The patch writes the same time to two Deployment annotations. `restarted-at` records that an
    # eviction is waiting. `rolled-for` tells the Deployment's sync hook not to start another rollout.
    return _begin_tracking(facts, note, since, rolled_for=since)


def request_rollout(facts: Facts) -> Consequences:
    """Return Consequences that deny the eviction and request a Deployment rollout to replace the Pod.

    They contain the denial message, Events, and a patch that writes the request to the Deployment.
    """
    note = (
        f"The eviction of Pod {facts.pod.name} is delayed while a rolling restart creates a"
        " replacement Pod."
    )
    # The patch sets the Deployment's `restarted-at` annotation, which asks the sync hook for a rollout.
    # The patch also removes the `rolled-for` annotation, which marks a rollout as started. A value left
    # by an earlier rollout could otherwise be mistaken for the start of this one.
    return _begin_tracking(facts, note, format_stamp(_new_request_time(facts)), rolled_for=None)


def _begin_tracking(facts: Facts, note: str, since: str, *, rolled_for: str | None) -> Consequences:
    """Return Consequences that deny the eviction and annotate the Deployment to wait for a rollout.

    ``note`` explains the wait to the user, and ``since`` is the time at which the wait starts.
    """
    deployment, pod, now = facts.deployment, facts.pod, facts.terms.now
    events = [triggered_event(deployment, since, note, now)]
    if facts.successor_may_use_same_node:
        # Only warn. The rollout is worth doing anyway, because the scheduler may choose another Node.
        warning = (
            f"The replacement for Pod {pod.name} may be scheduled on Node {pod.node_name},"
            f" although that Node is being drained. {scheduling_advice(deployment)}"
        )
        events.append(build_event(deployment, names.DRAIN_NODE_TOLERATED, since, warning, now))
    return replace(
        _deny(facts, note, since),
        pod_annotations=annotations_for_replaced_pod(facts),
        counts=True,
        patch=build_patch(
            deployment,
            (names.DRAIN_RESTARTED_AT, since),
            (names.DRAIN_ROLLED_FOR, rolled_for),
            (names.DRAIN_LAST_POD_UID, pod.uid),
        ),
        announcements=tuple(events),
    )


def triggered_event(
    deployment: Deployment, since: str, note: str, now: datetime
) -> DeploymentEvent:
    """Return the GracefulDrainTriggered Event: a Pod's eviction waits for a rollout of this Deployment."""
    # The webhook creates this Event first. The Deployment's sync hook tries again, in case the webhook's
    # attempt failed.
    return build_event(deployment, names.DRAIN_TRIGGERED, since, note, now)


def _deny(facts: Facts, cause: str, since: str) -> Consequences:
    """Return Consequences with a denial message for an eviction that must wait for a Deployment rollout.

    The message states the cause, when the wait began, and when the wait times out.
    """
    deployment, terms = facts.deployment, facts.terms
    until = facts.tracking.until or _new_request_time(facts) + timeout_of(deployment, terms)
    return Consequences(
        message=f"{MESSAGE_PREFIX}: {cause} The wait for a new Pod of Deployment {deployment.key}"
        f" began at {since} and"
        f" times out at {format_stamp(until)}.",
        counts=not facts.is_for_another_pod,
        until=until,
    )


def _warn(text: str) -> Consequences:
    return Consequences(warnings=(f"{MESSAGE_PREFIX}: {text}",))


def _new_request_time(facts: Facts) -> datetime:
    """Return the time to write to the Deployment's ``restarted-at`` annotation to request a rollout."""
    # The timestamp later goes into the Pod template. Use whole seconds, as `kubectl rollout restart` does.
    start, deployment = facts.terms.now.replace(microsecond=0), facts.deployment
    # If the previous request or a manual restart used the same second, use the next second. An equal
    # timestamp would leave the Pod template unchanged, so no rollout would start.
    is_taken = start in {deployment.rolled_for, deployment.last_restart}
    return start + _SECOND if is_taken else start


def _read_error(read_result: object) -> str:
    return read_result.text if isinstance(read_result, ReadFailure) else ""
