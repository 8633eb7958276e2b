# The permissions of the graceful drain. The comment above each rule explains why the rule is needed. Neither
# the webhook nor the hook server watches any resource. If you change a rule, also change the list in
# tests/unit/repository/test_manifests_drain.py.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: noderotation-eviction
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
# Pods that use this ServiceAccount get no API token by default. The server's Deployment requests the token
# explicitly.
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
  # The webhook reads the Pod that is being evicted. With protectLastReplica, it lists the Deployment's Pods.
  # In a rotation, it annotates a Pod that a rollout is replacing, so that Karpenter provisions no spare node.
  # The graceful drain also works without the patch permission.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, patch]
  # The webhook reads the Pod's claims, because waiting is useless if only one node can mount a volume.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
  # The webhook reads the Pod's Node to detect a spot interruption, and to check whether the replacement Pod
  # could be scheduled on the same Node. With protectLastReplica, it also reads the Nodes of other replicas.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
  # The webhook reads the Pod's ReplicaSet to find the Deployment and the Pod's revision.
  - apiGroups: [apps]
    resources: [replicasets]
    verbs: [get]
  # The webhook reads the Pod's Deployment, and patches only the graceful-drain annotations. A patch applies
  # only if the Deployment has not changed since the read. After a conflict, the webhook reads the Deployment
  # again.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, patch]
  # The webhook creates Events about an eviction in the Deployment's namespace. The webhook never patches an
  # Event.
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
  # The webhook looks for Karpenter's SpotInterrupted Event when a spot Node is drained. Kubernetes stores
  # Events about Nodes in the namespace `default`.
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
# The additional permissions that the hook server needs to restart Deployments for the graceful drain.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderotation-hooks-drain
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
rules:
  # The hook server lists a Deployment's Pods to find the Pod that remains after a rollout.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  # The hook server checks whether the remaining Pod runs on a Node that is being drained.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
  # The hook server reads a Deployment before restarting it, and before a drain that depends on such a
  # restart. One patch starts the rollout, by setting the restartedAt and rolled-for annotations.
  # Metacontroller removes the restarted-at annotation afterwards. Another patch undoes the restart if a move
  # (strategy MoveFirst) stops or goes back.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, patch]
  # The hook server reads the webhook's namespaceSelector, to find out whether a rotation can rely on a restart.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [graceful-drain]
    verbs: [get]
  # If that selector has labels, the hook server reads those of the Deployment's namespace.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # The hook server creates an Event in the Deployment's namespace when a rollout ends. The hook server also
  # creates the GracefulDrainTriggered Event if the webhook failed to create it.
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
