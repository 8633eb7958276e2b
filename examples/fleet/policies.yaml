# Edit this policy, then run `noderotation plan examples/fleet` to see how the plan changes.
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
