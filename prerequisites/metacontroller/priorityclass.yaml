# Metacontroller has its own PriorityClass, because it is installed before noderotation's PriorityClasses exist.
# kustomize puts this object before the StatefulSet.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: noderotation-metacontroller
  labels:
    app.kubernetes.io/name: metacontroller
    app.kubernetes.io/part-of: noderotation
description: For Metacontroller, which is scheduled before ordinary workloads but never preempts them.
value: 1000000
preemptionPolicy: Never
