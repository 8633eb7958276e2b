# This kustomization installs what the Helm chart installs without values, except for Metacontroller and the alerts.
# It needs Metacontroller, cert-manager and the Secret with the hook token (docs/guides/install-options.md#kustomize).
# Do not set `namespace:` here, because the Roles for Events must stay in the namespace `default`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../crds
  - hooks
  - permissions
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
