# This overlay allows the hook server to send notifications. List it under `resources:`
# in your own overlay, which also sets the hook server's variables (docs/guides/on-call.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - networkpolicy.yaml
