apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: noderotation-metacontroller-lease
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
rules:
  # The first Metacontroller creates the Lease that elects the leader. RBAC cannot limit that to one name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  # The leader renews the Lease, and the other Metacontroller waits for it to run out.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [noderotation-hooks]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: noderotation-metacontroller-lease
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: noderotation-metacontroller-lease
subjects:
  - kind: ServiceAccount
    name: noderotation-hooks
    namespace: node-rotation-system
