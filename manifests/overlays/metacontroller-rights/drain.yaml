# Metacontroller needs these permissions only if the graceful drain is installed.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderotation-metacontroller-drain
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
rules:
  # Metacontroller watches Deployments, and updates the graceful-drain annotations when a rollout ends.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, list, watch, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: noderotation-metacontroller-drain
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: metacontroller
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: noderotation-metacontroller-drain
subjects:
  - kind: ServiceAccount
    name: metacontroller
    namespace: metacontroller
