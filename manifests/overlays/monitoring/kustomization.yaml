# Adds scraping, alerts and a dashboard to a cluster that runs the Prometheus operator. See docs/guides/on-call.md#monitoring.
#
# This overlay does not include `manifests`, because kustomize does not let a directory include its parent. Apply
# both, or list both under `resources:` in your own overlay. You can combine this overlay with the other overlays.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - servicemonitor.yaml
  - networkpolicy.yaml
  - prometheusrule.yaml
configMapGenerator:
  # Grafana's sidecar loads every ConfigMap that has the label grafana_dashboard, in the namespaces that it watches.
  - name: noderotation-dashboard
    namespace: node-rotation-system
    files:
      - noderotation.json
    options:
      disableNameSuffixHash: true
      labels:
        grafana_dashboard: "1"
        app.kubernetes.io/name: noderotation
        app.kubernetes.io/component: monitoring
        app.kubernetes.io/part-of: noderotation
