apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderotation-hooks-manage-budgets
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
rules:
  # The hook server keeps its entries in spec.disruption.budgets, and the annotation that lists them. ../admission
  # restricts the patch to these fields, and allows a change of the budgets only with this permission.
  - apiGroups: [karpenter.sh]
    resources: [nodepools]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: noderotation-hooks-manage-budgets
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: noderotation-hooks-manage-budgets
subjects:
  - kind: ServiceAccount
    name: noderotation-hooks
    namespace: node-rotation-system
