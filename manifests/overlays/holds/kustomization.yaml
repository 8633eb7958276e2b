# This overlay allows the hook server to query Prometheus for safety.holdWhile. List it under `resources:`
# in your own overlay, which also sets the hook server's variables (docs/guides/on-call.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - networkpolicy.yaml
