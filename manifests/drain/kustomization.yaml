# The graceful drain, except for its webhook's certificate. Apply it as a part of `manifests`, which sets its image.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - configmap.yaml
  - rbac.yaml
  - deployment.yaml
  - service.yaml
  - poddisruptionbudget.yaml
  - networkpolicy.yaml
  - flowschema.yaml
  - decoratorcontroller.yaml
  - webhook.yaml
