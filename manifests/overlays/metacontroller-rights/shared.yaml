# Only a Metacontroller outside the hook server's Pods needs these permissions.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderotation-metacontroller-shared
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
rules:
  # Metacontroller finds the hook token by watching all Secrets. Without this permission, it waits forever.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: noderotation-metacontroller-shared
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: noderotation-metacontroller-shared
subjects:
  - kind: ServiceAccount
    name: metacontroller
    namespace: metacontroller
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: noderotation-metacontroller-shared
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
rules:
  # Metacontroller patches placeholder Pods if it runs with --apply-strategy=server-side-apply.
  - apiGroups: [""]
    resources: [pods]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: noderotation-metacontroller-shared
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: noderotation-metacontroller-shared
subjects:
  - kind: ServiceAccount
    name: metacontroller
    namespace: metacontroller
