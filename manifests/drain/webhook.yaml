# This configuration makes the API server call the webhook before each eviction. The webhook's CA must be in
# caBundle, where either cert-manager or you put it. Without caBundle, the API server does not trust the
# webhook's certificate and allows every eviction.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: graceful-drain
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
  annotations:
    # Without this annotation, AKS adds its own rules to the namespaceSelector, and the next server-side apply
    # fails with a field conflict.
    admissions.enforcer/disabled: "true"
webhooks:
  - name: eviction.graceful-drain.stonal.com
    clientConfig:
      service:
        namespace: node-rotation-system
        name: noderotation-eviction
        port: 8443
        # The chart or your overlay appends a slash and the token of the Secret noderotation-eviction-token.
        path: /admission/eviction
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [pods/eviction]
        operations: [CREATE]
        scope: Namespaced
    # The API server converts a policy/v1beta1 Eviction to policy/v1 before calling the webhook.
    matchPolicy: Equivalent
    admissionReviewVersions: [v1]
    # The webhook changes nothing for a dry-run eviction.
    sideEffects: NoneOnDryRun
    # An unavailable webhook must never block a drain. The webhook runs two replicas to make outages rare.
    failurePolicy: Ignore
    # The webhook responds within 3 seconds. The other 2 seconds allow for network delays.
    timeoutSeconds: 5
    # Evictions in kube-system bypass the webhook. So do evictions of noderotation's own Pods, so that a
    # broken webhook cannot block the drain of its own node.
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values: [kube-system, node-rotation-system]
