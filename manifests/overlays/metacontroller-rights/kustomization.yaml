# This overlay grants Metacontroller the minimum permissions that noderotation needs. The end-to-end tests run
# Metacontroller with only these permissions.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - rotation.yaml
  - drain.yaml
  - shared.yaml
