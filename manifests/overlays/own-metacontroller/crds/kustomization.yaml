# The CRDs have their own kustomization, because kubectl cannot create a CRD and its objects in one step.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - metacontroller.yaml
