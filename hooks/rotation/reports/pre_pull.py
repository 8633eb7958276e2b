"""Builds the messages and Events that report how a pre-pull has ended."""

import re
from collections.abc import Mapping
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.drain_blockers import join_for_event
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.durations import elapsed, format_go_duration
from hooks.rotation.model.images import PrePull, PullProblem, PullRecord, PullStatus
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import attempt_event, event_about, event_name, with_period
from hooks.rotation.successor.images import MAX_IMAGES, ImageList, WantedImage
from hooks.rotation.successor.pre_pull_pod import images_in

PULL_ERRORS: Final = frozenset(
    {
        "ErrImagePull",
        "ImagePullBackOff",
        "ImageInspectError",
        "InvalidImageName",
        "RegistryUnavailable",
        "SignatureValidationFailed",
    }
)
"""The reasons with which a container waits if the kubelet could not pull one of its images."""
VOLUMES_DROPPED: Final = (
    "The API server removed the image volumes from the pre-pull Pod. Enable the ImageVolume feature"
    " gate, or upgrade Kubernetes"
)
_MAX_QUOTE: Final = 400
_MAX_NAME: Final = 150


def pull_failed(wanted: Mapping[str, WantedImage], status: PullStatus) -> str:
    """Return the description of a failed pull, which names the image and quotes the kubelet."""
    # The kubelet reports one error for all volumes, and may add a registry or a tag to the image's name.
    references = images_in(status)
    named = [
        key
        for key, reference in references.items()
        if key in wanted and (len(references) == 1 or _is_mentioned(reference, status.message))
    ]
    if not named:
        return f"An image cannot be pulled. {_quote(status)}"
    image = wanted[max(named, key=lambda key: len(references[key]))]
    subject = f"Image {image.reference[: 2 * _MAX_NAME]} of Pod {image.pod.key[:_MAX_NAME]}"
    text = f"{subject} cannot be pulled. {_quote(status)}"
    if image.pod.has_pull_secrets:
        text += (
            ". That Pod has imagePullSecrets. If the image is private, name a Secret for it in"
            " spec.prePull.imagePullSecrets"
        )
    return text


def _is_mentioned(reference: str, message: str) -> bool:
    pattern = rf"(?<![\w.-]){re.escape(reference)}(:latest)?(?![\w./@-]|:\w)"
    return re.search(pattern, message) is not None


def timed_out(
    settings: PrePull, missing: Mapping[str, WantedImage], status: PullStatus | None, *, early: bool
) -> str:
    """Return the description of a pre-pull that ran out of time. ``early`` means that the node expires."""
    limit = f"within {format_go_duration(settings.timeout)} (spec.prePull.timeout)"
    ended = f"The pre-pull did not finish {'before the node had to be drained' if early else limit}"
    status = status or PullStatus()
    if status.throttled:
        return (
            f"{ended}. The kubelet is limiting the rate of its pulls. Raise the timeout, or the"
            " kubelet's registryPullQPS and registryBurst"
        )
    if status.reason in PULL_ERRORS:
        return f"{ended}. {pull_failed(missing, status)}"
    listed = join_for_event([image.reference[:_MAX_NAME] for image in missing.values()])
    return f"{ended}. These images may be missing: {listed[:_MAX_QUOTE]}"


def pod_stopped(name: str, status: PullStatus) -> str:
    """Return the description of a pre-pull Pod that the kubelet rejected or evicted."""
    return f"Pod {name[:_MAX_NAME]} stopped before the images were pulled. {_quote(status)}"


def kubelet_cannot_mount(status: PullStatus) -> str:
    """Return the description of a kubelet that does not set up the pre-pull Pod's volumes."""
    return (
        f"The new node cannot set up the pre-pull Pod. {_quote(status)}. Check that the kubelet has"
        " the ImageVolume feature gate"
    )


def kubelet_too_old(version: str) -> str:
    """Return the description of an old kubelet that has reported nothing about the pre-pull Pod."""
    return (
        f"The new node has not reported any pull, and its kubelet {version[:_MAX_NAME]} has no image"
        " volumes by default. Enable the ImageVolume feature gate, or upgrade the kubelet"
    )


def not_created(rejection: str) -> str:
    """Return the description of a missing pre-pull Pod. ``rejection`` is the API server's message, or ""."""
    cause = (
        f"The API server rejected the pre-pull Pod: {with_period(rejection)}"
        if rejection
        else "The pre-pull Pod was not created."
    )
    return f"{cause} Run `noderotation doctor` to test whether the Pod and its image volumes are admitted"


def pull_events(
    rotation: GovernedRotation, images: ImageList, record: PullRecord, *, first: bool
) -> tuple[EmitEvent, ...]:
    """Return the Events for a changed record. ``first`` is true for the attempt's first record."""
    notes = {names.PRE_PULL_SKIPPED: _skipped(images)} if first else {}
    if record.complete and record.pulled:
        count = len(record.pulled)
        took = format_go_duration(elapsed(record.started, rotation.now.replace(microsecond=0)))
        notes[names.PRE_PULL_COMPLETED] = (
            f"Pulled {count} {'image' if count == 1 else 'images'} onto Node {record.node} in {took}."
        )
    if record.problem in {PullProblem.FAILED, PullProblem.TIMED_OUT}:
        required = rotation.policy.requires_pre_pull
        notes[names.PRE_PULL_FAILED] = f"{with_period(record.detail)} " + (
            "The rotation is rolled back, and no Pod is evicted (failurePolicy: Fail)."
            if required
            else "The rotation continues (failurePolicy: Ignore)."
        )
    events = tuple(
        attempt_event(rotation.pool, rotation.claim, reason, note, rotation.now)
        for reason, note in notes.items()
        if note
    )
    if record.problem is PullProblem.UNAVAILABLE:
        return (*events, _unavailable_event(rotation, record))
    return events


def _unavailable_event(rotation: GovernedRotation, record: PullRecord) -> EmitEvent:
    """Return the Warning for a cluster without image volumes, which all rotations of the NodePool share."""
    pool = rotation.pool
    policy = rotation.policy
    name = event_name(pool.uid, names.PRE_PULL_UNAVAILABLE, policy.uid, str(policy.generation))
    note = (
        "noderotation cannot pull images in advance, so nodes are rotated without the pre-pull. "
        f"{with_period(record.detail)} To stop this Warning, set spec.prePull.enabled to false."
    )
    return event_about(pool, name, names.PRE_PULL_UNAVAILABLE, note, rotation.now)


def _skipped(images: ImageList) -> str:
    parts = []
    if images.surplus:
        parts.append(
            f"The pre-pull is limited to {MAX_IMAGES} images, and skips the other {images.surplus}."
        )
    if images.invalid:
        listed = join_for_event(
            [f"{image.reference[:_MAX_NAME]!r} in Pod {image.pod.key}" for image in images.invalid]
        )
        parts.append(f"The pre-pull skips image names that are not valid: {listed}.")
    return " ".join(parts)


def _quote(status: PullStatus) -> str:
    message = " ".join(status.message.split())
    # The cause is at the end of the runtime's message.
    if len(message) > _MAX_QUOTE:
        message = f"{message[: _MAX_QUOTE // 2]} ... {message[-_MAX_QUOTE // 2 :]}"
    quote = f"The kubelet reports {status.reason or 'no reason'}: {message.removesuffix('.')}"
    return quote.rstrip(": ")
