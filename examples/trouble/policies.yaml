# Edit these policies, then run `noderotation plan examples/trouble` to see how the plan changes.
# The policy "shop" has the defaults. The windows of the policy "search" are too short for its NodePool.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: shop
spec:
  nodePoolSelector:
    matchLabels:
      workload: shop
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
  maintenanceWindows:
    - timezone: America/New_York
      days: [Tue, Thu, Sat]
      start: "03:00"
      end: "04:00"
