# The third kind of a real Metacontroller. We bring no object of it, but it may insist on watching.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: controllerrevisions.metacontroller.k8s.io
  annotations:
    api-approved.kubernetes.io: unapproved, a stand-in for tests
spec:
  group: metacontroller.k8s.io
  scope: Namespaced
  names:
    kind: ControllerRevision
    plural: controllerrevisions
    singular: controllerrevision
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          x-kubernetes-preserve-unknown-fields: true
