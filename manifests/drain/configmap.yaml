# The settings of the graceful drain. The eviction webhook and the hook server must use the same values, so
# that both give up on a rollout at the same time. Both servers read this ConfigMap only at startup, so
# restart both after a change (docs/guides/drain.md#settings).
apiVersion: v1
kind: ConfigMap
metadata:
  name: noderotation-drain
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
data:
  # The longest time for which the webhook delays an eviction while a replacement Pod starts. Keep this
  # timeout well below the time limit of the tool that drains the node. Karpenter's limit is the NodePool's
  # terminationGracePeriod. Cluster Autoscaler's limits are --max-pod-eviction-time (default 2m) and
  # --max-graceful-termination-sec (default 10m).
  rolloutTimeout: 10m
  # If you set this to an annotation key, the graceful drain protects only the Deployments that have that
  # annotation with a value other than "false". If empty, all single-replica Deployments are protected.
  enabledAnnotation: ""
  # If true, a drain also keeps one Pod of a Deployment with several replicas, until another Pod is available
  # on a node that is not being drained.
  protectLastReplica: "true"
