# cert-manager issues and renews the certificate of the graceful drain's webhook. To provide your own, use the
# component overlays/drain-own-certificates.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - certificates.yaml
