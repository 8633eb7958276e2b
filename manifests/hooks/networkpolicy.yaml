# This policy denies all traffic in the namespace by default. Placeholder Pods need no network access.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: default-deny
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/part-of: noderotation
spec:
  podSelector: {}
  policyTypes:
    - Ingress
    - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: noderotation-hooks
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: hooks
    app.kubernetes.io/part-of: noderotation
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: noderotation
      app.kubernetes.io/component: hooks
  policyTypes:
    - Ingress
    - Egress
  ingress:
    # Only Metacontroller may call the hooks. If Metacontroller runs in another namespace, change the name
    # below (docs/guides/production.md). The kubelet's probes need no rule, because NetworkPolicies do not block them.
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: metacontroller
      ports:
        - port: 8080
          protocol: TCP
  egress:
    # The hook server calls the API server, which usually listens on port 443, 6443 or 8443. The rule has no
    # `to`, because no label selects the API server and its address differs between clusters. With some
    # network plugins, even an ipBlock of 0.0.0.0/0 does not match the API server.
    - ports:
        - port: 443
          protocol: TCP
        - port: 6443
          protocol: TCP
        - port: 8443
          protocol: TCP
    # DNS is needed if the API server's address is a host name. This rule has no `to` either, because a Pod
    # selector does not match a node-local DNS cache.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
