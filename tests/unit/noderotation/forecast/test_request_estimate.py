"""What blocks the nodes that ``rotate`` requests, and when they will be rotated."""

from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from fractions import Fraction
from typing import Any

import pytest

from hooks import names
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Exclusion, InvalidPolicy, Policy, Window
from hooks.rotation.model.records import Revision
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.trial import Halt, Trial
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.model.requests.estimate import RequestEstimate, estimate_request
from noderotation.forecast.model.requests.request import Request, Selectors
from noderotation.output.rollout import Answer
from noderotation.output.rollout_json import as_json
from tests.support.rotation.observations import SUSPENDED, observed

NOW = datetime(2026, 12, 1, tzinfo=UTC)
DAY, MINUTE = timedelta(days=1), timedelta(minutes=1)
# Each night from 02:00 to 03:00. A rotation takes 15 minutes, and one starts at :00, :25 and :50.
POLICY = Policy("nightly", Selector(), (Window("UTC", frozenset(range(7)), 120, 180),))
POOL = Pool("api", expire_after=30 * DAY)
CLAIMS = tuple(
    Claim(name, name, NOW - DAY, ready=True, node_name=name, pool="api", expire_after=30 * DAY)
    for name in "abcd"
)
SEEN = observed(NOW, POOL, (POLICY,), CLAIMS)


def _outlook(seen: Observation, asked: str, *pods: Pod) -> RequestEstimate:
    claims = {claim.name: claim for claim in seen.claims}
    nodes = {name: Node(name, ready=True) for name in claims} | {n.name: n for n in seen.nodes}
    on_node = {pod.node_name: (pod,) for pod in pods}
    fleet = Fleet(
        seen.policies, {"api": seen.pool}, claims, nodes, on_node, suspended=seen.settings.suspended
    )
    chosen = tuple(claims[name] for name in asked)
    return estimate_request(fleet, Request(chosen, marked=chosen), seen.now, Assumptions())


def _obstacles(estimate: RequestEstimate) -> Any:
    answer = Answer(Selectors("api"), Request(()), estimate, UTC, is_preview=False)
    return as_json(answer)["obstacles"]


def _pool(**changes: Any) -> Observation:
    return replace(SEEN, pool=replace(POOL, **changes))


def _policy(**changes: Any) -> Observation:
    return replace(SEEN, policies=(replace(POLICY, **changes),))


def _first(**changes: Any) -> Observation:
    return replace(SEEN, claims=(replace(CLAIMS[0], **changes), *CLAIMS[1:]))


@pytest.mark.parametrize(
    ("seen", "asked", "end", "obstacles"),
    [
        (SEEN, "d", "01T02:15", 0),
        (SEEN, "abc", "01T03:05", 0),
        (_policy(parallelism=3, rotate_drifted=True), "abcd", "01T02:40", 0),
        (SEEN, "abcd", "02T02:15", 0),
        (replace(SEEN, now=NOW + 150 * MINUTE), "ab", "01T03:10", 0),
        (_first(created=NOW - 29 * DAY), "d", "01T02:40", 0),
        (_pool(lanes=(Lane(last_rotation_at=NOW + 120 * MINUTE),)), "a", "01T02:25", 0),
        (_pool(freeze=NOW + 2 * DAY), "a", "03T02:15", 1),
        (_policy(exclusions=(Exclusion(NOW, NOW + 150 * MINUTE),)), "a", "01T02:45", 1),
    ],
)
def test_by_when(seen: Observation, asked: str, end: str, obstacles: int) -> None:
    ahead = _outlook(seen, asked)
    assert ahead.done_by == datetime.fromisoformat(f"2026-12-{end}Z")
    assert len(_obstacles(ahead)) == obstacles


@pytest.mark.parametrize(
    ("seen", "says"),
    [
        (replace(SEEN, policies=()), "No RotationPolicy selects"),
        (replace(SEEN, policies=(POLICY, replace(POLICY, name="other"))), "nightly and other"),
        (replace(SEEN, policies=(InvalidPolicy("bad", (), Selector()),)), "bad is invalid"),
        (replace(SEEN, settings=SUSPENDED), "NODEROTATION_SUSPEND"),
        (
            replace(SEEN, nodes=(Node("a", do_not_disrupt="true"),)),
            "a will expire before being rotated. The Node has the annotation karpenter.sh/do-not-disrupt",
        ),
        (
            replace(_policy(fallback=True), pool=replace(POOL, static=True)),
            "shortly before it expires",
        ),
        (_policy(suspend=True), "nightly is suspended"),
        (_policy(dry_run=True), "nightly is in dry-run mode"),
        (
            _pool(freeze=NEVER, invalid_values=((names.FREEZE, "true"),)),
            "freeze has the invalid value 'true'",
        ),
        (_pool(freeze=NOW.replace(year=9999)), "expire before being rotated: a, b"),
        (
            replace(
                _pool(freeze=NOW.replace(year=9999), expire_after=None),
                claims=tuple(replace(claim, expire_after=None) for claim in CLAIMS),
            ),
            "will not be replaced: a, b",
        ),
        (
            _pool(halt=Halt(1, NOW, Trial(NOW, new=Revision("ami-bad")))),
            "The new image is ami-bad",
        ),
        (_pool(expire_after=DAY), "Raise expireAfter"),
        (_pool(static=True), "a successor cannot be provisioned first"),
        (_pool(limits={"cpu": Fraction(4)}, used={"cpu": Fraction(4)}), "Raise spec.limits"),
        (_pool(limits={"cpu": Fraction(0)}), "Only the default strategy"),
        (_first(ready=False), "a will expire before being rotated. The Node is not Ready"),
        (_first(deleting_since=NOW - DAY), "a will not be replaced. The node's drain is blocked"),
    ],
)
def test_no_end_is_promised_while_something_is_in_the_way(seen: Observation, says: str) -> None:
    ahead = _outlook(seen, "ab")
    assert ahead.done_by is None
    assert says in " ".join(_obstacles(ahead))


@pytest.mark.parametrize(
    ("kind", "outlook", "done_by"),
    [
        ("ReplicaSet", "will be drained by force", date(2026, 12, 29)),
        ("Job", "must wait", None),
    ],
)
def test_a_protected_pod_is_named_and_counts_in_the_estimate(
    kind: str, outlook: str, done_by: date | None
) -> None:
    pod = Pod("web", "shop", node_name="a", controller_kind=kind, do_not_disrupt="true")
    ahead = _outlook(_first(termination_grace_period=5 * MINUTE), "a", pod)
    assert _obstacles(ahead) == [
        f"NodeClaim a {outlook}. Pod shop/web has karpenter.sh/do-not-disrupt."
    ]
    assert (ahead.done_by and ahead.done_by.date()) == done_by


def test_nothing_was_asked_for() -> None:
    ahead = _outlook(SEEN, "")
    assert (ahead.done_by, _obstacles(ahead)) == (None, [])


def test_a_node_that_is_being_deleted_is_gone_after_its_drain() -> None:
    ahead = _outlook(replace(SEEN, nodes=(Node("a", deleting=True),)), "a")
    assert (ahead.outcomes[0].how, ahead.done_by) == ("deleted", NOW + 10 * MINUTE)


def test_nodes_that_share_a_workload_go_one_after_the_other_as_in_a_plan() -> None:
    pods = [
        Pod(n, "shop", node_name=n, controller_kind="StatefulSet", controller_name="db")
        for n in "ab"
    ]
    lanes = _policy(parallelism=2)
    assert _outlook(lanes, "ab").done_by == NOW + 135 * MINUTE
    assert _outlook(lanes, "ab", *pods).done_by == NOW + 160 * MINUTE
