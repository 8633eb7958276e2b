# Runs Metacontroller in the hook server's Pods, where it needs no token and no Secret. List this directory under
# `components:` in your own overlay, and apply crds/ first (docs/guides/install-options.md#kustomize).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - ../metacontroller-rights
  - lease.yaml
patches:
  - path: deployment.yaml
  - target: {name: noderotation-metacontroller-shared}
    patch: '{$patch: delete, kind: Any, metadata: {name: any}}'
  - target: {kind: ClusterRoleBinding|RoleBinding, name: noderotation-metacontroller.*}
    patch: |-
      - op: replace
        path: /subjects
        value: [{kind: ServiceAccount, name: noderotation-hooks, namespace: node-rotation-system}]
  - target: {kind: NetworkPolicy, name: noderotation-hooks}
    patch: '- {op: remove, path: /spec/ingress}'
  - target: {group: metacontroller.k8s.io, labelSelector: app.kubernetes.io/name=noderotation}
    patch: '- {op: add, path: /metadata/labels/noderotation.io~1metacontroller, value: own}'
  - target: {group: metacontroller.k8s.io, name: node-rotation}
    patch: |-
      - {op: replace, path: /spec/hooks/customize/webhook/url, value: "http://127.0.0.1:8090/customize/nodepool"}
      - {op: remove, path: /spec/hooks/customize/webhook/authorization}
      - {op: replace, path: /spec/hooks/sync/webhook/url, value: "http://127.0.0.1:8090/sync/nodepool"}
      - {op: remove, path: /spec/hooks/sync/webhook/authorization}
  - target: {group: metacontroller.k8s.io, name: rotation-policy}
    patch: |-
      - {op: replace, path: /spec/hooks/customize/webhook/url, value: "http://127.0.0.1:8090/customize/rotationpolicy"}
      - {op: remove, path: /spec/hooks/customize/webhook/authorization}
      - {op: replace, path: /spec/hooks/sync/webhook/url, value: "http://127.0.0.1:8090/sync/rotationpolicy"}
      - {op: remove, path: /spec/hooks/sync/webhook/authorization}
  - target: {group: metacontroller.k8s.io, name: graceful-drain}
    patch: |-
      - {op: replace, path: /spec/hooks/sync/webhook/url, value: "http://127.0.0.1:8090/sync/deployment"}
      - {op: remove, path: /spec/hooks/sync/webhook/authorization}
