# This policy replaces the nodes of the NodePools labelled workload=api on three nights a week, before they expire
# and when their image changes. A selector and windows are all that a policy needs.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: api
spec:
  nodePoolSelector:
    matchLabels:
      workload: api
  maintenanceWindows:
    - timezone: Asia/Tokyo
      days: [Mon, Wed, Sat]
      start: "02:00"
      end: "06:00"
