"""Decides the eviction of a Pod whose Deployment has several replicas, if ``protectLastReplica`` is on.

One Ready Pod of the Deployment is the *kept Pod*, and all others may be evicted. The choice does not depend
on which nodes are being drained, so concurrent requests agree on it. Before the kept Pod is evicted, the
``kept-pod`` annotation passes its role to another Pod. ``docs/development/design.md#the-graceful-drain``
explains the races.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.drain import consequences, nodes, owner
from hooks.drain.consequences import MESSAGE_PREFIX, NOT_PROTECTED, Consequences, Verdict
from hooks.drain.facts import Facts
from hooks.drain.model import KeptPod, Kind, Node, Pod, Read, ReadFailure, Unread
from hooks.drain.reasons import Answer, Reason
from hooks.drain.tracking import format_stamp, timeout_of
from hooks.drain.writes import PatchDeployment, build_event, build_patch
from hooks.rotation.model.durations import MAX_CLOCK_SKEW, format_go_duration

MAX_PODS: Final = 64
"""How many running Pods of a Deployment the webhook lists."""
MAX_NODES: Final = 6
"""How many Nodes each of the two searches reads: that for the kept Pod, and that for its successor."""
IN_FLIGHT: Final = timedelta(seconds=10)
"""How long an allowed eviction may take to show on its Pod. This is twice the webhook's timeoutSeconds."""
PATIENCE: Final = timedelta(seconds=30)
"""How long the kept Pod waits for the eviction of the other Ready Pods, before one of them is kept."""
RETRY_WITHIN: Final = timedelta(minutes=1)
"""The time within which a running drain repeats a denied eviction."""
FORGET_AFTER: Final = timedelta(hours=1)
"""How long after its timeout a wait is forgotten, so that a later drain is delayed again."""
DENIALS: Final = frozenset({Reason.LAST_REPLICA, Reason.KEPT_POD_CHANGING})


def decide(facts: Facts) -> Verdict | Read:
    """Return the decision on the eviction of a Ready Pod, or the next object that the decision needs."""
    listed, deployment = facts.case.replicas, facts.deployment
    if listed is Unread.UNREAD:
        return Read(Kind.REPLICAS, deployment.namespace, deployment.selector)
    if isinstance(listed, ReadFailure):
        return _verdict(facts, Reason.REPLICAS_NOT_READ, _not_listed(facts, listed))
    ready = [pod for pod in listed if pod.ready and not pod.terminating and _is_replica(facts, pod)]
    # A time that is too far ahead would never expire, so it is ignored.
    record, now = deployment.kept_pod, facts.terms.now
    if record.since and record.since - now > MAX_CLOCK_SKEW:
        record = replace(record, since=None)
    if record.changed and record.changed - now > IN_FLIGHT:
        record = replace(record, changed=None)
    if all(pod.uid != facts.pod.uid for pod in ready):
        # The Pod has just stopped being Ready, or it comes after the end of the list.
        is_kept = record.uid == facts.pod.uid or (not ready and deployment.ready <= 1)
        if len(listed) < MAX_PODS or not is_kept:
            return _verdict(facts, Reason.ANOTHER_REPLICA_STAYS, Consequences())
        ready.append(facts.pod)
    # A Pod that turns Ready comes last, because its eviction may have been allowed just before.
    ready.sort(key=lambda pod: (pod.uid != record.uid, pod.ready_since, pod.name))
    mounting = {pod.node_name for pod in listed if {*facts.pod.claims} <= {*pod.claims}}
    return _Replicas(facts, ready, record, shares_claims=len(mounting) > 1).decide()


@dataclass(frozen=True, slots=True)
class _Replicas:
    """The Ready Pods of a Deployment, in the order in which they qualify as the kept Pod."""

    facts: Facts
    ready: Sequence[Pod]
    record: KeptPod
    shares_claims: bool
    """Whether Pods are running with the same PersistentVolumeClaims on several nodes."""

    def decide(self) -> Verdict | Read:
        facts = self.facts
        for pod in (*_first_of_each_node(self.ready), facts.pod):
            if pod.node_name not in facts.case.replica_nodes:
                return Read(Kind.REPLICA_NODE, "", pod.node_name)
            if not self._is_lost(pod):
                return self._evict_kept() if pod.uid == facts.pod.uid else self._evict_other(pod)
        return _verdict(facts, Reason.NODE_INTERRUPTED, consequences.interrupted(facts))

    def _evict_other(self, kept: Pod) -> Verdict:
        facts, record = self.facts, self.record
        # An eviction of the new kept Pod may have been allowed before the change, and not show yet.
        is_recent = record.changed is not None and facts.terms.now - record.changed < IN_FLIGHT
        if is_recent and self._is_drained(kept) and not self._is_overdue():
            return self._changing(kept, None)
        # This Pod may be the only evidence that the recorded wait belongs to an earlier drain.
        is_outdated = record.uid == kept.uid and record.since and not self._waiting_since()
        patch = self._patch(KeptPod(kept.uid)) if is_outdated else None
        return _verdict(facts, Reason.ANOTHER_REPLICA_STAYS, Consequences(patch=patch))

    def _evict_kept(self) -> Verdict | Read:
        facts, now = self.facts, self.facts.terms.now
        # The youngest Pods are the most likely to run outside the drain.
        others = _first_of_each_node(self._available_beside(facts.pod.uid)[::-1])
        for pod in others:
            if pod.node_name not in facts.case.replica_nodes:
                return Read(Kind.REPLICA_NODE, "", pod.node_name)
            if not self._is_drained(pod):
                return self._changing(pod, KeptPod(pod.uid, changed=now))
        if facts.deployment.pinned or facts.deployment.shares_node:
            return _verdict(facts, Reason.NO_SUCCESSOR_FIRST, _tied_to_node(facts))
        # Some drivers, such as those for NFS, let several nodes mount a ReadWriteOnce volume.
        if not self.shares_claims and self._waiting_since() is None:
            if read := facts.next_read(Kind.CLAIM):
                return read
            if facts.single_node_claim:
                follows = consequences.volume_not_shared(facts)
                return _verdict(facts, Reason.VOLUME_NOT_SHARED, follows)
        return self._wait(next((pod for pod in others if not self._is_lost(pod)), None))

    def _available_beside(self, uid: str) -> list[Pod]:
        now, wait = self.facts.terms.now, self.facts.deployment.min_ready
        return [
            pod
            for pod in self.ready
            if pod.uid != uid and (not wait or now - pod.ready_since >= wait)
        ]

    def _wait(self, other: Pod | None) -> Verdict:
        """Decide the eviction of the kept Pod while no Pod is available outside the drain."""
        facts, record, now = self.facts, self.record, self.facts.terms.now
        since, changed = self._waiting_since() or now, record.changed
        if self._is_overdue():
            return _verdict(facts, Reason.LAST_REPLICA_TIMED_OUT, _timed_out(facts, since))
        # The other Pod is not being evicted, so no replacement is on its way. An abandoned wait counts
        # too, or a client that rarely retries would never get through.
        asked = record.since if record.since and record.uid == facts.pod.uid else since
        if other is not None and now - max(asked, changed or asked) >= PATIENCE:
            return self._changing(other, KeptPod(other.uid, since, now))
        patch = self._patch(KeptPod(facts.pod.uid, since, changed))
        return _verdict(facts, Reason.LAST_REPLICA, _delayed(facts, since, patch))

    def _waiting_since(self) -> datetime | None:
        """Return when the current drain began to wait for this Deployment, or None if it has not."""
        if all(pod.uid != self.record.uid for pod in self.ready):
            changed = self.record.changed
            # The new kept Pod has just been evicted, so the recorded wait is that of the current drain.
            if changed is not None and self.facts.terms.now - changed < RETRY_WITHIN:
                return self.record.since
            # Another tool may have removed the annotation. The process remembers the wait as well.
            return self.facts.case.remembered.denied_since
        since = self.record.since
        if since is None:
            return None
        until = since + timeout_of(self.facts.deployment, self.facts.terms)
        # The wait timed out long ago, so this is a later drain, which is delayed again.
        if self.facts.terms.now - until >= FORGET_AFTER:
            return None
        if self._is_abandoned(since, until):
            return None
        return since

    def _is_abandoned(self, since: datetime, until: datetime) -> bool:
        """Return whether the drain has stopped whose wait lasts from ``since`` to ``until``."""
        others = self._available_beside(self.record.uid)
        # While another Pod is available, a running drain changes the kept Pod regularly, until the timeout.
        # Without such a Pod, the annotation shows no sign of whether the drain still runs.
        if not others:
            return False
        last_activity = max(since, self.record.changed or since)
        if self.facts.terms.now - last_activity < RETRY_WITHIN:
            return False
        # The Deployment has got a new Ready Pod since the wait began, so the old wait is over.
        if any(pod.ready_since > since for pod in others):
            return True
        # A drain that changed the kept Pod right up to the timeout has used up its wait, and has not stopped.
        is_used_up = last_activity > since and until - last_activity < RETRY_WITHIN
        return not is_used_up

    def _is_overdue(self) -> bool:
        terms, since = self.facts.terms, self._waiting_since()
        return since is not None and terms.now - since >= timeout_of(self.facts.deployment, terms)

    def _is_lost(self, pod: Pod) -> bool:
        """Return whether the Pod's machine is gone or about to stop, whatever the webhook decides."""
        node = self.facts.case.replica_nodes[pod.node_name]
        if node is None:
            return pod.node_name != self.facts.pod.node_name
        return isinstance(node, Node) and nodes.is_interrupted(node)

    def _is_drained(self, pod: Pod) -> bool:
        node = self.facts.case.replica_nodes[pod.node_name]
        is_marked = isinstance(node, Node) and nodes.is_leaving(node)
        return is_marked or self._is_lost(pod) or pod.node_name == self.facts.pod.node_name

    def _changing(self, kept: Pod, record: KeptPod | None) -> Verdict:
        began = (record or self.record).changed or self.facts.terms.now
        message = (
            f"{MESSAGE_PREFIX}: The eviction is delayed to make sure that Pod {kept.name} of"
            f" Deployment {self.facts.deployment.key} stays. {_describe_wait(began, IN_FLIGHT)}"
        )
        patch = self._patch(record or self.record)
        follows = Consequences(message=message, patch=patch, counts=True, until=began + IN_FLIGHT)
        return _verdict(self.facts, Reason.KEPT_POD_CHANGING, follows)

    def _patch(self, record: KeptPod) -> PatchDeployment | None:
        if record == self.record:
            return None
        times = (("since", record.since), ("changed", record.changed))
        text = " ".join((record.uid, *(f"{key}={format_stamp(at)}" for key, at in times if at)))
        patch = build_patch(self.facts.deployment, (names.DRAIN_KEPT_POD, text))
        return replace(patch, ignores_status=True)


def _is_replica(facts: Facts, pod: Pod) -> bool:
    """Return whether a Pod that matches the Deployment's selector belongs to one of its ReplicaSets."""
    found = owner.owner_of(pod, Kind.REPLICA_SET)
    return found is not None and (
        found.uid == facts.replica_set.uid or found.name.rpartition("-")[0] == facts.deployment.name
    )


def _first_of_each_node(pods: Sequence[Pod]) -> list[Pod]:
    first: dict[str, Pod] = {}
    for pod in pods:
        first.setdefault(pod.node_name, pod)
    return list(first.values())[:MAX_NODES]


def _verdict(facts: Facts, reason: Reason, follows: Consequences) -> Verdict:
    answer = Answer.DENY if reason in DENIALS else Answer.ALLOW
    return consequences.build_verdict(facts, answer, reason, follows)


def _describe_wait(since: datetime, timeout: timedelta) -> str:
    began, until = (format_stamp(at.replace(microsecond=0)) for at in (since, since + timeout))
    return f"The wait began at {began} and times out at {until}."


def _delayed(facts: Facts, since: datetime, patch: PatchDeployment | None) -> Consequences:
    deployment, terms = facts.deployment, facts.terms
    wait = _describe_wait(since, timeout_of(deployment, terms))
    note = (
        f"The eviction of Pod {facts.pod.name} is delayed until Deployment {deployment.key} has an"
        f" available Pod on a node that is not being drained. {wait}"
    )
    event = build_event(deployment, names.DRAIN_LAST_REPLICA, format_stamp(since), note, terms.now)
    return Consequences(
        message=f"{MESSAGE_PREFIX}: {note}",
        patch=patch,
        announcements=(event,) if patch else (),
        counts=True,
        until=since + timeout_of(deployment, terms),
    )


def _timed_out(facts: Facts, since: datetime) -> Consequences:
    note = (
        f"No Pod of Deployment {facts.deployment.key} became available outside the drain within"
        f" {format_go_duration(timeout_of(facts.deployment, facts.terms))}, so Pod {facts.pod.name} is"
        " evicted. Check why the Deployment's new Pods are not Ready."
    )
    return consequences.warn_with_event(facts, names.DRAIN_TIMEOUT, format_stamp(since), note)


def _tied_to_node(facts: Facts) -> Consequences:
    field = "nodeName" if facts.deployment.pinned else "required podAffinity"
    note = (
        f"Deployment {facts.deployment.key} will have downtime when its last Pod is evicted. A replacement"
        f" Pod cannot start on another node first. To avoid downtime, remove the {field} of its Pods."
    )
    return consequences.warn_with_event(facts, names.DRAIN_IMPOSSIBLE, facts.pod.uid, note)


def _not_listed(facts: Facts, failure: ReadFailure) -> Consequences:
    note = (
        f"The webhook failed to list the Pods of Deployment {facts.deployment.key} ({failure.text})."
        f" Run `noderotation doctor` to check its permissions. {NOT_PROTECTED}"
    )
    return consequences.warn_with_event(facts, names.DRAIN_IMPOSSIBLE, "list", note)
