# The permissions of the hook server. The comment above each rule explains why the rule is needed. The hook
# server cannot read Secrets. Metacontroller has its own roles, and creates the placeholder Pods. If you
# change a rule, also change the list in tests/unit/repository/test_manifests.py.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: noderotation-hooks
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
# Pods that use this ServiceAccount get no API token by default. The server's Deployment requests the token
# explicitly.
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
  # The hook server gets a NodePool during its startup check, and to confirm that a rotation is still active
  # before acting on it. The hook server lists NodePools for the cleanup at startup, and to see which
  # workloads the rotations of other NodePools are moving. Metacontroller writes the NodePool
  # annotations. The permission to patch the disruption budgets is in ../permissions.
  - apiGroups: [karpenter.sh]
    resources: [nodepools]
    verbs: [get, list]
  # The hook server gets a NodeClaim during its startup check, and to confirm the NodeClaim's current state.
  # The hook server patches NodeClaims to record the state of a rotation, and lists NodeClaims for the cleanup
  # at startup. The hook server deletes the old NodeClaim of a rotation, or the unused new NodeClaim after a
  # rollback. Every delete has preconditions.
  - apiGroups: [karpenter.sh]
    resources: [nodeclaims]
    verbs: [get, list, patch, delete]
  # The hook server gets the old and the new Node of a rotation. It patches Nodes to add and remove the
  # do-not-disrupt annotation and the cordon. It lists Nodes to find leftover annotations at startup, and to
  # learn which zones Pods are spread over.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, patch]
  # The hook server lists the Pods of a Node to learn which Pods must move, which Pods run on the new node,
  # and whether an unused new node is empty. It lists the Pods of a workload to count the Ready ones, and the
  # Pods of a namespace to evaluate zone constraints between Pods. It also lists pending Pods before it
  # deletes a node that has no successor node, and placeholder Pods at startup. The rule is cluster-wide,
  # because RBAC cannot restrict a list to a field selector. With the strategy MoveFirst, the hook server gets
  # each Pod immediately before evicting it. The permission to evict is in ../permissions.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  # The hook server checks which PodDisruptionBudgets cover Pods on two nodes, and which allow no disruption.
  # Each list covers one namespace, but a Node can run Pods of any namespace.
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  # The hook server checks whether an autoscaler can add the Pod that a PodDisruptionBudget needs in order to
  # allow an eviction. It does not force such a workload through its PodDisruptionBudget.
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [list]
  # With surge.deregistrationDelay or MoveFirst, the hook server finds the Services that a load balancer reaches only
  # through the nodes of their Pods.
  - apiGroups: [""]
    resources: [services]
    verbs: [list]
  # The hook server checks that each of those Services has a Ready endpoint on another node.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  # The hook server lists DaemonSets to estimate the capacity that they need on a new node. It gets a
  # DaemonSet to check whether the DaemonSet should run on the new node.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [get, list]
  # The hook server reads a Deployment's desired replicas before and after a drain moves its Pods.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get]
  # The hook server reads the desired replicas of a ReplicaSet that does not belong to a Deployment. It also
  # reads the earlier Pod template from a ReplicaSet, to undo a restart when a move goes back.
  - apiGroups: [apps]
    resources: [replicasets]
    verbs: [get]
  # The hook server reads the desired replicas of a StatefulSet.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get]
  # The hook server reads how many Pods a Job still has to run. A finished Job does not need to recover after
  # a drain.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get]
  # The hook server finds the volumes of the Pods that must move.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
  # The hook server checks on which nodes those volumes can be attached.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  # The hook server checks how many volumes the new node can attach.
  - apiGroups: [storage.k8s.io]
    resources: [csinodes]
    verbs: [get]
  # The hook server leaves Drifted nodes to Karpenter if their EC2NodeClass patches them in place.
  - apiGroups: [karpenter.k8s.aws]
    resources: [ec2nodeclasses]
    verbs: [get]
  # The hook server checks whether the graceful drain is installed. The graceful drain can move a Deployment's
  # only Pod even if a PodDisruptionBudget never allows its eviction.
  - apiGroups: [metacontroller.k8s.io]
    resources: [decoratorcontrollers]
    resourceNames: [graceful-drain]
    verbs: [get]
  # At startup, the hook server finds the policy of each closed node and of each rotation in progress.
  # It also confirms the policy before each write of a move, and before each patch of a NodePool.
  - apiGroups: [noderotation.io]
    resources: [rotationpolicies]
    verbs: [list]
  # At startup, the hook server sets status.syncRequestedAt, so that Metacontroller continues the rotations at
  # once. It sets status.lastSyncAt once a minute. The hook server cannot change a policy's spec.
  - apiGroups: [noderotation.io]
    resources: [rotationpolicies/status]
    verbs: [get, patch]
  # The hook server creates the records of the history. It lists and deletes records to apply the retention,
  # and cannot change a record.
  - apiGroups: [noderotation.io]
    resources: [rotationrecords]
    verbs: [list, create, delete]
  # The hook server keeps one inventory of nodes for each NodePool, so that it notices the end of every node.
  # It lists and deletes inventories to clean up after deleted NodePools.
  - apiGroups: [noderotation.io]
    resources: [nodeinventories]
    verbs: [get, list, create, patch, delete]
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
  # The hook server gets a placeholder Pod to confirm that the new node is ready. It deletes the Pod when the
  # drain begins, or at startup if the Pod belongs to no rotation. The ClusterRole above allows listing them.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, delete]
  # A kubelet without image volumes reports that only in an Event about the pre-pull Pod.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [list]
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
# Kubernetes stores Events about cluster-scoped objects, such as NodePools and NodeClaims, in the namespace
# `default`. Rotations therefore need no permission to create Events in other namespaces.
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
  # The hook server creates Events that report the results and failures of rotations. It never patches an
  # Event. If a placeholder Pod is missing, the hook server lists Metacontroller's SyncError Events to quote
  # the API server's rejection of the Pod. It lists Karpenter's Events to record why a node was deleted.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, list]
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
