# The hook server's three widest permissions. Each has its own file, so that you can decline it
# (docs/guides/install-options.md#declining-a-part).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - move-first.yaml
  - manage-budgets.yaml
  - detach-pods.yaml
