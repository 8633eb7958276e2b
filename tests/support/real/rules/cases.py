"""The series and the expected alerts that the tests of several alerts share."""

from tests.support.real.rules.alerting import Fired
from tests.support.real.rules.promtool import POOL

FAILED = Fired(
    "NodeRotationFailed",
    "An attempt to rotate a node of NodePool api failed.",
    "In the last hour, 1 rotation attempt(s) in NodePool api failed, because no successor was"
    " ready within surge.readyTimeout, a move could not finish, or a user aborted the attempt. The old"
    " node keeps running, and noderotation will try again later. To find the NodeClaim, run `kubectl get"
    " events -n default --field-selector reason=RotationFailed`. The cause is usually in the earlier"
    " Events of that NodeClaim.",
    {"nodepool": POOL, "outcome": "failure"},
)


def stalled(reason: str, span: str) -> Fired:
    return Fired(
        "NodeRotationNothingCompleted",
        "NodePool api has completed no rotation in its open maintenance window.",
        f"NodePool api has had an open maintenance window and nodes to rotate for {span}, but no rotation"
        " has completed in that time. Either no rotation can start, or a rotation is taking too long. The"
        f" reason that noderotation reports is {reason}. To see what noderotation is waiting"
        " for, run `noderotation status api`.",
    )
