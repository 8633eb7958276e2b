# The recommended policy, which ../policy.yaml explains. Edit it, then run `noderotation plan examples/fleet`
# to see how the plan changes.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: nights
spec:
  nodePoolSelector: {}
  maintenanceWindows:
    - timezone: Europe/Berlin
      days: [Mon, Tue, Wed, Thu, Fri]
      start: "02:00"
      end: "06:00"
  strategy: MoveFirst
  # The NodePool's expireAfter is a hard limit here, so maxAge is a week lower. Otherwise, we recommend
  # an expireAfter that is four weeks longer.
  maxAge: 510h
  ageThreshold: calendar
  rotateAhead: true
  rotateDrifted: true
  manageBudgets: true
  drift: {soak: 20h, deadline: 120h, repairOutsideWindows: true}
  safety: {detachPods: true}
  surge:
    parallelism: "10%"
    maxUnavailable: "10%"
    matchNodeRequirements:
      required: [kubernetes.io/arch]
