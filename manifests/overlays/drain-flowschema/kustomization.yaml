# This optional overlay keeps the eviction webhook responsive when the API server is busy. Apply it in
# addition to either graceful drain overlay (docs/guides/drain.md#on-a-busy-api-server).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - flowschema.yaml
