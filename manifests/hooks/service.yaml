# Metacontroller calls the hooks through this Service (see the URLs in ../metacontroller). The Service port
# equals the container port, because network plugins differ in which of the two they match against a
# NetworkPolicy.
apiVersion: v1
kind: Service
metadata:
  name: noderotation-hooks
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
spec:
  selector:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
  ports:
    - name: http
      port: 8080
      targetPort: http
      protocol: TCP
