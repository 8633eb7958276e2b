# This kustomization installs noderotation without the optional parts in overlays/. Create the Secret with the
# hook token first (docs/guides/install-options.md#kustomize). Do not set `namespace:` here, because the Role for Events must stay in
# the namespace `default`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../crds
  - hooks
  - metacontroller
components:
  - images
