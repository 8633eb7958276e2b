apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../manifests
images:
  - name: noderotation-hooks
    newName: registry.example.com/platform/noderotation-hooks
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: noderotation-hooks
        namespace: node-rotation-system
      spec:
        template:
          spec:
            containers:
              - name: hooks
                env:
                  - name: NODEROTATION_PLACEHOLDER_IMAGE
                    value: registry.example.com/mirror/pause:3.10
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../manifests
  - ../manifests/overlays/drain-own-certificates
patches:
  - target:
      kind: ValidatingWebhookConfiguration
      name: graceful-drain
    patch: |-
      - op: add
        path: /webhooks/0/clientConfig/caBundle
        value: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0t
  - target:
      kind: ConfigMap
      name: noderotation-drain
    patch: |-
      - op: replace
        path: /data/rolloutTimeout
        value: 20m
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../manifests
patches:
  - target:
      kind: NetworkPolicy
      name: noderotation-hooks
    patch: |-
      - op: replace
        path: /spec/ingress/0/from/0/namespaceSelector/matchLabels/kubernetes.io~1metadata.name
        value: controllers
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../manifests
  - ../manifests/overlays/monitoring
patches:
  - target:
      group: monitoring.coreos.com
    patch: |-
      - op: add
        path: /metadata/labels/release
        value: kube-prometheus-stack
  - target:
      kind: NetworkPolicy
      name: noderotation-metrics
    patch: |-
      - op: replace
        path: /spec/ingress/0/from/0/namespaceSelector/matchLabels/kubernetes.io~1metadata.name
        value: observability
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../manifests
  - ../manifests/overlays/holds            # allows port 9090
  - ../manifests/overlays/notifications
patches:
  - target: {kind: Deployment, name: noderotation-hooks}
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: NODEROTATION_PROMETHEUS_URL, value: "http://prometheus-operated.monitoring.svc:9090"}
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: NODEROTATION_NOTIFY_URLS_FILE, value: /var/run/secrets/noderotation-notifications/urls}
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: NODEROTATION_CLUSTER_NAME, value: prod-eu}
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../manifests
components:
  - ../manifests/overlays/without-secret-access
