# The manifests without the parts that a user can decline, which the tests add. Metacontroller finds the hook server on
# loopback, where the tests run it. The harness renders this and puts its own port in place of 18080 (nothing
# else holds that number; tests/real/rules checks it).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../../crds
  - ../../../../../manifests/hooks
  - ../../../../../manifests/admission
  - ../../../../../manifests/metacontroller
components:
  - ../../../../../manifests/images
patches:
  - target:
      group: metacontroller.k8s.io
      kind: DecoratorController
      name: node-rotation
    patch: |-
      - op: replace
        path: /spec/hooks/customize/webhook/url
        value: http://127.0.0.1:18080/customize/nodepool
      - op: replace
        path: /spec/hooks/sync/webhook/url
        value: http://127.0.0.1:18080/sync/nodepool
  - target:
      group: metacontroller.k8s.io
      kind: CompositeController
      name: rotation-policy
    patch: |-
      - op: replace
        path: /spec/hooks/customize/webhook/url
        value: http://127.0.0.1:18080/customize/rotationpolicy
      - op: replace
        path: /spec/hooks/sync/webhook/url
        value: http://127.0.0.1:18080/sync/rotationpolicy
