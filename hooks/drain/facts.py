"""The conditions that the webhook's decision table checks for an eviction.

Each condition is a property of :class:`Facts`, computed from the objects that have been read so far.
:mod:`hooks.drain.verdict` defines the order in which the conditions are checked and the result of each.
"""

from dataclasses import dataclass
from datetime import timedelta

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


def _require[T](value: T | ReadFailure | Unread | None) -> T:
    """Return the given Kubernetes object, or raise LookupError if it is unread, missing or failed to load."""
    if value is None or isinstance(value, ReadFailure | Unread):
        # The decision table checks for missing objects and failed reads first, so this indicates a bug.
        raise LookupError(
            "A row of the decision table needs an object that no earlier row has checked."
        )
    return value


@dataclass(frozen=True, slots=True)
class Facts:
    """The conditions that decide whether one Pod eviction is allowed, each as a property.

    A property raises LookupError if it needs an object that has not been read from the API server.
    """

    # Contains the Pod, ReplicaSet, Deployment and Node. A LookupError for one of these indicates a bug in
    # the order of the checks in `hooks.drain.verdict`.
    case: EvictionCase

    # --- The objects that have been read, and the next one to read. ---
    @property
    def review(self) -> Review:
        """The eviction request that the API server sent to the webhook."""
        return self.case.review

    @property
    def terms(self) -> DrainContext:
        """The current time, the default rollout timeout and the name of the opt-in annotation."""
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
        """Return the kind, namespace and name of the object to fetch next from the API server.

        ``after`` is the kind of object that the caller needs: the Pod to be evicted, or that Pod's
        ReplicaSet, Deployment, Node or claims. Return None if there is nothing to fetch, for example because
        the webhook has already read that object.
        """
        if after is Kind.POD and self.case.pod is Unread.UNREAD:
            return Read(Kind.POD, self.review.namespace, self.review.pod)
        if after is Kind.REPLICA_SET and self.case.replica_set is Unread.UNREAD:
            return Read(after, self.pod.namespace, _require(self.replica_set_owner).name)
        if after is Kind.DEPLOYMENT and self.case.deployment is Unread.UNREAD:
            return Read(after, self.pod.namespace, _require(self.deployment_owner).name)
        # A Pod that is not scheduled has no Node to read.
        if after is Kind.NODE and self.case.node is Unread.UNREAD and self.pod.node_name:
            return Read(after, "", self.pod.node_name)
        if after is Kind.CLAIM and not self.single_node_claim:
            unread = (name for name in self._shared_claims if name not in self.case.claims)
            return next((Read(after, self.pod.namespace, name) for name in unread), None)
        return None

    # --- The Pod. ---
    @property
    def single_node_claim(self) -> str:
        """A PersistentVolumeClaim that keeps a replacement from starting on another node, or ""."""
        return next((name for name in self._shared_claims if self.case.claims.get(name)), "")

    @property
    def exclusive_volume(self) -> str:
        """A volume to which a replacement must not write while the Pod runs, or ""."""
        # A second Pod that exists already is awaited. An eviction would only make the old ReplicaSet start
        # a third one beside it.
        if self.is_tracked and rollout.expects_second_pod(self.deployment):
            return ""
        of_pod = "" if self.is_being_replaced else self.pod.shared_volume
        return rollout.exclusive_volume(self.deployment, of_pod)

    @property
    def _shared_claims(self) -> tuple[str, ...]:
        """The PersistentVolumeClaims that both the Pod and its replacement use."""
        claims = self.pod.claims
        if self.is_being_replaced:
            return tuple(name for name in claims if name in self.deployment.claims)
        return claims

    @property
    def pod_read_failed(self) -> bool:
        """Whether reading the Pod from the API server failed."""
        return isinstance(self.case.pod, ReadFailure)

    @property
    def pod_read_failed_too_long(self) -> bool:
        """Whether the webhook's reads of the Pod to be evicted have failed for the whole rollout timeout.

        The webhook then allows the eviction.
        """
        return self.pod_read_failed and self._is_denied_for(self.terms.rollout_timeout)

    @property
    def is_another_pod(self) -> bool:
        """Whether the Eviction specifies a UID that differs from the UID of the Pod with that name."""
        return self.review.precondition_uid not in {None, self.pod.uid}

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
    def replica_set_owner(self) -> Owner | None:
        """The Pod's controller. None if it has none, or one that is not a ReplicaSet of ``apps``."""
        return owner.owner_of(self.pod, Kind.REPLICA_SET)

    @property
    def replica_set_is_gone(self) -> bool:
        """Whether the ReplicaSet in the Pod's owner reference has been deleted or recreated."""
        read_result = self.case.replica_set
        return read_result is None or self.replica_set.uid != _require(self.replica_set_owner).uid

    @property
    def deployment_owner(self) -> Owner | None:
        """The controller of the Pod's ReplicaSet. None unless it is a Deployment of ``apps``."""
        return owner.owner_of(self.replica_set, Kind.DEPLOYMENT)

    @property
    def deployment_is_gone(self) -> bool:
        """Whether the Deployment in the ReplicaSet's owner reference has been deleted or recreated."""
        read_result = self.case.deployment
        return read_result is None or self.deployment.uid != _require(self.deployment_owner).uid

    # --- The Deployment. ---
    @property
    def tracking(self) -> Tracking:
        """The webhook's request to roll out the Pod's Deployment, with the request's state and time limit.

        The state is absent, invalid, active or timed out.
        """
        return tracking_of(self.deployment, self.terms)

    @property
    def is_tracked(self) -> bool:
        """Whether the Pod's Deployment has a rollout request from the webhook that has not timed out."""
        return self.tracking.state is State.LIVE

    @property
    def is_singleton(self) -> bool:
        """Whether the Deployment has one replica, or still depends on one Pod after a scale-up in a delay."""
        if self.deployment.replicas == 1:
            return True
        return self.is_tracked and rollout.is_scaling_up_from_one(self.deployment)

    @property
    def has_two_ready(self) -> bool:
        """Whether the Deployment's status reports more than one ready Pod."""
        return self.deployment.ready > 1

    @property
    def has_ready_successor(self) -> bool:
        """Whether the Deployment has another ready Pod that will keep serving if this Pod is evicted."""
        if self.is_of_older_revision:
            # A Pod with the current template must be available. Any second ready Pod is not enough,
            # because overlapping rollouts may be about to remove that Pod too.
            # Such a Pod must exist if there are more available Pods than Pods with an older template.
            outdated = self.deployment.total - self.deployment.updated
            return self.has_two_ready and self.deployment.available > outdated
        # While the webhook's rollout request is active, all ready Pods must have passed minReadySeconds.
        if self.is_tracked and self.deployment.ready_not_available:
            return False
        # The Deployment controller must have observed the current spec. A stale status may count a Pod
        # that is about to be removed, for example after scaling from two replicas to one.
        return self.has_two_ready and rollout.is_observed(self.deployment)

    @property
    def is_of_older_revision(self) -> bool:
        """Whether the Pod's ReplicaSet has a lower revision and another template than the Deployment."""
        # If so, a rollout is replacing the Pod. It does not matter who started the rollout.
        return owner.is_older(self.replica_set, self.deployment)

    @property
    def is_being_replaced(self) -> bool:
        """Whether the Deployment has a new Pod template, so that a rollout replaces the Pod to be evicted."""
        # Normally the revisions of the Pod's ReplicaSet and the Deployment show a rollout. The revision
        # only changes once the Deployment controller observes the new spec. Until then, compare the Pod
        # templates.
        is_unobserved = not rollout.is_observed(self.deployment)
        return self.is_of_older_revision or (
            is_unobserved and owner.has_outdated_template(self.replica_set, self.deployment)
        )

    @property
    def may_be_successor(self) -> bool:
        """Whether the Pod to be evicted could be the new Pod from a rollout that the webhook requested."""
        # Check the `last-pod-uid` annotation before the revisions, because a second rollout makes the new
        # Pod outdated too.
        if self.is_for_another_pod:
            return True
        # After a rollout is undone, the original Pod has the current revision. That Pod counts too,
        # because the Deployment keeps it.
        is_current = owner.is_current(self.replica_set, self.deployment)
        # If the revisions are inconclusive, for example because one is missing, the Pod counts unless the
        # annotation names it.
        return is_current or not (self.is_of_older_revision or self.is_last_tracked_pod)

    @property
    def is_for_another_pod(self) -> bool:
        """Whether the webhook last requested a rollout for a Pod other than the one to be evicted."""
        # The `last-pod-uid` annotation names the Pod to be replaced, and may be missing.
        return self.deployment.last_pod_uid not in {None, self.pod.uid}

    @property
    def is_last_tracked_pod(self) -> bool:
        """Whether the webhook last requested a rollout of the Deployment to replace this Pod."""
        return self.deployment.last_pod_uid == self.pod.uid

    @property
    def was_rolled_for(self) -> bool:
        """Whether the webhook has already requested a Deployment rollout to replace the Pod to be evicted."""
        # This process remembers making a request, but not whether the rollout has finished. The
        # remembered request therefore only counts if no rollout is replacing the Pod now.
        is_remembered = self.case.remembered.recorded and not self.is_being_replaced
        return is_remembered or self.is_last_tracked_pod

    @property
    def is_denied_too_long(self) -> bool:
        """Whether the webhook has denied the Pod's eviction for the whole of the rollout timeout.

        This is only true while the Pod waits for a Deployment rollout to replace it.
        """
        # Only a Pod that waits for a requested or running rollout can time out. A Pod that has never had
        # a rollout requested can therefore still get one, with a new timeout.
        is_waiting = self.is_tracked or self.is_being_replaced
        # The time of the first denial is kept in memory, so changes to the Deployment's annotations do
        # not reset the timeout.
        return is_waiting and self._is_denied_for(timeout_of(self.deployment, self.terms))

    @property
    def has_rollout_obstacle(self) -> bool:
        """Whether the Deployment's spec prevents a new Pod from being ready before the old one is removed."""
        # A delay that has begun continues if its replacement Pod is on the way.
        if self.is_tracked and rollout.expects_second_pod(self.deployment):
            return False
        return rollout.find_obstacle(self.deployment) is not None

    def _is_denied_for(self, span: timedelta) -> bool:
        since = self.case.remembered.denied_since
        return since is not None and self.terms.now - since >= span


def is_opted_out(deployment: Deployment, terms: DrainContext) -> bool:
    """Return whether the eviction webhook skips the Deployment because the Deployment has not opted in.

    A Deployment opts in by setting the ``enabled_annotation`` to any value except "false". If that setting
    is empty, the webhook protects every Deployment.
    """
    key = terms.enabled_annotation
    return bool(key) and deployment.annotations.get(key, "false").strip().lower() == "false"
