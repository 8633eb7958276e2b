# Set all images in this file.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configurations:
  - image-fields.yaml
images:
  # The hook server and the eviction webhook use this image, which is built from the Dockerfile. Do not change
  # `name`. To use your own registry, add the line `newName: registry.example.com/...`.
  - name: noderotation-hooks
    newTag: 0.9.0 # make version
  # The placeholder Pods use this image. Every rotated node must be able to pull it.
  - name: registry.k8s.io/pause
    newTag: "3.10"
patches:
  - target:
      kind: Deployment
      labelSelector: app.kubernetes.io/name=noderotation
    patch: |-
      - op: add
        path: /metadata/labels/app.kubernetes.io~1version
        value: 0.9.0 # make version
      - op: add
        path: /spec/template/metadata/labels/app.kubernetes.io~1version
        value: 0.9.0 # make version
