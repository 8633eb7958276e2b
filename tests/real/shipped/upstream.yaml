# Stands for Metacontroller's repository, which the tests don't reach: the objects that our kustomization changes.
apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: Namespace, metadata: {name: metacontroller}}
  - {apiVersion: v1, kind: ServiceAccount, metadata: {name: metacontroller, namespace: metacontroller}}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: metacontroller}}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: metacontroller}}
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: metacontroller, namespace: metacontroller}
    spec:
      selector: {matchLabels: {app.kubernetes.io/name: metacontroller}}
      template:
        metadata: {labels: {app.kubernetes.io/name: metacontroller}}
        spec:
          serviceAccountName: metacontroller
          containers: [{name: metacontroller, image: metacontroller, args: []}]
