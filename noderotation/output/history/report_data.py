"""Format the output of ``noderotation report`` as JSON and CSV."""

from collections.abc import Callable, Mapping
from typing import Final

from hooks.history.manifests import to_json
from noderotation.forecast.history.age_report import AgeReport, Row
from noderotation.forecast.history.images import ImageUse
from noderotation.forecast.history.incidents import PoolIncident
from noderotation.forecast.history.node_ages import NOT_RECORDED, RUNNING, Verdict
from noderotation.forecast.history.unknowns import Unknown
from noderotation.output.history.spreadsheet import Cell, to_csv

NODE_FIELDS: Final[Mapping[str, Callable[[Row], Cell]]] = {
    "nodeClaim": lambda row: row.age.node.node_claim or None,
    "node": lambda row: row.age.node.name or None,
    "nodePool": lambda row: row.age.pool or None,
    # False if the NodePool of a running node has no RotationPolicy.
    "governed": lambda row: row.age.governed,
    "imageID": lambda row: row.age.node.image_id or None,
    # `Running` if the node outlived the period. Otherwise the outcome of its last record, or `NotRecorded`.
    "state": lambda row: row.age.state,
    "createdAt": lambda row: row.age.node.created_at,
    # When the NodeClaim was gone. This is an upper bound if noderotation missed the deletion.
    "endedAt": lambda row: None if row.age.state in {RUNNING, NOT_RECORDED} else row.age.ended_by,
    # The upper bound of the age. `minAgeSeconds` differs only if noderotation missed the deletion.
    "ageSeconds": lambda row: row.age.most,
    "minAgeSeconds": lambda row: row.age.least,
    # Whether the node's rotation started in a maintenance window.
    "inWindow": lambda row: row.age.in_window,
    # Whether the node stayed within the age limit. If not, `cause` says why.
    "verdict": lambda row: row.verdict,
    "cause": lambda row: row.cause.code if row.cause else None,
    "causeMessage": lambda row: row.cause.message if row.cause else None,
}
"""The members of a node in JSON, which are also the columns of the CSV."""


def report_csv(report: AgeReport) -> str:
    """Return one row for each node."""
    rows = ([value(row) for value in NODE_FIELDS.values()] for row in report.rows)
    return to_csv(list(NODE_FIELDS), rows)


def report_json(report: AgeReport) -> dict[str, object]:
    """Return the whole report as a JSON object."""
    ended = report.ended.total()
    return {
        "verdict": report.verdict,
        "answer": " ".join(report.answers),
        "source": report.origin,
        "since": report.period.since,
        "until": report.period.until,
        "maxAgeSeconds": report.limit,
        # The values of `--pool`.
        "nodePools": list(report.pools),
        "images": [_image_json(use) for use in report.images.uses] if report.images else [],
        "summary": {
            "nodes": len(report.rows),
            "running": report.running,
            "ended": ended,
            # The number of deleted nodes with each outcome.
            "outcomes": dict(sorted(report.ended.items())),
            "rotated": report.rotated,
            "rotatedInWindow": report.in_window,
            # `rotatedInWindow` divided by `rotated`.
            "shareOfRotationsInWindow": report.in_window / report.rotated
            if report.rotated
            else None,
            # `rotatedInWindow` divided by `ended`.
            "shareInWindow": report.in_window / ended if ended else None,
            "overLimit": report.verdicts[Verdict.OVER],
            "maybeOverLimit": report.verdicts[Verdict.UNKNOWN],
        },
        "gaps": [
            {
                **unknown_json(each),
                # Whether the gap could change the answer, like `couldHideImage`.
                "couldHideNodeOverLimit": each.can_hide(report.limit),
                "couldHideImage": bool(report.images and each in report.images.doubts),
            }
            for each in report.unknowns
        ],
        "incidents": [incident_json(each) for each in report.incidents],
        "notes": list(report.notes),
        "nodes": [{name: value(row) for name, value in NODE_FIELDS.items()} for row in report.rows],
    }


def _image_json(use: ImageUse) -> dict[str, object]:
    return {
        "imageID": use.image,
        "state": use.state,
        # The number of nodes that run the image.
        "running": len(use.running),
        # For an image that is gone, its last node.
        "lastNodeClaim": use.last and use.last.node.node_claim,
        "lastEndedAt": use.last and use.last.ended_by,
        "lastIsCertain": use.last and use.is_last_certain,
        "similarImages": list(use.similar),
    }


def unknown_json(unknown: Unknown) -> dict[str, object]:
    """Return a gap of the history as a JSON object."""
    return {
        "code": unknown.code,
        "message": unknown.message,
        "periods": [
            {"nodePool": pool, "from": since, "until": until} for pool, since, until in unknown.gaps
        ],
        # The objects that the gap is about.
        "names": list(unknown.objects),
    }


def incident_json(found: PoolIncident) -> dict[str, object]:
    """Return a failed verification or a halt as a JSON object."""
    return {"nodePool": found.pool, **to_json(found.incident)}
