# This kustomization installs what the Helm chart installs without values, except for Metacontroller and the alerts.
# Your overlay adds overlays/own-metacontroller, or the cluster has a Metacontroller and the Secret with the hook token.
# It also needs cert-manager, and a token for the eviction webhook (docs/guides/install-options.md#kustomize).
# Do not set `namespace:` here, because the Roles for Events must stay in the namespace `default`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../crds
  - hooks
  - permissions
  - admission
  - metacontroller
  - drain
  - certificate
components:
  - images
patches:
  # cert-manager's cainjector writes caBundle from the `ca.crt` of this Certificate's Secret.
  - target:
      kind: ValidatingWebhookConfiguration
      name: graceful-drain
    patch: |-
      - op: add
        path: /metadata/annotations/cert-manager.io~1inject-ca-from
        value: node-rotation-system/noderotation-eviction
