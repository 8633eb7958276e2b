"""Checks that a NodePool's nodes were rotated in the order of their deadlines, with the required pauses.

The checks ignore the pause after a failed rotation, and NodeClaims whose rotation has failed before.
"""

from collections.abc import Iterator
from datetime import timedelta

from noderotation.simulator.verdict.capacity import FINISHED
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.deadlines import deadline_of
from noderotation.simulator.verdict.history import Moment, Object
from noderotation.simulator.verdict.policies import cooldown, parallelism
from noderotation.simulator.verdict.queries import (
    FOR_DRIFT,
    STATE,
    SURGE_FOR,
    World,
    annotation,
    has_condition,
    is_forbidden,
    is_leaving,
    is_ready,
    lane_key,
    node_of,
    of_pool,
    specs_over,
    verifications,
)
from noderotation.simulator.verdict.repairs import rotations_of_bad_nodes
from noderotation.simulator.verdict.rotations import Rotation, successions
from noderotation.simulator.verdict.times import SLACK
from noderotation.simulator.verdict.workloads import workloads_on

SETTLED = 120.0
"""Seconds for which a node must have been fit before it counts as passed over: whoever looks at nodes
may remember for a minute that one was not."""


def cooldown_kept(case: Case) -> list[str]:
    """Check that a lane starts its next rotation only after the policy's cooldownAfter."""
    found: list[str] = []
    of_the_pool = filter(case.is_pool, case.moments())
    pauses = {each.change.revision: cooldown(each.world, case.pool) for each in of_the_pool}
    for earlier, later in successions(case.rotations):
        pause = pauses.get(later.anchored.revision)
        if earlier.cleared is None or earlier.gone is None or pause is None:
            continue
        waited = timedelta(seconds=later.anchored.at - earlier.cleared.at)
        if waited < pause - SLACK:
            took = f"{waited.total_seconds():.0f} s after the rotation of {earlier.claim} ended"
            found.append(f"the rotation of {later.claim} began {took}, instead of waiting {pause}")
    return found


def earliest_first(case: Case) -> list[str]:
    """Check that each rotation takes the eligible NodeClaim with the earliest deadline.

    A NodeClaim may be skipped if it has no Node, is not Ready, is being deleted, has the state of another
    rotation, runs a Job, or has a user's do-not-disrupt, now or within the last :data:`SETTLED` seconds. It
    may also be skipped while it waits for a workload, in favour of a bad node, or in favour of a drifted
    NodeClaim if it has not drifted itself. Parallel rotations that start only for drift have no fixed order.
    """
    found: list[str] = []
    begun = {one.anchored.revision: one for one in case.rotations}
    of_bad_nodes = rotations_of_bad_nodes(case)
    fit_since: dict[str, float] = {}
    holds: list[tuple[Rotation, set[str]]] = []
    for moment in case.moments():
        change, world = moment.change, moment.world
        is_job = change.kind == "Pod" and _runs_to_completion(change.object)
        if change.kind in {"Node", "NodeClaim"} or is_job:
            fit_since = {name: fit_since.get(name, change.at) for name in _fit(world, case.pool)}
        rotation = begun.get(change.revision)
        if rotation is not None:
            settled = [name for name, since in fit_since.items() if change.at - since >= SETTLED]
            for_drift = annotation(change.object, lane_key(rotation.lane, FOR_DRIFT))
            unordered = for_drift == rotation.claim and parallelism(world, case.pool) > 1
            if (change.revision, rotation.claim) not in of_bad_nodes and not unordered:
                held = _held(case, moment, rotation.lane, holds)
                found += _passed_over(case, world, rotation.claim, settled, held)
            holds.append((rotation, workloads_on(world, rotation.node) | {rotation.claim}))
    return found


def _held(
    case: Case, moment: Moment, lane: int, holds: list[tuple[Rotation, set[str]]]
) -> set[str]:
    """Return the NodeClaims and workloads of other lanes' rotations that are in progress or cooling down."""
    if parallelism(moment.world, case.pool) == 1:
        holds = [(one, held) for one, held in holds if one.lane != lane]
    slow = {
        claim
        for claim, record in verifications(moment.change.object).items()
        if record.get("waiting")
    }
    since = moment.change.at - (cooldown(moment.world, case.pool) + SLACK).total_seconds()
    lasting = (
        held
        for one, held in holds
        if one.cleared is None or one.cleared.at >= since or one.claim in slow
    )
    return set().union(*lasting)


def _passed_over(
    case: Case, world: World, name: str, fit: list[str], held: set[str]
) -> Iterator[str]:
    taken = world["NodeClaim"].get(("", name))
    deadline = None if taken is None else deadline_of(taken)
    if taken is None or deadline is None:
        return
    claims = {one: world["NodeClaim"]["", one] for one in fit if one not in held}
    drift_counts = any(spec["rotateDrifted"] for spec in specs_over(world, case.pool))
    if drift_counts and has_condition(taken, "Drifted"):
        claims = {one: claim for one, claim in claims.items() if has_condition(claim, "Drifted")}
    ahead = [(at, one) for one in claims if (at := deadline_of(claims[one])) and at < deadline]
    for other, one in sorted(ahead):
        its = workloads_on(world, node_of(claims[one]))
        if its & held:
            held = held | its
        else:
            first = f"{other:%a %H:%M:%S}, while that of {name} was {deadline:%a %H:%M:%S}"
            yield f"{one} was skipped although it expires first: its deadline was {first}"


def _fit(world: World, pool: str) -> Iterator[str]:
    """Return the NodeClaims that could be rotated next."""
    busy = _nodes_with_awaited_jobs(world, pool)
    for claim in of_pool(world, "NodeClaim", pool):
        node = None if node_of(claim) in busy else world["Node"].get(("", node_of(claim)))
        if node is None or is_leaving(claim) or not is_ready(node):
            continue
        conditions = claim.get("status", {}).get("conditions", ())
        if any(one["type"] == "Ready" and one["status"] != "True" for one in conditions):
            continue
        # Karpenter is already removing the node.
        taints = node.get("spec", {}).get("taints", ())
        if any(taint["key"] == "karpenter.sh/disrupted" for taint in taints):
            continue
        if is_forbidden(node):
            continue
        # The node already takes part in a rotation.
        if annotation(claim, STATE) is not None or annotation(node, SURGE_FOR) is not None:
            continue
        name: str = claim["metadata"]["name"]
        yield name


def _nodes_with_awaited_jobs(world: World, pool: str) -> set[str | None]:
    if all(spec.get("jobs", {}).get("enabled") is False for spec in specs_over(world, pool)):
        return set()
    return {
        pod["spec"].get("nodeName")
        for pod in filter(_runs_to_completion, world["Pod"].values())
        if pod.get("status", {}).get("phase") not in FINISHED
    }


def _runs_to_completion(pod: Object) -> bool:
    return pod.get("spec", {}).get("restartPolicy") in {"Never", "OnFailure"}
