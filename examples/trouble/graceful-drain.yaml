# These objects tell `noderotation plan` that the graceful drain is installed. They lack all other fields.
apiVersion: metacontroller.k8s.io/v1alpha1
kind: DecoratorController
metadata: {name: graceful-drain}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: noderotation-drain, namespace: node-rotation-system}
data: {protectLastReplica: "true"}
