# This PodDisruptionBudget uses maxUnavailable on purpose. With minAvailable, scaling the Deployment down to
# one replica would block the drain of that replica's node forever.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: noderotation-eviction
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
spec:
  maxUnavailable: 1
  # An unhealthy replica serves no requests, so it must not block the drain of its node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: noderotation
      app.kubernetes.io/component: eviction
