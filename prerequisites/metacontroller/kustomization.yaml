# This kustomization installs Metacontroller in a cluster that does not run it yet. It uses the upstream
# manifests, but replaces their unrestricted ClusterRole with the minimum permissions that noderotation needs.
# Create the namespace node-rotation-system first (docs/guides/install-options.md#kustomize).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - https://github.com/metacontroller/metacontroller//manifests/production?ref=v4.22.12
  - ../../manifests/overlays/metacontroller-rights
  - priorityclass.yaml
patches:
  - patch: |-
      $patch: delete
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRoleBinding
      metadata:
        name: metacontroller
  - patch: |-
      $patch: delete
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata:
        name: metacontroller
  # These flags raise Metacontroller's API rate limits. The default limits delay syncs in a cluster with more
  # than a few NodePools.
  - target:
      kind: StatefulSet
      name: metacontroller
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --client-go-qps=100
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --client-go-burst=200
  # Without requests and a priority, the kubelet evicts Metacontroller first, and all rotations wait. The memory
  # grows with the number of Pods in the cluster, so there is no limit. docs/reference/measurements.md has the figures.
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: metacontroller
        namespace: metacontroller
      spec:
        template:
          spec:
            priorityClassName: noderotation-metacontroller
            containers:
              - name: metacontroller
                resources:
                  requests:
                    cpu: 100m
                    memory: 512Mi
