# This controller restarts a Deployment when the eviction webhook asks for a rollout, and follows the rollout
# until it ends. The Secret with the hook token must exist before you create this object. After you change the
# token, recreate this object (docs/guides/upgrade.md).
apiVersion: metacontroller.k8s.io/v1alpha1
kind: DecoratorController
metadata:
  name: graceful-drain
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: graceful-drain
    app.kubernetes.io/part-of: noderotation
spec:
  # The periodic resync is only a fallback. Every change to a selected Deployment triggers a sync immediately,
  # and each hook response specifies when to sync next.
  resyncPeriodSeconds: 60
  resources:
    # A Deployment has this annotation only while the eviction of its Pod is delayed, so Metacontroller calls
    # the hook for no other Deployment. Status changes must trigger a sync, because the status shows the
    # progress of the rollout.
    - apiVersion: apps/v1
      resource: deployments
      annotationSelector:
        matchExpressions:
          - key: graceful-drain.stonal.com/restarted-at
            operator: Exists
  hooks:
    # There is no customize hook, because the sync needs no related objects. There is no finalize hook,
    # because a deleted Deployment needs no cleanup.
    sync:
      version: v2
      webhook:
        url: http://noderotation-hooks.node-rotation-system.svc:8080/sync/deployment
        timeout: 10s
        authorization:
          type: Bearer
          secretRef:
            namespace: node-rotation-system
            name: noderotation-hook-token
            key: token
