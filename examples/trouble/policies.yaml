# Edit these policies, then run `noderotation plan examples/trouble` to see how the plan changes.
# The policy "shop" has the recommended settings, except maxAge. The policy "search" is too weak for its NodePool.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: shop
spec:
  nodePoolSelector:
    matchLabels:
      workload: shop
  strategy: MoveFirst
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
  maintenanceWindows:
    - timezone: Europe/Berlin
      days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun]
      start: "01:00"
      end: "06:00"
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: search
spec:
  nodePoolSelector:
    matchLabels:
      workload: search
  ageThreshold: calendar
  maintenanceWindows:
    - timezone: America/New_York
      days: [Tue, Thu, Sat]
      start: "03:00"
      end: "04:00"
