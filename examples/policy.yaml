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
  ageThreshold: calendar
  minRotationChances: 2
  # Two weeks, and a few hours in which the last window can end. The NodePool's expireAfter is a week
  # longer, so that a blocked node waits for your fix instead of expiring.
  maxAge: 342h
  # This needs the NodePool disruption budget for Drifted nodes in nodepool.yaml.
  rotateDrifted: true
  drift:
    # A blocked node that has been Drifted for a week can be drained by force in a window.
    deadline: 168h
    # A soak tests a new image on a tenth of the nodes first. Set it if your windows are at most three
    # days apart. With the windows below, it would delay a patch by up to four days.
    # soak: 20h
  maintenanceWindows:
    - timezone: Asia/Tokyo
      days: [Wed, Sat]
      start: "02:00"
      end: "06:00"
