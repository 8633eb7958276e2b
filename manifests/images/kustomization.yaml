# The one place for images: `manifests` and the drain overlays both take them from here.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configurations:
  - image-fields.yaml
images:
  # The image built from the Dockerfile: hook server and eviction webhook. `name` is what the manifests
  # call it, and stays; where you pushed it to is a line `newName: registry.example.com/...`.
  - name: noderotation-hooks
    newTag: 0.3.0 # make version
  # The placeholder's container. It has to be on a registry that the rotated nodes can pull from.
  - name: registry.k8s.io/pause
    newTag: "3.10"
patches:
  - target:
      kind: Deployment
      labelSelector: app.kubernetes.io/name=noderotation
    patch: |-
      - op: add
        path: /metadata/labels/app.kubernetes.io~1version
        value: 0.3.0 # make version
      - op: add
        path: /spec/template/metadata/labels/app.kubernetes.io~1version
        value: 0.3.0 # make version
