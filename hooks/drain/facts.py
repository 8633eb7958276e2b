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
    """Return ``value``, an object from the API server, or raise LookupError if the object is not available.

    An object is not available if it does not exist, has not been read yet, or failed to be read. The
    webhook checks for those cases before it uses an object, so the error indicates a bug.
    """
    if value is None or isinstance(value, ReadFailure | Unread):
        raise LookupError("a row asks for what no row before it has made sure of")
    return value


@dataclass(frozen=True, slots=True)
class Facts:
    """A view of one eviction request, with a property for each condition that can allow or deny the eviction.

    The properties are computed from the Pod and its ReplicaSet, Deployment and Node. A property raises
    LookupError if it needs an object that has not been read from the API server. That indicates a bug
    in the order of the checks in :mod:`hooks.drain.verdict`.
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
        """Return the kind, namespace and name of an object that must still be read from the API server.

        ``after`` selects the object: the Pod to be evicted, or its ReplicaSet, Deployment or Node.
        Return None if ``after`` is None or the object has already been read. Also return None for the
        Node of a Pod that is not scheduled.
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
        """Whether the graceful drain skips this Deployment because the Deployment has not opted in.

        Opting in is only required if the ``enabledAnnotation`` setting names an opt-in annotation.
        """
        return is_opted_out(self.deployment, self.terms.enabled_annotation)

    @property
    def tracking(self) -> Tracking:
        """The state of the webhook's request for a rollout: absent, invalid, active or timed out."""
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

        If this Pod has an older revision than the Deployment, a Pod with the current template must be
        available. Any second ready Pod is not enough, because overlapping rollouts may be about to
        remove that Pod too.

        If this Pod is not older, two Pods must be ready, and the Deployment controller must have
        observed the current spec. A stale status may count a Pod that is about to be removed, for
        example after scaling from two replicas to one. While the webhook's rollout request is active,
        all ready Pods must also have passed minReadySeconds.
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
        """Whether a rollout is replacing the Pod, even if the rollout has only just been triggered.

        Normally the revisions of the Pod's ReplicaSet and the Deployment show this. The revision only
        changes once the Deployment controller observes the new spec. Until then, the two Pod templates
        are compared instead.
        """
        is_unobserved = not rollout.is_observed(self.deployment)
        return self.is_of_older_revision or (
            is_unobserved and owner.has_outdated_template(self.replica_set, self.deployment)
        )

    @property
    def may_be_successor(self) -> bool:
        """Whether the Pod to be evicted could be the new Pod that the webhook's rollout created.

        The result is true in three cases:

        - The rollout was requested for another Pod, according to the Deployment's ``last-pod-uid``
          annotation. Revisions cannot show this, because a second rollout makes the new Pod outdated
          too.

        - The Pod has the current revision. This includes the original Pod after a rollout is undone,
          because the Deployment then keeps that Pod.

        - The revisions do not show that the Pod is outdated, for example because one is missing, and
          the annotation does not name this Pod.
        """
        if self.is_for_another_pod:
            return True
        is_current = owner.is_current(self.replica_set, self.deployment)
        return is_current or not (self.is_of_older_revision or self.is_last_tracked_pod)

    @property
    def is_for_another_pod(self) -> bool:
        """Whether the webhook last requested a rollout of this Deployment to replace a different Pod.

        The Deployment's ``last-pod-uid`` annotation names that Pod. False if the annotation is missing.
        """
        return self.deployment.last_pod_uid not in {None, self.pod.uid}

    @property
    def is_last_tracked_pod(self) -> bool:
        """Whether the ``last-pod-uid`` annotation shows that the last rollout was requested for this Pod."""
        return self.deployment.last_pod_uid == self.pod.uid

    @property
    def was_rolled_for(self) -> bool:
        """Whether the webhook has already requested a rollout to replace this Pod.

        True if the Deployment's ``last-pod-uid`` annotation names the Pod. Also true if this process
        remembers making the request and no rollout is replacing the Pod now. The second condition is
        needed because the process does not remember whether the rollout has finished.
        """
        is_remembered = self.case.remembered.recorded and not self.is_being_replaced
        return is_remembered or self.is_last_tracked_pod

    @property
    def is_denied_too_long(self) -> bool:
        """Whether this process has been denying the Pod's eviction for at least the rollout timeout.

        The process keeps the time of the first denial in memory, so changes to the Deployment's
        annotations do not reset it.

        The result is false unless the Pod is waiting for a rollout, either requested or running. A Pod
        that has never had a rollout requested can therefore still get one, with a new timeout.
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
