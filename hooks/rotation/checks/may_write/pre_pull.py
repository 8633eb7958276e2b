"""Decides from the NodeClaim's ``pre-pull`` annotation whether the delete still has to wait for images.

:mod:`hooks.rotation.steps.pre_pull` writes that annotation from what it reads in the pre-pull Pod.
"""

from hooks.rotation.model.images import PullProblem, PullRecord
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.successor.images import ImageList, WantedImage


def current_pull(claim: Claim) -> PullRecord | None:
    """Return the progress of the current attempt's pre-pull, or None if that pre-pull has not begun."""
    record = claim.pre_pull
    return record if record is not None and record.attempt == claim.started_at else None


def fatal_pull(policy: Policy, claim: Claim) -> PullRecord | None:
    """Return the current attempt's pre-pull if it has failed and ``failurePolicy`` is ``Fail``, or None."""
    record = current_pull(claim)
    required = policy.requires_pre_pull
    # A cluster without image volumes says nothing about the images, so rotations continue there.
    failed = record is not None and record.problem in {PullProblem.FAILED, PullProblem.TIMED_OUT}
    return record if required and failed else None


def missing_images(images: ImageList, record: PullRecord) -> dict[str, WantedImage]:
    """Return the images that have not been pulled yet, by their keys."""
    pulled = frozenset(record.pulled)
    return {key: image for key, image in images.wanted.items() if key not in pulled}


def is_pull_over(images: ImageList, record: PullRecord | None, host: str) -> bool:
    """Return whether nothing is left to do on the Node ``host``, because of a success or a problem."""
    if record is None or record.node != host:
        return not images.wanted and not images.invalid
    return record.problem is not None or (record.complete and not missing_images(images, record))
