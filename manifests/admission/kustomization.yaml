# RBAC cannot limit a write to some fields. These policies make the API server confine noderotation's ServiceAccounts
# to what noderotation does (docs/reference/security.md). They use no CEL feature that Kubernetes 1.30 lacks.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - updates.yaml
  - pod-creations.yaml
  - pod-deletions.yaml
