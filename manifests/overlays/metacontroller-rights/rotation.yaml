apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderotation-metacontroller
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
rules:
  # Metacontroller watches its own custom resources.
  - apiGroups: [metacontroller.k8s.io]
    resources: [compositecontrollers, controllerrevisions, decoratorcontrollers]
    verbs: [get, list, watch]
  # Metacontroller checks whether the RotationPolicy CRD has a status subresource.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [get, list, watch]
  # Metacontroller watches namespaces for each controller. Without this permission, it waits forever.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get, list, watch]
  # Metacontroller writes the state of a rotation to the NodePool's annotations.
  - apiGroups: [karpenter.sh]
    resources: [nodepools]
    verbs: [get, list, watch, update]
  # If the OwnerReferencesPermissionEnforcement admission plugin is enabled, Metacontroller needs this
  # permission to make a NodePool the owner of a placeholder Pod.
  - apiGroups: [karpenter.sh]
    resources: [nodepools/finalizers]
    verbs: [update]
  # Metacontroller sends NodeClaims to the hooks.
  - apiGroups: [karpenter.sh]
    resources: [nodeclaims]
    verbs: [get, list, watch]
  # Metacontroller sends Nodes and placeholder Pods to the hooks. It finds the placeholder Pods by watching
  # all Pods.
  - apiGroups: [""]
    resources: [nodes, pods]
    verbs: [get, list, watch]
  # Metacontroller sends RotationPolicies to the hooks, and reads a policy again before writing its status.
  - apiGroups: [noderotation.io]
    resources: [rotationpolicies]
    verbs: [get, list, watch]
  # Metacontroller writes the policy status that `kubectl get rotpol` shows.
  - apiGroups: [noderotation.io]
    resources: [rotationpolicies/status]
    verbs: [update]
  # Metacontroller reports failures in Events such as SyncError.
  - apiGroups: [""]
    resources: [events]
    verbs: [create, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: noderotation-metacontroller
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: noderotation-metacontroller
subjects:
  - kind: ServiceAccount
    name: metacontroller
    namespace: metacontroller
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: noderotation-metacontroller
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
rules:
  # Metacontroller creates and deletes placeholder Pods, in this namespace only.
  - apiGroups: [""]
    resources: [pods]
    verbs: [create, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: noderotation-metacontroller
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: noderotation-metacontroller
subjects:
  - kind: ServiceAccount
    name: metacontroller
    namespace: metacontroller
