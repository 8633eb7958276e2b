# Removes the references to the token Secret from the controller objects, so that Metacontroller does not watch
# all Secrets. List this directory under `components:`, and install Metacontroller from
# prerequisites/metacontroller-without-secret-access, which sends the token in another way (docs/reference/security.md).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target:
      group: metacontroller.k8s.io
      name: node-rotation|rotation-policy|graceful-drain
    patch: |-
      - op: remove
        path: /spec/hooks/sync/webhook/authorization
  - target:
      group: metacontroller.k8s.io
      name: node-rotation|rotation-policy
    patch: |-
      - op: remove
        path: /spec/hooks/customize/webhook/authorization
