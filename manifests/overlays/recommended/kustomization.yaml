# This kustomization installs noderotation with the recommended set-up (docs/install.md), as the chart's value
# `recommended` does. Apply it instead of `manifests`. It needs Metacontroller, cert-manager and the hook token.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  # kustomize does not let an overlay include the directory that contains it.
  - ../../../crds
  - ../../hooks
  - ../../metacontroller
  - ../move-first
  - ../manage-budgets
  - ../detach-pods
  - ../drain-cert-manager
components:
  - ../../images
patches:
  - target:
      kind: ConfigMap
      name: noderotation-drain
    patch: |-
      - op: replace
        path: /data/protectLastReplica
        value: "true"
