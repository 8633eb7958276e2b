"""The conditions that the webhook's decision table checks for an eviction.

Each condition is a property of :class:`Facts`, computed from the objects that have been read so far.
:mod:`hooks.drain.verdict` defines the order in which the conditions are checked and the result of each.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta
from typing import TypeVar

from hooks.drain import nodes, owner, rollout
from hooks.drain.model import (
    Deployment,
    DrainContext,
    EvictionCase,
    Kind,
    Node,
    Owner,
    Pod,
    Read,
    ReadFailure,
    ReplicaSet,
    Review,
    Unread,
)
from hooks.drain.tracking import State, Tracking, timeout_of, tracking_of

T = TypeVar("T")
_FINISHED_PHASES = frozenset({"Succeeded", "Failed"})


def _require(value: T | ReadFailure | Unread | None) -> T:
    """Return the given object, or raise LookupError if it is missing, not read yet, or failed to be read.

    An earlier row of the decision table must have handled those cases, so the error indicates a bug.
    """
    if value is None or isinstance(value, ReadFailure | Unread):
        raise LookupError("a row asks for what no row before it has made sure of")
    return value


@dataclass(frozen=True, slots=True)
class Facts:
    """The conditions that decide an eviction, computed from the Pod, ReplicaSet, Deployment and Node.

    A property raises LookupError if it needs an object that has not been read from the API server. That
    indicates a bug in the decision table.
    """

    case: EvictionCase

    # --- The objects that have been read, and the next one to read. ---
    @property
    def review(self) -> Review:
        """The eviction request that the API server sent to the webhook."""
        return self.case.review

    @property
    def terms(self) -> DrainContext:
        """The current time and the graceful drain's settings."""
        return self.case.terms

    @property
    def pod(self) -> Pod:
        """The Pod to be evicted. Raises LookupError unless the Pod has been read and exists."""
        return _require(self.case.pod)

    @property
    def replica_set(self) -> ReplicaSet:
        """The Pod's ReplicaSet. Raises LookupError unless the ReplicaSet has been read and exists."""
        return _require(self.case.replica_set)

    @property
    def deployment(self) -> Deployment:
        """The Pod's Deployment. Raises LookupError unless the Deployment has been read and exists."""
        return _require(self.case.deployment)

    def next_read(self, after: Kind | None) -> Read | None:
        """Return the API server read that is needed to fetch the object of kind ``after``.

        Return None if no read is needed: ``after`` is None, the object has already been read, or the
        Node is wanted and the Pod has none.
        """
        if after is Kind.POD and self.case.pod is Unread.UNREAD:
            return Read(Kind.POD, self.review.namespace, self.review.pod)
        if after is Kind.REPLICA_SET and self.case.replica_set is Unread.UNREAD:
            return Read(after, self.pod.namespace, _require(self._replica_set_owner).name)
        if after is Kind.DEPLOYMENT and self.case.deployment is Unread.UNREAD:
            return Read(after, self.pod.namespace, _require(self._deployment_owner).name)
        if after is Kind.NODE and self.case.node is Unread.UNREAD and self.pod.node_name:
            return Read(after, "", self.pod.node_name)
        return None

    # --- The Pod. ---
    @property
    def pod_read_failed(self) -> bool:
        """Whether reading the Pod from the API server failed."""
        return isinstance(self.case.pod, ReadFailure)

    @property
    def pod_read_failed_too_long(self) -> bool:
        """Whether reading the Pod from the API server has been failing for at least the rollout timeout."""
        return self.pod_read_failed and self._is_denied_for(self.terms.rollout_timeout)

    @property
    def is_another_pod(self) -> bool:
        """Whether the eviction's UID precondition refers to an earlier Pod with the same name."""
        return self.review.precondition_uid not in {None, self.pod.uid}

    @property
    def is_finished(self) -> bool:
        """Whether the Pod is in phase Succeeded or Failed, and so will never run again."""
        return self.pod.phase in _FINISHED_PHASES

    # --- The Pod's Node. These conditions are false if reading the Node failed. ---
    @property
    def node_is_interrupted(self) -> bool:
        """Whether the cloud provider is about to terminate the Pod's Node, so that the Pod cannot wait."""
        node = self.case.node
        return isinstance(node, Node) and nodes.is_interrupted(node)

    @property
    def successor_may_use_same_node(self) -> bool:
        """Whether the Pod's Node is being drained and a replacement Pod could still be scheduled on it."""
        node = self.case.node
        return isinstance(node, Node) and nodes.can_schedule_on_draining_node(
            self.deployment, self.pod, node
        )

    # --- The Pod's owners. ---
    @property
    def has_no_replica_set(self) -> bool:
        """Whether the Pod has no controller, or one that is not a ReplicaSet of the ``apps`` API group."""
        return self._replica_set_owner is None

    @property
    def replica_set_is_gone(self) -> bool:
        """Whether the ReplicaSet in the Pod's owner reference has been deleted or recreated."""
        read_result = self.case.replica_set
        return read_result is None or self.replica_set.uid != _require(self._replica_set_owner).uid

    @property
    def has_no_deployment(self) -> bool:
        """Whether the Pod's ReplicaSet is not controlled by a Deployment of the ``apps`` API group."""
        return self._deployment_owner is None

    @property
    def deployment_is_gone(self) -> bool:
        """Whether the Deployment in the ReplicaSet's owner reference has been deleted or recreated."""
        read_result = self.case.deployment
        return read_result is None or self.deployment.uid != _require(self._deployment_owner).uid

    # --- The Deployment. ---
    @property
    def is_opted_out(self) -> bool:
        """Whether the ``enabledAnnotation`` setting excludes this Deployment from the graceful drain."""
        return is_opted_out(self.deployment, self.terms.enabled_annotation)

    @property
    def tracking(self) -> Tracking:
        """The state of the Deployment's rollout request: absent, invalid, active or timed out."""
        return tracking_of(self.deployment, self.terms)

    @property
    def is_tracked(self) -> bool:
        """Whether a rollout of the Deployment has been requested and the request has not timed out."""
        return self.tracking.state is State.LIVE

    @property
    def has_two_ready(self) -> bool:
        """Whether the Deployment's status reports more than one ready Pod."""
        return self.deployment.ready > 1

    @property
    def has_ready_successor(self) -> bool:
        """Whether the Deployment has another ready Pod that will keep serving if this Pod is evicted.

        If this Pod has an older revision, a Pod with the current template must be available. A second
        ready Pod is not enough: when one rollout is started on top of another, that Pod may also be
        outdated and about to be removed.

        Otherwise the Deployment controller must have observed the current spec. Until then, for example
        after an autoscaler scales from two replicas to one, the status may count a Pod that is about to
        be removed. During a requested rollout, all ready Pods must also have passed minReadySeconds.
        """
        if self.is_of_older_revision:
            return self.has_two_ready and rollout.has_available_updated_pod(self.deployment)
        if self.is_tracked and self.deployment.ready_not_available:
            return False
        return self.has_two_ready and rollout.is_observed(self.deployment)

    @property
    def is_of_older_revision(self) -> bool:
        """Whether the Pod has an older revision than its Deployment, so that a rollout is replacing it.

        It does not matter who started the rollout.
        """
        return owner.is_older(self.replica_set, self.deployment)

    @property
    def is_being_replaced(self) -> bool:
        """Whether a rollout is replacing the Pod, including one that has no revision number yet.

        A rollout has no revision number until the Deployment controller observes the new spec. Until
        then, the Pod templates of the ReplicaSet and the Deployment are compared instead.
        """
        is_unobserved = not rollout.is_observed(self.deployment)
        return self.is_of_older_revision or (
            is_unobserved and owner.has_outdated_template(self.replica_set, self.deployment)
        )

    @property
    def may_be_successor(self) -> bool:
        """Whether the Pod could be the new Pod of the requested rollout, rather than the one it replaces.

        The result is true if the ``last-pod-uid`` annotation names another Pod. The revision alone
        would not show this: when a second rollout starts on top of the first, the new Pod is outdated
        too.

        The result is also true if the Pod has the current revision, even if the annotation names this
        Pod, because an undone rollout keeps this Pod. If a revision is missing, the result is true
        unless the annotation names this Pod.
        """
        if self.is_for_another_pod:
            return True
        is_current = owner.is_current(self.replica_set, self.deployment)
        return is_current or not (self.is_of_older_revision or self.is_last_tracked_pod)

    @property
    def is_for_another_pod(self) -> bool:
        """Whether the ``last-pod-uid`` annotation shows that the last rollout request was for another Pod."""
        return self.deployment.last_pod_uid not in {None, self.pod.uid}

    @property
    def is_last_tracked_pod(self) -> bool:
        """Whether the ``last-pod-uid`` annotation shows that the last rollout was requested for this Pod."""
        return self.deployment.last_pod_uid == self.pod.uid

    @property
    def was_rolled_for(self) -> bool:
        """Whether a rollout has already been requested for this Pod.

        The evidence is the Deployment's ``last-pod-uid`` annotation or this process's memory. The
        memory is ignored while the Pod is still being replaced, because it does not show that the
        rollout is over.
        """
        is_remembered = self.case.remembered.recorded and not self.is_being_replaced
        return is_remembered or self.is_last_tracked_pod

    @property
    def is_denied_too_long(self) -> bool:
        """Whether this process has been denying the Pod's eviction for at least the rollout timeout.

        The time comes from memory, so changes to the Deployment's annotations do not reset it. The
        result is false if no rollout is requested or replacing the Pod. Such a Pod can still get a
        rollout and a new timeout, provided that none was ever requested for it.
        """
        is_waiting = self.is_tracked or self.is_being_replaced
        return is_waiting and self._is_denied_for(timeout_of(self.deployment, self.terms))

    @property
    def has_rollout_obstacle(self) -> bool:
        """Whether the Deployment's spec prevents a new Pod from being ready before the old one is removed."""
        return rollout.find_obstacle(self.deployment) is not None

    def _is_denied_for(self, span: timedelta) -> bool:
        since = self.case.remembered.denied_since
        return since is not None and self.terms.now - since >= span

    @property
    def _replica_set_owner(self) -> Owner | None:
        return owner.owner_of(self.pod, Kind.REPLICA_SET)

    @property
    def _deployment_owner(self) -> Owner | None:
        return owner.owner_of(self.replica_set, Kind.DEPLOYMENT)


def is_opted_out(deployment: Deployment, key: str) -> bool:
    """Return whether the graceful drain skips the Deployment because it has not opted in.

    ``key`` is the name of the opt-in annotation. A Deployment is skipped if that annotation is missing
    or is "false". If ``key`` is empty, no Deployment is skipped.
    """
    return bool(key) and deployment.annotations.get(key, "false").strip().lower() == "false"
