# This policy cannot work, on purpose. It has one window a week and the ageThreshold auto. That
# reserves two weeks plus the time for a rotation, which is more than a node's lifetime of 14 days.
# `noderotation check` reports the problem and suggests what to change.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: api
spec:
  nodePoolSelector:
    matchLabels:
      workload: api
  ageThreshold: auto
  maintenanceWindows:
    - timezone: Asia/Tokyo
      days: [Sat]
      start: "02:00"
      end: "06:00"
