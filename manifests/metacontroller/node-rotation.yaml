# This controller rotates the nodes of NodePools. Metacontroller reads the hook token only when this object is
# created or its spec changes, so the token's Secret must exist first. After you change the token, recreate
# this object (docs/guides/upgrade.md).
apiVersion: metacontroller.k8s.io/v1alpha1
kind: DecoratorController
metadata:
  name: node-rotation
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: node-rotation
    app.kubernetes.io/part-of: noderotation
spec:
  # The periodic resync is only a fallback. A change to a NodePool, or to its NodeClaims, placeholder Pods or
  # Nodes in rotation, triggers a sync immediately. Each hook response also specifies when to sync next.
  resyncPeriodSeconds: 60
  resources:
    - apiVersion: karpenter.sh/v1
      resource: nodepools
  attachments:
    # The attachments are placeholder Pods and pre-pull Pods. Metacontroller never updates them, because most
    # Pod fields are immutable. To replace such a Pod, the hook omits the Pod from one response.
    - apiVersion: v1
      resource: pods
      updateStrategy:
        method: OnDelete
  hooks:
    customize:
      version: v2
      webhook:
        url: http://noderotation-hooks.node-rotation-system.svc:8080/customize/nodepool
        timeout: 10s
        authorization:
          type: Bearer
          secretRef:
            namespace: node-rotation-system
            name: noderotation-hook-token
            key: token
    # There is no finalize hook. When a NodePool is deleted, the garbage collector deletes its placeholder
    # Pods through their owner references.
    sync:
      version: v2
      webhook:
        url: http://noderotation-hooks.node-rotation-system.svc:8080/sync/nodepool
        timeout: 10s
        authorization:
          type: Bearer
          secretRef:
            namespace: node-rotation-system
            name: noderotation-hook-token
            key: token
