# This API Priority and Fairness level is reserved for the eviction webhook's API calls. An eviction request
# occupies a seat in its own priority level while the API server waits for the webhook. In a shared level, the
# webhook's calls would queue behind the evictions that are waiting for those calls.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata:
  name: noderotation-eviction
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: 10
    # This level lends no seats to other levels, because the seats would return too late for the webhook's
    # limit of 3 seconds.
    lendablePercent: 0
    limitResponse:
      type: Queue
      queuing:
        queues: 1
        handSize: 1
        queueLengthLimit: 50
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: noderotation-eviction
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
spec:
  # This FlowSchema matches after the control plane's FlowSchemas, and before the general FlowSchema for
  # service accounts (precedence 9000).
  matchingPrecedence: 1000
  priorityLevelConfiguration:
    name: noderotation-eviction
  rules:
    - subjects:
        - kind: ServiceAccount
          serviceAccount:
            name: noderotation-eviction
            namespace: node-rotation-system
      resourceRules:
        - apiGroups: ["", apps]
          resources: [pods, nodes, events, persistentvolumeclaims, replicasets, deployments]
          verbs: [get, list, patch]
          namespaces: ["*"]
          clusterScope: true
