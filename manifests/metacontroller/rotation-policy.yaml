# This controller updates the status of RotationPolicies. The status is only informational, and no rotation
# depends on it. The Secret with the hook token must exist before you create this object. After you change the
# token, recreate this object (docs/guides/upgrade.md).
apiVersion: metacontroller.k8s.io/v1alpha1
kind: CompositeController
metadata:
  name: rotation-policy
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: rotation-policy
    app.kubernetes.io/part-of: noderotation
spec:
  # The periodic resync is only a fallback. A change to a policy, or to a NodePool that the policy selects,
  # triggers a sync immediately. Each hook response also requests a sync for the next time that a window or an
  # exclusion begins or ends.
  resyncPeriodSeconds: 300
  # A RotationPolicy has no child objects. Without generateSelector, Metacontroller would still require a
  # child selector in each policy.
  generateSelector: true
  # Do not set ignoreStatusChanges, because Metacontroller would then skip the periodic resync too.
  parentResource:
    apiVersion: noderotation.io/v1alpha1
    resource: rotationpolicies
  hooks:
    customize:
      version: v2
      webhook:
        url: http://noderotation-hooks.node-rotation-system.svc:8080/customize/rotationpolicy
        timeout: 10s
        authorization:
          type: Bearer
          secretRef:
            namespace: node-rotation-system
            name: noderotation-hook-token
            key: token
    sync:
      version: v2
      webhook:
        url: http://noderotation-hooks.node-rotation-system.svc:8080/sync/rotationpolicy
        timeout: 10s
        authorization:
          type: Bearer
          secretRef:
            namespace: node-rotation-system
            name: noderotation-hook-token
            key: token
