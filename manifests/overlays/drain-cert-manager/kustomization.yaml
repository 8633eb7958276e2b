# This overlay installs the graceful drain. cert-manager issues and renews the webhook's certificate, and adds
# the CA to the webhook configuration. The overlay does not include `manifests`, so apply `manifests` first.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../drain
  - certificates.yaml
patches:
  # cert-manager's cainjector writes caBundle from the `ca.crt` of this Certificate's Secret.
  - target:
      kind: ValidatingWebhookConfiguration
      name: graceful-drain
    patch: |-
      - op: add
        path: /metadata/annotations/cert-manager.io~1inject-ca-from
        value: node-rotation-system/noderotation-eviction
