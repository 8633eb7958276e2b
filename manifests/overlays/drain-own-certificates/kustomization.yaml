# This overlay installs the graceful drain with a certificate that you provide. Create the Secret
# `noderotation-eviction-tls`, and put your CA in the webhook's caBundle. docs/guides/install-options.md#kustomize shows both commands.
# The overlay does not include `manifests`, so apply `manifests` first.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../drain
