"""The objects by which the forecast recognizes an installed graceful drain."""

from hooks import names

WEBHOOK = {
    "apiVersion": "admissionregistration.k8s.io/v1",
    "kind": "ValidatingWebhookConfiguration",
    "metadata": {"name": "graceful-drain"},
}
EVICTION_SERVER = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "noderotation-eviction", "namespace": "node-rotation-system"},
    "spec": {"selector": {"matchLabels": {"app": "eviction"}}},
}
CONTROLLER = {
    "apiVersion": "metacontroller.k8s.io/v1alpha1",
    "kind": "DecoratorController",
    "metadata": {"name": names.DRAIN_CONTROLLER},
}
"""Tells a command that reads only a part of a cluster that the graceful drain is installed."""
