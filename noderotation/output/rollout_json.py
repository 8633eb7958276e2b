"""Format a rotation request and its progress for scripts."""

from collections.abc import Sequence
from datetime import datetime

from noderotation.forecast.model.requests.outcomes import (
    Outcome,
    RequestProgress,
    last_end,
    unblocked,
)
from noderotation.forecast.model.requests.request import Selectors
from noderotation.output import failed_nodes
from noderotation.output.rollout import Answer
from noderotation.output.rollout_problems import (
    POOL_WIDE,
    explain,
    groups_of,
)


def as_json(answer: Answer) -> dict[str, object]:
    """Return the answer for scripts."""
    selectors, request, estimate = answer.selectors, answer.request, answer.estimate
    obstacles = [answer.failure] if answer.failure else []
    obstacles += (failed_nodes.describe(node, answer.zone) for node in estimate.failed)
    for pool, texts in estimate.obstacles.items():
        is_named = selectors.pool or selectors.claim
        obstacles += (text if is_named else f"NodePool {pool}: {text}" for text in texts)
    obstacles += (group.describe() for group in groups_of(estimate) if group.code not in POOL_WIDE)
    deadline = estimate.by and {
        "by": estimate.by,
        # The number of nodes that meet the deadline. `late` names the others.
        "inTime": len(estimate.outcomes) - len(estimate.late),
        "late": [each.claim.name for each in estimate.late],
        "changes": estimate.changes,
        # The nodes that would miss the deadline even with the proposed `changes`.
        "lateWithChanges": sorted(estimate.still_late),
    }
    if deadline and estimate.late_with_endless_jobs:
        # The nodes that are in time only if an awaited Pod finishes.
        deadline["lateUnlessJobsFinish"] = [e.claim.name for e in estimate.late_with_endless_jobs]
    urgent = {
        # With `--now`, when the request ends.
        "nowUntil": request.now_until,
        # With `--now`, the commands that delete the unready Pods whose PDB refuses the eviction.
        "commands": answer.commands,
    }
    return {
        **failed_nodes.failed_fields(estimate.failed),
        **subject_json(selectors, [claim.name for claim in request.claims if not claim.deleting]),
        "nodePools": request.pools,
        "dryRun": answer.is_preview,
        # Messages about successors that would get the old image again.
        "warnings": request.warnings,
        # Messages about blocked nodes.
        "obstacles": obstacles,
        # When all requested nodes will be gone. Null if one expires, is not replaced, or waits for a Job.
        "doneBy": estimate.done_by,
        # Like `doneBy`, apart from the blocked nodes.
        "unblockedDoneBy": last_end(unblocked(estimate.outcomes)),
        # The answer to `--by`.
        "deadline": deadline,
        "nodes": [_node_json(each, estimate.by) for each in estimate.outcomes],
        **(urgent if request.urgent else {}),
        **({"notes": answer.notes} if answer.notes else {}),
    }


def subject_json(selectors: Selectors, due: Sequence[str]) -> dict[str, object]:
    """Return the fields that name the request's NodePool or NodeClaim, and the nodes that are ``due``."""
    if selectors.claim is not None:
        return {"nodeClaim": selectors.claim, "due": bool(due)}
    return {
        "nodePool": selectors.pool,
        "createdBefore": selectors.created_before,
        "nodeClaims": due,
    }


def _node_json(outcome: Outcome, by: datetime | None) -> dict[str, object]:
    claim, cause = outcome.claim, outcome.cause(by)
    return {
        "nodeClaim": claim.name,
        "node": claim.node_name or None,
        "nodePool": claim.pool,
        "outcome": outcome.how,
        "goneAt": outcome.gone_at,
        # The code of the node's obstacle, if it has one.
        "cause": cause and cause.code,
        "message": cause and explain([cause], [claim.pool]),
    }


def progress_json(request: RequestProgress) -> dict[str, object]:
    """Return the progress of one NodePool's requests for scripts."""
    return {
        "createdBefore": request.created_before,
        "left": len(request.left),
        "inProgress": request.in_progress,
        "blocked": [each.claim.name for each in request.left if each.blocker],
        # The number of nodes that were created after `createdBefore`.
        "newer": request.newer,
        **({"nowUntil": request.now_until} if request.now_until else {}),
        # When the requested rotations will have finished, apart from the blocked nodes.
        "unblockedDoneBy": None if request.is_stalled else last_end(unblocked(request.left)),
    }
