# The hook server and the placeholder Pods run in this namespace. Both comply with the "restricted" Pod
# Security Standard.
apiVersion: v1
kind: Namespace
metadata:
  name: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/part-of: noderotation
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/audit: restricted
    pod-security.kubernetes.io/warn: restricted
