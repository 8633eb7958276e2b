apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderotation-hooks-detach-pods
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
rules:
  # The hook server changes two labels and one owner of a Pod, in order to take the Pod out of its ReplicaSet
  # and to give it back. ../admission restricts the patch to these fields.
  - apiGroups: [""]
    resources: [pods]
    verbs: [patch]
  # The hook server deletes a dead Pod on a Drifted node if the Pod's PodDisruptionBudget refuses the eviction.
  - apiGroups: [""]
    resources: [pods]
    verbs: [delete]
  # Before it detaches a Pod, the hook server checks that the namespace has room for an extra Pod.
  - apiGroups: [""]
    resources: [resourcequotas]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: noderotation-hooks-detach-pods
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: noderotation-hooks-detach-pods
subjects:
  - kind: ServiceAccount
    name: noderotation-hooks
    namespace: node-rotation-system
