# The recommended policy. It rotates the nodes of the NodePools labelled workload=api on three nights a week.
# It needs the settings in nodepool.yaml, and an install with the Helm value recommended=true, which allows
# MoveFirst, manageBudgets and detachPods, and adds the graceful drain.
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
  # The old node stays until its Pods run elsewhere.
  strategy: MoveFirst
  # Two weeks, and a few hours in which the last window can end. The NodePool's expireAfter is four weeks
  # longer, so that a blocked node waits for your fix instead of expiring.
  maxAge: 342h
  # A node is rotated as late as possible, and earlier only if its window would be too full.
  ageThreshold: calendar
  rotateAhead: true
  # New machine images arrive in the windows too.
  rotateDrifted: true
  # noderotation blocks Karpenter's own drift, and pauses its consolidation around the windows.
  manageBudgets: true
  drift:
    # A new image runs on a tenth of the nodes first. Omit this if your windows are more than three days apart.
    soak: 20h
    # A blocked node that has been Drifted for five days can be drained by force in a window.
    deadline: 120h
    # After you pin a good image, the nodes that keep a workload down are replaced at any hour.
    repairOutsideWindows: true
  safety:
    # A Deployment whose PodDisruptionBudget allows no eviction gets an extra Pod, and then moves.
    detachPods: true
  surge:
    # A tenth of the nodes are rotated at once, with at most a tenth of each Deployment's Pods.
    parallelism: "10%"
    maxUnavailable: "10%"
    # Karpenter may choose any zone and capacity type that the Pods allow.
    matchNodeRequirements:
      required: [kubernetes.io/arch]
