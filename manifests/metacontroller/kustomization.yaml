# The controllers have their own kustomization, because you delete them first when you uninstall noderotation
# (docs/guides/upgrade.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - node-rotation.yaml
  - rotation-policy.yaml
