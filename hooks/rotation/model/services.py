"""Defines the parts of a Service that decide whether a node can leave its load balancers."""

from dataclasses import dataclass

from hooks.rotation.model.selectors import Selector


@dataclass(frozen=True, slots=True)
class Service:
    """A Kubernetes Service, reduced to its selector and its external traffic policy."""

    name: str
    namespace: str
    selector: Selector
    """The Pods that can be endpoints. Without ``spec.selector``, any Pod can be one."""
    local: bool
    """Whether a load balancer reaches a Pod only through its own node (``externalTrafficPolicy: Local``).

    A load balancer whose targets are the Pods' IP addresses reaches them through no node.
    """
