# This configuration lets kustomize's `images:` also set the image of the placeholder Pods, which the hook
# server reads from an environment variable. kustomize rewrites only the values that match an entry under
# `images:`, so other environment variables do not change.
images:
  - kind: Deployment
    group: apps
    path: spec/template/spec/containers[]/env[]/value
