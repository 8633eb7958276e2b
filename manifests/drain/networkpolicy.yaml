# This policy allows the webhook's traffic, which the `default-deny` policy in ../hooks would otherwise block.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: noderotation-eviction
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: noderotation
      app.kubernetes.io/component: eviction
  policyTypes:
    - Ingress
    - Egress
  ingress:
    # The API server calls the webhook on this port. The rule has no `from`, because no label selects the API
    # server, and managed clusters usually run the API server outside the cluster. The webhook acts only if the
    # request's path ends with its token (docs/reference/security.md#the-graceful-drains-webhook).
    - ports:
        - port: 8443
          protocol: TCP
  egress:
    # The webhook needs to reach the API server and DNS. ../hooks/networkpolicy.yaml explains why these rules
    # have no `to`.
    - ports:
        - port: 443
          protocol: TCP
        - port: 6443
          protocol: TCP
        - port: 8443
          protocol: TCP
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
