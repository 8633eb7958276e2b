# Allows Prometheus to reach the metrics port of both servers, in addition to the traffic that their own
# NetworkPolicies allow. If your Prometheus has another namespace or label, see docs/guides/on-call.md#monitoring.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: noderotation-metrics
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: noderotation
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: noderotation
    matchExpressions:
      - key: app.kubernetes.io/component
        operator: In
        values: [hooks, eviction]
  policyTypes:
    - Ingress
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
          podSelector:
            matchLabels:
              app.kubernetes.io/name: prometheus
      ports:
        - port: 8080
          protocol: TCP
