# A fictional cluster with problems on Monday, 2 November 2026. It has only the fields that `noderotation plan` reads.
# All nodes of the NodePool "search" were created together. In the NodePool "shop", one node has opted
# out of rotation, and another node runs a Pod that cannot be evicted. Four Deployments have a single replica,
# and both replicas of "cart" share a node.
apiVersion: v1
kind: List
items:
  - apiVersion: karpenter.sh/v1
    kind: NodePool
    metadata: {name: shop, labels: {workload: shop}}
    spec:
      template:
        spec:
          expireAfter: 480h
          terminationGracePeriod: 1h
          nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
          requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
  - apiVersion: karpenter.sh/v1
    kind: NodePool
    metadata: {name: search, labels: {workload: search}}
    spec:
      template:
        spec:
          expireAfter: 480h
          terminationGracePeriod: 1h
          nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
          requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-x7k2p, creationTimestamp: "2026-10-15T14:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-1-17, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-17}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-9fq4d, creationTimestamp: "2026-10-16T19:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-2-30, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-2-30}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-m2v8c, creationTimestamp: "2026-10-17T21:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-3-43, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-3-43}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-t5hzn, creationTimestamp: "2026-10-18T14:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-1-56, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-56, annotations: {karpenter.sh/do-not-disrupt: "true"}}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-b6rjw, creationTimestamp: "2026-10-19T13:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-2-69, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-2-69}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: shop-q8lsg, creationTimestamp: "2026-10-20T18:00:00Z", labels: {karpenter.sh/nodepool: shop}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-3-82, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-3-82}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: search-4kd7n, creationTimestamp: "2026-10-17T18:00:00Z", labels: {karpenter.sh/nodepool: search}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-1-95, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-95}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: search-c9w2x, creationTimestamp: "2026-10-17T18:03:00Z", labels: {karpenter.sh/nodepool: search}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-2-108, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-2-108}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: search-h3mzq, creationTimestamp: "2026-10-17T18:06:00Z", labels: {karpenter.sh/nodepool: search}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-3-121, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-3-121}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: search-j8t5v, creationTimestamp: "2026-10-17T18:09:00Z", labels: {karpenter.sh/nodepool: search}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-1-134, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-134}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: search-n6bfr, creationTimestamp: "2026-10-17T18:12:00Z", labels: {karpenter.sh/nodepool: search}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-2-147, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-2-147}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: search-p2gls, creationTimestamp: "2026-10-17T18:15:00Z", labels: {karpenter.sh/nodepool: search}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-3-160, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-3-160}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: search-v7x4c, creationTimestamp: "2026-10-17T18:18:00Z", labels: {karpenter.sh/nodepool: search}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-1-173, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-173}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: search-z5qhd, creationTimestamp: "2026-10-17T18:21:00Z", labels: {karpenter.sh/nodepool: search}}
    spec: {expireAfter: 480h, terminationGracePeriod: 1h}
    status: {nodeName: ip-10-0-2-186, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-2-186}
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
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: orders, namespace: shop}
    spec: {maxUnavailable: 0, selector: {matchLabels: {app: orders}}}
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
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: storefront, namespace: shop}
    spec: {replicas: 3, selector: {matchLabels: {app: storefront}}, template: {}}
    status: {replicas: 3, readyReplicas: 3, availableReplicas: 3, updatedReplicas: 3}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: storefront-8d2c5-b4xq7
      namespace: shop
      labels: {app: storefront, pod-template-hash: 8d2c5}
      ownerReferences: [{kind: ReplicaSet, name: storefront-8d2c5, controller: true}]
    spec: {nodeName: ip-10-0-1-17, containers: [{name: main}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: storefront-8d2c5-m8w2k
      namespace: shop
      labels: {app: storefront, pod-template-hash: 8d2c5}
      ownerReferences: [{kind: ReplicaSet, name: storefront-8d2c5, controller: true}]
    spec: {nodeName: ip-10-0-3-43, containers: [{name: main}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: storefront-8d2c5-t5zrn
      namespace: shop
      labels: {app: storefront, pod-template-hash: 8d2c5}
      ownerReferences: [{kind: ReplicaSet, name: storefront-8d2c5, controller: true}]
    spec: {nodeName: ip-10-0-2-69, containers: [{name: main}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: storefront, namespace: shop}
    spec: {maxUnavailable: 1, selector: {matchLabels: {app: storefront}}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: mailer, namespace: shop}
    spec: {replicas: 1, selector: {matchLabels: {app: mailer}}, template: {}}
    status: {replicas: 1, readyReplicas: 1, availableReplicas: 1, updatedReplicas: 1}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: mailer-4f9b8-b4xq7
      namespace: shop
      labels: {app: mailer, pod-template-hash: 4f9b8}
      ownerReferences: [{kind: ReplicaSet, name: mailer-4f9b8, controller: true}]
    spec: {nodeName: ip-10-0-2-69, containers: [{name: main}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: indexer, namespace: search}
    spec: {replicas: 1, selector: {matchLabels: {app: indexer}}, template: {}}
    status: {replicas: 1, readyReplicas: 1, availableReplicas: 1, updatedReplicas: 1}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: indexer-7c9d4-b4xq7
      namespace: search
      labels: {app: indexer, pod-template-hash: 7c9d4}
      ownerReferences: [{kind: ReplicaSet, name: indexer-7c9d4, controller: true}]
    spec: {nodeName: ip-10-0-1-95, containers: [{name: main}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: suggester, namespace: search}
    spec: {replicas: 1, selector: {matchLabels: {app: suggester}}, template: {}}
    status: {replicas: 1, readyReplicas: 1, availableReplicas: 1, updatedReplicas: 1}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: suggester-9w6g2-b4xq7
      namespace: search
      labels: {app: suggester, pod-template-hash: 9w6g2}
      ownerReferences: [{kind: ReplicaSet, name: suggester-9w6g2, controller: true}]
    spec: {nodeName: ip-10-0-2-108, containers: [{name: main}]}
    status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
