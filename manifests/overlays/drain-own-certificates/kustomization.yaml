# Removes cert-manager's objects, so that you can provide the webhook's certificate. List this directory under
# `components:` in your own overlay (docs/guides/install-options.md#with-certificates-of-your-own).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target:
      group: cert-manager.io
      labelSelector: app.kubernetes.io/name=noderotation
    patch: '{$patch: delete, apiVersion: cert-manager.io/v1, kind: Any, metadata: {name: any}}'
  - target:
      kind: ValidatingWebhookConfiguration
      name: graceful-drain
    patch: |-
      - op: remove
        path: /metadata/annotations/cert-manager.io~1inject-ca-from
