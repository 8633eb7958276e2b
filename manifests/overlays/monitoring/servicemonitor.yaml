# Scrapes every replica of the hook server and of the eviction webhook, because each replica counts only the requests
# that it handled. The webhook exists only if the graceful drain is installed.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: noderotation
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: noderotation
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: noderotation
    matchExpressions:
      - key: app.kubernetes.io/component
        operator: In
        values: [hooks, eviction]
  endpoints:
    - port: http
      path: /metrics
      interval: 30s
      scrapeTimeout: 10s
