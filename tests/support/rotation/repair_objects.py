"""Builds a NodePool whose node ``new`` has become Drifted 20 minutes ago, and the Pods that fail there."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any, cast

from hooks import names
from hooks.protocol.records import parse_record
from hooks.rotation.context import View
from hooks.rotation.healing.review import review_healing
from hooks.rotation.model.healing import NOTHING_TO_HEAL, Eviction, Healing
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Budget, Controller, Crash, Pod
from hooks.rotation.model.policy import InvalidPolicy, Policy, Safety, Window
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.records import Revision, Workload
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.trial import Halt, Trial
from tests.support.rotation.health_objects import MINUTE, NOW, app, claim, pod, reader_of
from tests.support.rotation.observations import observed

HOUR = timedelta(hours=1)
GOOD, BAD = Revision("good"), Revision("bad")
POOL = Pool("api", "uid")
PINNED = NOW - 20 * MINUTE
NEW = claim("new", NOW - 48 * HOUR, revision=BAD, drifted=True, drifted_at=PINNED)
SECOND = replace(NEW, name="second", uid="second", node_name="second")
OLD = claim("old", revision=GOOD, drifted=True, drifted_at=NOW - 50 * HOUR)
CURRENT = claim("current", revision=GOOD)
DB, WEB = (Workload("shop", "StatefulSet", name) for name in ("db", "web"))
API = Workload("shop", "Deployment", "api")
HALT = Halt(1, NOW, Trial(NEW.created, GOOD, BAD, ("new",)), workloads=(DB,), claim="gone")

NIGHTS = Window("UTC", frozenset(range(7)), 60, 300)
NOW_OPEN = Window("UTC", frozenset(range(7)), 19 * 60, 23 * 60)
PLAIN = Policy("api", Selector(), (NIGHTS,), rotate_drifted=True, move_first=True)
POLICY = replace(PLAIN, repairs_outside_windows=True)
DETACHING = replace(POLICY, safety=Safety(detaches=True))
CLOSED_PDB = Budget("db", "shop", app("db"))


def stopped(name: str, ago: timedelta = HOUR, node: str = "new", **changes: Any) -> Pod:
    """Return a Pod that has worked on its node, and is not Ready any more."""
    times = {"created": NEW.created, "started": NEW.created, "ready_since": NOW - ago}
    return pod(name, node, ready=False, **times | changes)


def stillborn(name: str, ago: timedelta = HOUR, node: str = "new", **changes: Any) -> Pod:
    """Return a Pod that has never been Ready."""
    return stopped(name, ago, node, created=NOW - ago, started=NOW - ago, **changes)


def crashing(name: str, restarts: int, ran: timedelta = MINUTE) -> Pod:
    crash = Crash("OOMKilled", restarts, ran, None)
    return stopped(name, MINUTE, last_crash=crash, restarts=restarts, problem="CrashLoopBackOff")


def healthy(name: str, node: str = "current", ago: timedelta = 10 * HOUR) -> Pod:
    """Return a Pod that was created so long ``ago``, and became Ready within seconds."""
    at = NOW - ago
    return pod(name, node, created=at, started=at, ready_since=at + timedelta(seconds=5))


def of_deployment(member: Pod, **changes: Any) -> Pod:
    """Return the Pod as one of the Deployment ``api``, whose ReplicaSet is ``api-1``."""
    labels = {"app": "api", "pod-template-hash": "1"}
    owned = replace(member, controller_kind="ReplicaSet", controller_name="api-1", labels=labels)
    return replace(owned, **changes)


@dataclass
class _PlainNamespace:
    """A reader for which no Service, quota or admission policy keeps a Pod from being detached."""

    reader: Reader

    def __getattr__(self, name: str) -> object:
        return getattr(self.reader, name)

    def briefly(self) -> _PlainNamespace:
        return self

    def detach_denial(self, _pod: Pod) -> str:
        return ""

    def services(self, _namespace: str) -> tuple[()]:
        return ()

    quotas = services


def evicted(*evictions: Eviction, pool: Pool = POOL) -> Pool:
    return replace(pool, repair=Healing(evictions))


def healing_after(view: View) -> Healing:
    """Return the record of healing that the NodePool has after the sync."""
    changes = review_healing(view).annotations
    if names.REPAIR not in changes:
        return view.pool.healing
    stored = parse_record(Healing, changes[names.REPAIR]) or NOTHING_TO_HEAL
    assert isinstance(stored, Healing)
    return stored


def view_of(
    pods: Sequence[Pod],
    pool: Pool = POOL,
    policy: Policy | InvalidPolicy | None = POLICY,
    claims: Sequence[Claim] = (NEW, OLD),
    *,
    controllers: Mapping[str, Controller] | None = None,
    closed: Sequence[str] = (),
    **others: Any,
) -> View:
    """Return the view of a NodePool in which each workload wants as many Pods as it has."""
    owners = [each.controller_name for each in pods if not each.deleting]
    wanted = {name: Controller(app(name), owners.count(name)) for name in owners}
    nodes = [Node(each.node_name, owner_claim=each.name, ready=True) for each in claims]
    others = {"nodes": nodes, "claims": claims, "pools": [pool]} | others
    reader = reader_of(*pods, wanted=wanted | dict(controllers or {}), **others)
    obs = observed(NOW, pool, filter(None, [policy]), claims)
    marked = tuple(replace(e, closed_for=e.owner_claim) for e in nodes if e.name in closed)
    return View(replace(obs, nodes=marked), cast("Reader", _PlainNamespace(reader)))
