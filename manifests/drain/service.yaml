# The API server calls the eviction webhook through this Service (see webhook.yaml). Each Service port equals
# its container port, because network plugins differ in which of the two they match against a NetworkPolicy.
apiVersion: v1
kind: Service
metadata:
  name: noderotation-eviction
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
spec:
  selector:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
  ports:
    - name: webhook
      port: 8443
      targetPort: webhook
      protocol: TCP
    # This port serves the metrics and the health checks.
    - name: http
      port: 8080
      targetPort: http
      protocol: TCP
