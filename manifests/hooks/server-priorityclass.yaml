# The servers do not use system-cluster-critical, because some clusters require a ResourceQuota for that
# PriorityClass outside kube-system.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: noderotation-server
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
description: For noderotation's servers, which are scheduled before ordinary workloads but never preempt them.
value: 1000000
preemptionPolicy: Never
