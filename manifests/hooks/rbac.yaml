# What the hook server may do, and which of its parts asks for it. tests/test_manifests.py holds the
# same table as a literal: a new grant is a reviewed change of both.
# Pods are created by Metacontroller alone, and Secrets can't be read at all.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: noderotation-hooks
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
# The Deployment asks for the token; nothing else that may run as this account gets one.
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderotation-hooks
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
rules:
  # get: preflight, and the live anchor for the delete, claim, create, outcome and reap guards.
  # list: the anchors, for the start-up sweep and for the workloads that other pools hold. No patch:
  # passes answer annotations, and Metacontroller writes them.
  - apiGroups: [karpenter.sh]
    resources: [nodepools]
    verbs: [get, list]
  # get: preflight, guards, "is the claim gone?", and a patch that met a conflict. patch: state and
  # marks. delete: the candidate and the reaped surge claim, both with
  # preconditions. list: the start-up sweep.
  - apiGroups: [karpenter.sh]
    resources: [nodeclaims]
    verbs: [get, list, patch, delete]
  # get: the candidate's Node and the placeholder's host. patch: freeze, cordon, and their undoing.
  # list: the start-up sweep looks for marks that no anchor names; the zones that Pods are spread over.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, patch]
  # list: the Pods of ONE Node, by field selector: what moves, what a successor runs, before a reap;
  # pending Pods before a node goes without a successor; the start-up sweep's placeholders; those of one
  # namespace, where a Pod that moves minds others by zone; the Pods of one workload, by label selector,
  # to count how many are Ready.
  # Cluster-wide, since RBAC knows no field selectors.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  # list: which PodDisruptionBudgets two nodes share, and which allow no disruption. Each list covers
  # one namespace, but any namespace may have Pods on the Node.
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  # list: what a new node has to run beside the Pods that move. get: whether a DaemonSet belongs on it.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [get, list]
  # get: how many Pods a Deployment wants, before and after a drain moves its Pods.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get]
  # get: the same for a ReplicaSet that does not belong to a Deployment.
  - apiGroups: [apps]
    resources: [replicasets]
    verbs: [get]
  # get: the same for a StatefulSet.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get]
  # get: how many Pods a Job still has to run. A Job that has finished does not need to recover.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get]
  # get: which volumes the Pods that move have.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
  # get: where those can be used.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  # get: how many volumes the successor can attach.
  - apiGroups: [storage.k8s.io]
    resources: [csinodes]
    verbs: [get]
  # get: whether the graceful drain is installed, which moves a Pod that its budget never lets go.
  - apiGroups: [metacontroller.k8s.io]
    resources: [decoratorcontrollers]
    resourceNames: [graceful-drain]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: noderotation-hooks
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: noderotation-hooks
subjects:
  - kind: ServiceAccount
    name: noderotation-hooks
    namespace: node-rotation-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: noderotation-hooks
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
rules:
  # get: surge_ready reads one placeholder live. delete: the start-up sweep removes placeholders
  # that no anchor names (their list comes with the cluster-wide rule).
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: noderotation-hooks
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: noderotation-hooks
subjects:
  - kind: ServiceAccount
    name: noderotation-hooks
    namespace: node-rotation-system
---
# Events about cluster-scoped objects (NodePools, NodeClaims) live in `default`; the API server
# refuses them elsewhere. So no right to write Events in any other namespace is needed.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: noderotation-hooks-events
  namespace: default
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
rules:
  # create: the terminal and failure Events. Never patched: a repeat is an AlreadyExists.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: noderotation-hooks-events
  namespace: default
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: noderotation-hooks-events
subjects:
  - kind: ServiceAccount
    name: noderotation-hooks
    namespace: node-rotation-system
