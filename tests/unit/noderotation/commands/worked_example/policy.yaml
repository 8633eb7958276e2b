# Rotates the nodes of the NodePools labelled workload=api on two nights a week, one node at a time.
# Each old node is drained only after its replacement is ready.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: api
spec:
  nodePoolSelector:
    matchLabels:
      workload: api
  strategy: Surge
  rotateDrifted: false
  manageBudgets: false
  rotateAhead: false
  minRotationChances: 2
  maintenanceWindows:
    - timezone: Asia/Tokyo
      days: [Wed, Sat]
      start: "02:00"
      end: "06:00"
