"""The objects by which the forecast recognizes an installed graceful drain."""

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
