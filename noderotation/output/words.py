"""Build the phrases about a rotation forecast that both the terminal output and the HTML page display."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta, tzinfo
from typing import Final

from hooks.rotation.checks.may_move.hazards import JOB_REASONS
from hooks.rotation.model.durations import format_human_duration
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.ahead import why_ahead
from hooks.rotation.policy.schedule import (
    deregistration_time,
    expected_pre_pull_time,
    max_pre_pull_time,
)
from hooks.rotation.policy.template_advice import with_template_warning
from hooks.rotation.policy.unrotatable import RETIRED_ADVICE, STRANDED_ADVICE, is_retired
from hooks.rotation.policy.windows import WEEKDAY_NAMES, day_names, format_clock
from hooks.rotation.policy.zones import load_zone
from hooks.rotation.reports.events import with_period
from hooks.rotation.state.halt import describe_origin, name_workloads
from noderotation.forecast.check_report import Row
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.active_rotations import ActiveRotation
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import (
    Assumptions,
    Attempt,
    Cause,
    SimulatedNode,
)
from noderotation.forecast.model.engine.verification import PendingVerification
from noderotation.forecast.model.plan.plan import Plan, PoolPlan
from noderotation.forecast.model.status.pool_status import PoolStatusReport, RotationProgress
from noderotation.forecast.model.status.pre_pull_status import PrePullStatus
from noderotation.forecast.model.status.safety_status import SkippedNode, describe_broken
from noderotation.forecast.wording import counted, local, roughly
from noderotation.output import failed_nodes, move_first

EXPIRED, FALLBACK, DRIFT, STAYS = "expired", "fallback", "drift", "stays"
_OUTCOME_ORDER: Final = {EXPIRED: -2, FALLBACK: -1, STAYS: 1}
OUTCOME_EXPLANATIONS: Final = {
    EXPIRED: "The node is not rotated in time, so Karpenter drains the node when its expireAfter runs out.",
    FALLBACK: "The node expires too soon to wait for a new node, so the old node is drained first.",
    Mode.SURGE.value: "A new node is provisioned first, and the old node is drained when"
    " the new node is Ready.",
    Mode.RECREATE.value: "The old node is drained first, because the RotationPolicy has"
    " the strategy Recreate.",
    DRIFT: "The node is Drifted, so Karpenter replaces it without waiting for a maintenance window.",
    STAYS: "The node is not rotated and does not expire before the plan ends.",
}
"""The explanation of each word that :func:`fate` returns."""
_TRIGGER_PHRASES: Final = {
    "Due": "rotated",
    "Requested": "rotated on request",
    "Drifted": "rotated because of drift",
    "Ahead": "rotated",
}


@dataclass(slots=True)
class Trouble:
    """A problem that the forecast found in one NodePool, with the affected nodes and advice for the user."""

    # The code of the cause, such as "WindowsFull".
    code: str
    # "expired" if the nodes expire before they are rotated, "fallback" if time runs short and the nodes are
    # drained before a new node exists, or empty if the problem is only a warning.
    fate: str
    # A description of the problem.
    meaning: causes.Meaning
    # What the user should change.
    advice: str
    # The simulated policy changes that would help.
    tried: Sequence[str] = ()
    nodes: list[tuple[SimulatedNode, str]] = field(default_factory=list)

    @property
    def title(self) -> str:
        """The heading for this group of nodes, such as "3 nodes will expire"."""
        nodes = counted(len(self.nodes), "node")
        titles = {
            EXPIRED: f"{nodes} will expire",
            FALLBACK: f"{nodes} will be drained without waiting for a new node",
        }
        return titles.get(self.fate, f"warning for {nodes}")


def advice_in_pool(cause: Cause, pool: Pool, policy: Policy | None) -> str:
    """Return what to do about a late node. The limit of a retired NodePool is meant to stay."""
    if cause.code == Reason.NO_HEADROOM and is_retired(pool):
        has_choice = policy is not None and policy.successor_pools is not None
        return STRANDED_ADVICE if has_choice else RETIRED_ADVICE
    return causes.advice_for(cause, pool.name)


def troubles(pool: PoolPlan) -> list[Trouble]:
    """Return the problems in a NodePool's forecast, such as nodes that will expire, most serious first."""
    groups: dict[tuple[str, causes.Meaning], Trouble] = {}
    # Nodes that will expire come first, then nodes that will be drained before a new node exists.
    for life in worst_first(pool.lives):
        if life.cause is not None:
            code = life.cause.code
            key = (fate(life), causes.Meaning(causes.meaning(code)))
            advice = advice_in_pool(life.cause, pool.pool, pool.policy)
            group = Trouble(code, *key, with_template_warning(advice, pool.pool))
            groups.setdefault(key, group).nodes.append((life, life.cause.detail))
    for group in groups.values():
        group.tried = [
            f"If you {remedy.change}, the number of nodes that miss their rotation will be"
            f" {remedy.after} instead of {remedy.before}"
            f"{'' if remedy.before == len(group.nodes) else ' in the whole NodePool'}."
            for remedy in pool.remedies
            if any(remedy.saves(life) for life, _ in group.nodes)
        ]
    # Other warnings come last.
    for obstacle in pool.obstacles:
        if obstacle.life.cause is None or obstacle.life.cause.code != obstacle.code:
            advice = with_template_warning(obstacle.advice, pool.pool)
            group = Trouble(obstacle.code, "", obstacle.meaning, advice)
            groups.setdefault(("", obstacle.meaning), group).nodes.append(
                (obstacle.life, obstacle.detail)
            )
    return list(groups.values())


def fate(life: SimulatedNode) -> str:
    """Return one word for what happens to a node in the forecast, such as "expired" or "stays"."""
    if life.drift is not None:
        return DRIFT
    if life.rotation is None:
        # "stays" means that the node is neither rotated nor expires within the forecast.
        return EXPIRED if life.missed else STAYS
    # A rotated node gets the mode of its rotation: "surge" (the new node comes first), "recreate" (the old
    # node is deleted first) or "fallback" (the old node is deleted first because it is about to expire).
    return FALLBACK if life.rotation.mode is Mode.FALLBACK else life.rotation.mode.value


def explain_outcome(life: SimulatedNode) -> str:
    """Return a sentence that says how the node is replaced, or why it is not."""
    if life.drift is None and life.rotation is not None and life.rotation.move is not None:
        return "A new node is provisioned first, and the old node is kept until its moved Pods are Ready."
    return OUTCOME_EXPLANATIONS[fate(life)]


def worst_first(lives: Iterable[SimulatedNode]) -> list[SimulatedNode]:
    """Return the nodes sorted from the worst forecast outcome (the node expires) to the most harmless."""
    # Nodes that expire come first, then nodes that are drained without a new node because they are about to
    # expire. Other rotated nodes follow, and nodes that keep running come last. The sort is stable.
    return sorted(lives, key=lambda life: _OUTCOME_ORDER.get(fate(life), 0))


def reason(life: SimulatedNode, time_zone: tzinfo = UTC) -> str:
    """Return a phrase that explains why the forecast rotates a node, lets it expire, or leaves it running."""
    cause, rotation = life.cause or life.skip_cause, life.rotation
    if life.drift is not None:
        return "replaced by Karpenter, because the node is Drifted"
    if life.later_cause is not None:
        return f"will expire after the plan ends, because {causes.meaning(life.later_cause.code)}"
    if cause is not None:
        return causes.meaning(cause.code)
    if rotation is None:
        return _why_it_stays(life)
    return _describe_rotation(life, rotation, time_zone)


def _why_it_stays(life: SimulatedNode) -> str:
    if life.due is None:
        return "not yet due for rotation" if life.deadline else "the node never expires"
    hazards = life.load.hazards
    if hazards and hazards[0].until is None:
        return f"not rotated, because {causes.meaning(hazards[0].hazard.reason)}"
    return "due for rotation, but not rotated before the plan ends"


def _describe_rotation(life: SimulatedNode, rotation: Attempt, time_zone: tzinfo) -> str:
    parts = [_TRIGGER_PHRASES[life.trigger]]
    if rotation.closed is not None:
        closed = local(rotation.closed, time_zone, "%a %d %b %H:%M %Z")
        parts.append(f"taking no new Pods from {closed}")
    if life.deadline is not None and life.deadline > rotation.start:
        parts[0] += f" {roughly(life.deadline - rotation.start)} before its expiry"
    if life.is_rotated_early:
        parts.append(
            f"{roughly(life.given_up)} before it is due, so that other nodes do not expire"
        )
    if life.overdue_cause is not None:
        parts.append(f"after maxAge ({life.overdue_cause.code})")
    if life.failures:
        parts.append(f"after {counted(len(life.failures), 'failed attempt')}")
    if rotation.move is not None:
        parts.append(f"with a move of {roughly(rotation.move.duration)}")
    if rotation.canary:
        parts.append("as the first test of a new image or template")
    if rotation.last_chance:
        parts.append("despite a risk to its Pods")
    if life.load.held:
        parts.append("with Pods force-deleted")
    return ", ".join(parts)


def claim_and_node(claim: str, node: str) -> str:
    """Return "NodeClaim a (Node b)", or only the NodeClaim if it has no Node with another name."""
    return f"NodeClaim {claim}" + (f" (Node {node})" if node and node != claim else "")


def finding_line(row: Row) -> str:
    """Return a finding about the configuration, with its severity, its code and the object it concerns."""
    return f"{row.finding.severity} {row.finding.code} ({row.subject}): {row.finding.message}"


def later_expiries(plan: Plan) -> Iterator[str]:
    """Yield a sentence about the nodes that will expire after the plan ends, if there are any."""
    deadlines = [
        (life.deadline, zone_of(each.policy))
        for each in plan.pools
        for life in each.lives
        if life.later_cause and life.deadline
    ]
    if deadlines:
        first, zone = min(deadlines, key=lambda each: each[0])
        yield (
            f"After the plan ends, {counted(len(deadlines), 'node')} will expire before being"
            f" rotated, the first on {local(first, zone)}."
        )


def verdict(plan: Plan) -> str:
    """Return a summary that names the halted NodePools, and says whether any node will expire."""
    halted = [pool.pool.name for pool in plan.pools if pool.halt is not None]
    if not halted:
        return _deadline_verdict(plan)
    subject = f"NodePool {halted[0]} is" if len(halted) == 1 else f"{len(halted)} NodePools are"
    return f"{subject} halted. {_deadline_verdict(plan)}"


def title(plan: Plan) -> str:
    """Return the verdict for a heading, after the names of the nodes whose last attempt has failed."""
    if not plan.failed:
        return verdict(plan)
    return f"{failed_nodes.headline(plan.failed)} {verdict(plan)}"


def not_counting(expiries: list[int]) -> str:
    """Return the end of a verdict, given the number of expiries in each NodePool without a policy."""
    count = "1 expiry" if sum(expiries) == 1 else f"{sum(expiries):,} expiries"
    return f", not counting {count} in {counted(len(expiries), 'NodePool')} without a policy"


def _deadline_verdict(plan: Plan) -> str:
    """Return one sentence that says whether any node in the forecast will expire before it is rotated."""
    if not plan.lives:
        return "There are no nodes to plan for"
    fates = Counter(map(fate, plan.lives))
    span = format_human_duration(plan.assumed.span)
    if any(life.cause and life.cause.code == causes.KARPENTER_ALONE for life in plan.lives):
        return f"Karpenter alone expires {counted(fates[EXPIRED], 'node')} in the next {span}"
    if fates[EXPIRED]:
        future_count = sum(life.missed and life.generation > 0 for life in plan.lives)
        future_note = (
            f", including {counted(future_count, 'node')} not yet created" if future_count else ""
        )
        return f"{counted(fates[EXPIRED], 'node')} will expire before being rotated{future_note}"
    fallback_note = (
        f", but {counted(fates[FALLBACK], 'node')} will be drained without waiting for a new node"
        if fates[FALLBACK]
        else ""
    )
    return failed_nodes.conditional(
        f"No node will expire in the next {span}{fallback_note}", plan.failed
    )


def sums(plan: Plan, fleet: Fleet | None = None) -> str:
    """Return one line with the forecast's period and its numbers of nodes, NodePools and rotations.

    With ``fleet``, the nodes that are already being removed count too.
    """
    fates = Counter(map(fate, plan.lives))
    existing_count = sum(not life.generation for life in plan.lives)
    if fleet is not None:
        existing_count = sum(len(fleet.claims_of(each.pool.name)) for each in plan.pools)
    fallback_note = (
        f", including {fates[FALLBACK]:,} that cannot wait for a new node"
        if fates[FALLBACK]
        else ""
    )
    return (
        f"The plan covers {counted(existing_count, 'node')} in {counted(len(plan.pools), 'NodePool')}"
        f" for {format_human_duration(plan.assumed.span)} from {plan.now:%a %Y-%m-%d %H:%M} UTC, and"
        f" contains {counted(sum(bool(life.rotation) for life in plan.lives), 'rotation')}{fallback_note}"
    )


def cost_of_rotating_ahead(plan: Plan) -> str:
    """Return a sentence with the node lifetime that early rotations give up, or "" if there are none."""
    spans = [life.given_up for life in plan.lives if life.is_rotated_early]
    if not spans:
        return ""
    return (
        f"Because of rotateAhead, the plan has {counted(len(spans), 'early rotation')}, up to"
        f" {roughly(max(spans))} before a node is due. In total, this gives up"
        f" {roughly(sum(spans, timedelta()))} of node lifetime."
    )


def ahead_lines(pool: PoolStatusReport) -> Iterator[str]:
    """Yield a line for each early rotation in progress, and one line for those that are planned."""
    for rotation in pool.rotations:
        if rotation.early:
            yield (
                f"NodeClaim {rotation.rotation.claim.name} is rotated early. The node is not due yet,"
                f" but {why_ahead(pool.policy)}."
            )
    if pool.ahead:
        name, start = min(pool.ahead.items(), key=lambda item: item[1])
        yield (
            f"{counted(len(pool.ahead), 'node')} will be rotated early, because {why_ahead(pool.policy)}."
            f" The first is NodeClaim {name}, at {local(start, UTC)}."
        )


def assumed_for(pool: PoolPlan, assumed: Assumptions) -> str:
    """Return sentences that state the parallelism, durations and failure rate assumed for a NodePool."""
    policy = pool.policy
    if policy is None:
        return "No RotationPolicy applies to this NodePool."
    drain = assumed.drain_time(policy, pool.pool.termination_grace_period)
    lanes = f"up to {policy.parallelism} nodes" if policy.parallelism > 1 else "1 node"
    text = (
        f"The NodePool rotates {lanes} at a time, and pauses for "
        f"{format_human_duration(policy.cooldown_after)} after each rotation. The plan assumes"
        f" {format_human_duration(assumed.surge_time(policy))} to provision a node and"
        f" {format_human_duration(drain)} to drain a node."
    )
    if moves := [each.move.duration for life in pool.lives for each in life.attempts if each.move]:
        text += (
            f" Going by the Pods' last start times, a move takes up to {roughly(max(moves))}, which counts"
            " towards the time to drain a node."
        )
    if longest := max_pre_pull_time(policy):
        usual = format_human_duration(expected_pre_pull_time(policy))
        text += (
            f" Before each drain, the pre-pull is assumed to take {usual}, and may take up to"
            f" {format_human_duration(longest)}."
        )
    if delay := deregistration_time(policy):
        text += f" Each drain first waits {format_human_duration(delay)} for load balancers."
    if assumed.failure_rate:
        text += (
            f" It also assumes that {assumed.failure_rate * 100:g} % of the rotation attempts fail"
            f" (seed {assumed.seed})."
        )
    return text


def pre_pull(claim: str, status: PrePullStatus, now: datetime) -> str:
    """Describe the pre-pull of the rotation of the NodeClaim ``claim``."""
    subject = f"The pre-pull for NodeClaim {claim}"
    if status.detail:
        return f"{subject} has ended early. {with_period(status.detail)}"
    if not status.missing:
        return f"{subject} has pulled {counted(status.pulled, 'image')} onto Node {status.node}."
    left = roughly(max(status.timeout_at - now, timedelta(0)))
    return (
        f"{subject} is pulling {counted(status.missing, 'image')} onto Node {status.node}, and times"
        f" out in {left}."
    )


def deregistration(node: str, until: datetime, now: datetime) -> str:
    """Describe the wait for the load balancers of a Node."""
    state = f"ends in {roughly(until - now)}" if now < until else "has ended"
    return f"Node {node} is excluded from load balancers, and surge.deregistrationDelay {state}."


def schedule_of(policy: Policy) -> str:
    """Return a sentence that names a RotationPolicy and its maintenance windows."""
    windows = "; ".join(windows_of(policy))
    return f'RotationPolicy "{policy.name}" has these maintenance windows: {windows}.'


def windows_of(policy: Policy) -> Iterator[str]:
    """Yield each maintenance window of a RotationPolicy as text, such as "daily 02:00-06:00 UTC".

    Each window is shown in the time zone that the policy specifies for that window.
    """
    for window in policy.windows:
        days = ", ".join(day_names(window.days))
        hours = "-".join(format_clock(at) for at in (window.start, window.end))
        yield f"{'daily' if len(window.days) == len(WEEKDAY_NAMES) else days} {hours} {window.timezone}"


def doing(pool: PoolStatusReport, time_zone: tzinfo) -> str:
    """Describe how many rotations a NodePool has in progress, or what the NodePool is waiting for."""
    if pool.rotations:
        text = f"the NodePool has {counted(len(pool.rotations), 'rotation')} in progress"
    else:
        text = pool.reason.traits.meaning
    if pool.reason.traits.timed and pool.next_edge is not None and not pool.rotations:
        text += f" until {local(pool.next_edge, time_zone, '%a %d %b %H:%M')}"
    # The page describes a halt in a finding of its own.
    has_detail = pool.detail and pool.reason is not Reason.HALTED
    has_detail = has_detail and not move_first.repeats_detail(pool)
    return causes.as_sentence(text) + (f" {with_period(pool.detail)}" if has_detail else "")


def underway(rotation: RotationProgress) -> str:
    """Describe a rotation in progress: the old NodeClaim, the phase, the elapsed time and the successor."""
    if rotation.rotation.is_moving:
        return f"{move_first.describe_move(rotation)} {_describe_successor(rotation.rotation)}"
    flight, elapsed = rotation.rotation, roughly(rotation.elapsed)
    if flight.claim.drained_at is not None:
        return (
            f"NodeClaim {flight.claim.name} was deleted {elapsed} ago. Its drain is over, and Karpenter is"
            f" removing the instance. {_describe_successor(flight)}"
        )
    limit = (
        "with no time limit"
        if rotation.bound is None
        else f"with a limit of {format_human_duration(rotation.bound)}"
    )
    if flight.deleted is not None:
        activity = "has been draining"
    elif rotation.deregistering_until is not None:
        activity = "has been waiting for its successor and its load balancers"
    elif rotation.pre_pull is not None:
        activity = "has been waiting for its successor and its images"
    elif flight.lane.mode is Mode.SURGE:
        activity = "has been waiting for its successor"
    else:
        activity = "has been waiting for its drain to start"
    successor = _describe_successor(flight)
    return f"NodeClaim {flight.claim.name} {activity} for {elapsed}, {limit}. {successor}"


def _describe_successor(flight: ActiveRotation) -> str:
    if flight.lane.mode is not Mode.SURGE:
        successor = f"This rotation does not wait for a new node (mode {flight.lane.mode})."
    elif flight.successor is not None:
        new = flight.successor
        place = "" if new.pool == flight.claim.pool else f" of NodePool {new.pool}"
        successor = f"The new node is NodeClaim {new.name}{place}."
    elif flight.is_moving and flight.move is not None:
        successor = f"The successor was Node {flight.move.successor}."
    elif flight.deleted is None:
        successor = "No successor has been found yet."
    else:
        successor = "No new node is known for this rotation."
    if flight.tests_a_change:
        successor += " This is the canary of a new image or template, so no other rotation starts."
    elif flight.is_canary:
        successor += " The other rotations start after this one."
    elif flight.lane.has_released_all:
        successor += " No working Pod is left on the old node, so other nodes are rotated."
    elif flight.lane.is_waiting:
        successor += " The drain only waits for its remaining Pods, so unrelated nodes are rotated."
    return successor


def safety_lines(pool: PoolStatusReport, now: datetime) -> Iterator[str]:
    """Yield a line for each pending verification, broken workload and return, and for other failures."""
    yield from move_first.status_lines(pool)
    if pool.safety.healing:
        yield pool.safety.healing
    halt = pool.safety.halt
    if halt is None:
        yield from map(describe_broken, pool.safety.broken)
    else:
        yield f"How the halt began: {describe_origin(halt)}"
    for verification in pool.safety.verifications:
        yield _describe_verification(verification, now)
    if pool.safety.drift_loop is not None:
        yield f"Drift loop: {pool.safety.drift_loop.message}"


def _describe_verification(verification: PendingVerification, now: datetime) -> str:
    record = verification.record
    kind = "canary rotation" if record.canary and record.changes_revision else "rotation"
    subject = f"The {kind} of NodeClaim {record.claim} is being verified."
    if verification.soaking:
        rest = roughly(verification.until - now)
        return f"{subject} The workloads have recovered, and must stay Ready for another {rest}."
    if not verification.awaited:
        return f"{subject} The workloads have recovered."
    left = verification.recovered_by - now
    limit = f"ends in {roughly(left)}" if left else "has passed"
    awaited = name_workloads(verification.awaited)
    timeout = "time for a slow start" if verification.record.startups else "time to recover"
    return f"{subject} noderotation is waiting for {awaited} to recover. The {timeout} {limit}."


def skipped(node: SkippedNode, now: datetime, time_zone: tzinfo) -> str:
    """Describe a skipped node: the reason, the Pods, and the time of the node's last chance."""
    if node.last_chance is None and node.cause.code in JOB_REASONS:
        outlook = "The rotation waits until the Job has finished."
    elif node.last_chance is None:
        outlook = "The node is not rotated until this problem is resolved."
    elif node.drift_deadline is not None:
        begins = local(max(node.last_chance, now), time_zone)
        outlook = (
            f"From {begins}, noderotation rotates the node anyway, because its drift.deadline is"
            f" {local(node.drift_deadline, time_zone)}."
        )
    elif node.last_chance <= now:
        outlook = "The node will be rotated anyway, so that no node expires while it waits."
    else:
        begins = local(node.last_chance, time_zone)
        outlook = f"From {begins}, noderotation drains the node by force."
        if node.cause.code == Reason.JOB_RUNNING:
            outlook = f"The rotation waits for that, but only until {begins}."
    detail = with_period(node.cause.detail)
    sentences = (
        f"NodeClaim {node.claim} is blocked.",
        detail,
        node.missed_window,
        outlook,
        node.remedy,
    )
    return " ".join(filter(None, sentences))


def zone_of(policy: Policy | None) -> tzinfo:
    """Return the time zone of the policy's first maintenance window, or UTC if there is none."""
    return load_zone(policy.windows[0].timezone) if policy is not None and policy.windows else UTC
