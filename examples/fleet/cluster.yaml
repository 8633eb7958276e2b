# A fictional cluster on Monday, 2 November 2026, with only the fields that `noderotation plan` reads. "till" has
# a single replica, and both replicas of "cart" share a node. "orders" is a StatefulSet with one Pod, which is down
# whenever it moves. For a cluster with problems, see ../trouble.
apiVersion: v1
kind: List
items:
  - apiVersion: karpenter.sh/v1
    kind: NodePool
    metadata: {name: shop}
    spec:
      template:
        spec:
          expireAfter: 672h
          terminationGracePeriod: 1h
          nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
          requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-x7k2p, creationTimestamp: "2026-10-13T08:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 672h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-1-17, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-17}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-9fq4d, creationTimestamp: "2026-10-14T05:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 672h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-2-30, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-2-30}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-m2v8c, creationTimestamp: "2026-10-15T07:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 672h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-3-43, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-3-43}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-t5hzn, creationTimestamp: "2026-10-15T07:03:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 672h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-1-56, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-56}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-b6rjw, creationTimestamp: "2026-10-16T09:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 672h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-2-69, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-2-69}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-q8lsg, creationTimestamp: "2026-10-18T12:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 672h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-3-82, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-3-82}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-4kd7n, creationTimestamp: "2026-10-19T06:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 672h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-1-95, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-95}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: orders-0
      namespace: shop
      labels: {app: orders}
      ownerReferences: [{kind: StatefulSet, name: orders, controller: true}]
    spec: {nodeName: ip-10-0-2-30, containers: [{name: main}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: till-6d5f8-k2x9w
      namespace: shop
      labels: {app: till, pod-template-hash: 6d5f8}
      ownerReferences: [{kind: ReplicaSet, name: till-6d5f8, controller: true}]
    spec: {nodeName: ip-10-0-3-43, containers: [{name: main}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: till, namespace: shop}
    spec: {replicas: 1, selector: {matchLabels: {app: till}}, template: {}}
    status: {replicas: 1, readyReplicas: 1, availableReplicas: 1, updatedReplicas: 1}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: cart, namespace: shop}
    spec: {replicas: 2, selector: {matchLabels: {app: cart}}, template: {}}
    status: {replicas: 2, readyReplicas: 2, availableReplicas: 2, updatedReplicas: 2}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: cart-5b7f6-b4xq7
      namespace: shop
      labels: {app: cart, pod-template-hash: 5b7f6}
      ownerReferences: [{kind: ReplicaSet, name: cart-5b7f6, controller: true}]
    spec: {nodeName: ip-10-0-1-17, containers: [{name: main}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: cart-5b7f6-m8w2k
      namespace: shop
      labels: {app: cart, pod-template-hash: 5b7f6}
      ownerReferences: [{kind: ReplicaSet, name: cart-5b7f6, controller: true}]
    spec: {nodeName: ip-10-0-1-17, containers: [{name: main}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
