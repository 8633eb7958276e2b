# A placeholder Pod only reserves capacity on a new node. Its negative priority lets any ordinary workload
# preempt it, and a placeholder Pod never preempts another Pod.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: noderotation-placeholder
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: placeholder
    app.kubernetes.io/part-of: noderotation
description: For placeholder Pods, which reserve capacity on a new node. Any workload can preempt them.
value: -10
preemptionPolicy: Never
