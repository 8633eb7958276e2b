# The default policy of node-rotation-controller 0.7.0, with two more fields: the first two of the spec.
# With them, noderotation rotates one node at a time, only for its age, and Karpenter drains the old node as soon
# as the successor is ready. A node of nodepool.yaml is due after 5 days, 22 hours and 43 minutes.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: api
spec:
  strategy: Surge
  rotateDrifted: false
  nodePoolSelector:
    matchLabels:
      workload: api
  ageThreshold: auto
  minRotationChances: 2
  maintenanceWindows:
    - timezone: Asia/Tokyo
      days: [Wed, Sat]
      start: "02:00"
      end: "06:00"
  surge:
    maxUnavailable: 1
    readyTimeout: 15m
    cooldownAfter: 10m
    retryBackoff: 30m
    matchNodeRequirements:
      required:
        - topology.kubernetes.io/zone
        - kubernetes.io/arch
        - karpenter.sh/capacity-type
      preferred: []
    forcefulFallback:
      enabled: false
    wholeNodeReservation:
      enabled: false
  prePull:
    enabled: false
