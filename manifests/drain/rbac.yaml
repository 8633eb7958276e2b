# What the graceful drain may do, and which of its parts asks for it. tests/test_manifests_drain.py holds
# the same table as a literal: a new grant is a reviewed change of both.
# Nothing is ever watched by either.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: noderotation-eviction
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
# The Deployment asks for the token; nothing else that may run as this account gets one.
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderotation-eviction
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
rules:
  # get: the Pod that is to be evicted.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  # get: the Node of a singleton: is it interrupted, and could the successor come up there?
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
  # get: the Pod's owner, on the way to the Deployment, and that one's revision.
  - apiGroups: [apps]
    resources: [replicasets]
    verbs: [get]
  # get: the Deployment, and again after a lost patch. patch: the tracking annotations, nothing else; it
  # is bound to the resourceVersion that was read.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, patch]
  # create: what is told of an eviction, in the Deployment's namespace. Never
  # patched: a repeat is an AlreadyExists.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: noderotation-eviction
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: noderotation-eviction
subjects:
  - kind: ServiceAccount
    name: noderotation-eviction
    namespace: node-rotation-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: noderotation-eviction
  namespace: default
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
rules:
  # list: Karpenter's SpotInterrupted about a spot Node that is drained. Events of Nodes live here.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: noderotation-eviction
  namespace: default
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: noderotation-eviction
subjects:
  - kind: ServiceAccount
    name: noderotation-eviction
    namespace: node-rotation-system
---
# What the hook server needs beside its other rights, to roll out what the webhook has tracked.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderotation-hooks-drain
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
rules:
  # list: which Pod a complete rollout has left.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  # get: whether that one's Node is being drained.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
  # get: the Deployment, before a rollout and before a drain that only a rollout can end.
  # patch: the one rollout of /sync/deployment,
  # restartedAt and its marker together. The tracking annotation is removed by Metacontroller.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, patch]
  # create: how a rollout ended, and
  # GracefulDrainTriggered should the webhook have told none, in the Deployment's namespace.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: noderotation-hooks-drain
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: noderotation-hooks-drain
subjects:
  - kind: ServiceAccount
    name: noderotation-hooks
    namespace: node-rotation-system
