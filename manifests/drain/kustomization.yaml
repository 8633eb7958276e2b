# This base contains all of the graceful drain except the webhook's certificate. Do not apply this base
# directly. Apply `manifests` first, and then overlays/drain-cert-manager or overlays/drain-own-certificates
# (docs/guides/install-options.md#kustomize). Do not set `namespace:` here, because one Role must stay in the namespace `default`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - configmap.yaml
  - rbac.yaml
  - deployment.yaml
  - service.yaml
  - poddisruptionbudget.yaml
  - networkpolicy.yaml
  - decoratorcontroller.yaml
  - webhook.yaml
components:
  - ../images
