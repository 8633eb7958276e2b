# This file lets manifests/ and your own overlays include the CRD as a directory. By default, kustomize
# refuses to load a single file from outside the directory of a kustomization.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - rotationpolicies.yaml
  - rotationrecords.yaml
