# This overlay allows the hook server to patch Pods, which only `safety.detachPods: true` needs. Apply it after
# `manifests`, or list both under `resources:` in your own overlay (docs/guides/install-options.md#kustomize).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - rbac.yaml
