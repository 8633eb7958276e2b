"""Ask the eviction webhook's own rules what the graceful drain does for each Deployment of a snapshot."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import Final, NamedTuple

from hooks import names
from hooks.drain.model import LONG_AGO, Deployment, DrainContext
from hooks.drain.preview import DEFAULT_TIMEOUT, preview_eviction
from hooks.drain.reasons import Answer, Reason
from hooks.drain.rollout import Obstacle, find_obstacle, why_no_overlap
from hooks.drain.tracking import timeout_of
from hooks.rotation.model.selectors import Requirement, Selector, matches

_DEFAULT_TERMS: Final = DrainContext(LONG_AGO, DEFAULT_TIMEOUT)
_DEFAULT_SELECTOR: Final = Selector(
    (), (Requirement(names.NAMESPACE_NAME_LABEL, "NotIn", names.UNPROTECTED_NAMESPACES),)
)


class Protection(NamedTuple):
    """What the graceful drain does for one Deployment. By default, it does nothing."""

    # Whether a rollout replaces the only Pod.
    rolls: bool = False
    # Whether the last of several Pods waits until another Pod is Ready.
    keeps_last: bool = False
    timeout: timedelta = DEFAULT_TIMEOUT
    # Why an installed graceful drain does neither, as a clause.
    why_not: str = ""
    # The kubectl name of the resource that the input lacks for a certain answer.
    lacks: str = ""


@dataclass(frozen=True, slots=True)
class DrainRules:
    """The settings of the eviction webhook, and the namespaces for which the API server calls it."""

    terms: DrainContext = _DEFAULT_TERMS
    has_settings: bool = False
    """Whether the input has the webhook's ConfigMap."""
    is_preview: bool = False
    selector: Selector = _DEFAULT_SELECTOR
    namespace_labels: Mapping[str, Mapping[str, str]] = field(default_factory=dict)

    @property
    def needs_namespaces(self) -> bool:
        """Whether the webhook selects namespaces by more than their names."""
        keys = (each.key for each in self.selector.match_expressions)
        return not {*keys, *dict(self.selector.match_labels)} <= {names.NAMESPACE_NAME_LABEL}

    def keeping_last_replica(self) -> DrainRules:
        """Return the same rules with ``protectLastReplica`` on."""
        return replace(self, terms=replace(self.terms, protect_last_replica=True))

    def protection(
        self,
        namespace: str,
        deployment: Deployment | None,
        is_single_node: Callable[[str], bool | None],
        shared_volume: str,
    ) -> Protection:
        """Return the protection of a Deployment. If an object is missing from the input, assume the worst.

        ``is_single_node`` returns whether only one node can mount a claim, or None if that is unknown.
        ``shared_volume`` is that of the running Pod.
        """
        if self.needs_namespaces and namespace not in self.namespace_labels:
            return Protection(why_not="the input lacks the Namespace", lacks="namespaces")
        labels = {**self.namespace_labels.get(namespace, {}), names.NAMESPACE_NAME_LABEL: namespace}
        if not matches(self.selector, labels):
            return Protection(why_not="the webhook is not called for the namespace")
        if deployment is None:
            return Protection(why_not="the input lacks the Deployment", lacks="deploy")
        verdict = preview_eviction(
            deployment, self.terms, lambda name: bool(is_single_node(name)), shared_volume
        )
        if verdict.answer is Answer.ALLOW or deployment.pinned or deployment.shares_node:
            on_one_node = any(map(is_single_node, deployment.claims))
            volume = (
                "only one node can mount the Pod's volume"
                if on_one_node
                else why_no_overlap(deployment, shared_volume)
            )
            return Protection(why_not=self._why_not(deployment, verdict.reason, volume))
        if None in map(is_single_node, deployment.claims):
            return Protection(why_not="the input lacks a PersistentVolumeClaim", lacks="pvc")
        keeps_last = verdict.reason is Reason.LAST_REPLICA
        return Protection(not keeps_last, keeps_last, timeout_of(deployment, self.terms))

    def _why_not(self, deployment: Deployment, reason: Reason, about_volume: str) -> str:
        if deployment.pinned or deployment.shares_node:
            return "nodeName or podAffinity ties the new Pod to the same node"
        obstacle = find_obstacle(deployment)
        setting = (
            f"the strategy {deployment.strategy.type}" if obstacle is Obstacle.TYPE else obstacle
        )
        return {
            Reason.OPTED_OUT: f"the Deployment has not opted in with {self.terms.enabled_annotation}",
            Reason.NOT_A_SINGLETON: "protectLastReplica is off"
            if deployment.replicas
            else "spec.replicas is 0",
            Reason.NO_SUCCESSOR_FIRST: f"{setting} lets no new Pod start first",
            Reason.VOLUME_NOT_SHARED: about_volume,
        }.get(reason, f"the webhook allows the eviction with the reason {reason}")
