# Metacontroller's kinds. They have no schema, because only noderotation writes such objects. Deleting a CRD would remove
# every controller of that kind, so no tool may prune them. Every group under k8s.io needs the first annotation.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: compositecontrollers.metacontroller.k8s.io
  labels:
    app.kubernetes.io/name: metacontroller
    app.kubernetes.io/part-of: noderotation
  annotations:
    api-approved.kubernetes.io: unapproved, the group belongs to Metacontroller
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: metacontroller.k8s.io
  scope: Cluster
  names: {kind: CompositeController, plural: compositecontrollers}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: controllerrevisions.metacontroller.k8s.io
  labels:
    app.kubernetes.io/name: metacontroller
    app.kubernetes.io/part-of: noderotation
  annotations:
    api-approved.kubernetes.io: unapproved, the group belongs to Metacontroller
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: metacontroller.k8s.io
  scope: Namespaced
  names: {kind: ControllerRevision, plural: controllerrevisions}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: decoratorcontrollers.metacontroller.k8s.io
  labels:
    app.kubernetes.io/name: metacontroller
    app.kubernetes.io/part-of: noderotation
  annotations:
    api-approved.kubernetes.io: unapproved, the group belongs to Metacontroller
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: metacontroller.k8s.io
  scope: Cluster
  names: {kind: DecoratorController, plural: decoratorcontrollers}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
