# A fictional cluster on Monday, 2 November 2026, whose node class has just got a new image.
# One node has opted out of rotation.
apiVersion: v1
kind: List
items:
  - apiVersion: noderotation.io/v1alpha1
    kind: RotationPolicy
    metadata: {name: weekly}
    spec:
      nodePoolSelector: {}
      maintenanceWindows: [{timezone: UTC, days: [Wed], start: "02:00", end: "02:45"}]
  - apiVersion: karpenter.sh/v1
    kind: NodePool
    metadata: {name: api}
    spec:
      disruption: {budgets: [{nodes: 10%}, {nodes: "0", reasons: [Drifted]}]}
      template:
        spec:
          expireAfter: 720h
          terminationGracePeriod: 1h
          nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
          requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: api-b2n6d, creationTimestamp: "2026-10-25T14:00:00Z", labels: {karpenter.sh/nodepool: api}}
    spec: {expireAfter: 720h, terminationGracePeriod: 1h}
    status:
      nodeName: ip-10-0-1-10
      imageID: ami-0a1b2c3d
      conditions: [{type: Ready, status: "True"}, {type: Drifted, status: "True", reason: AMIDrift}]
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-10}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: api-m4q8z, creationTimestamp: "2026-10-26T14:00:00Z", labels: {karpenter.sh/nodepool: api}}
    spec: {expireAfter: 720h, terminationGracePeriod: 1h}
    status:
      nodeName: ip-10-0-1-11
      imageID: ami-0a1b2c3d
      conditions: [{type: Ready, status: "True"}, {type: Drifted, status: "True", reason: AMIDrift}]
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-11}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: api-t9w3c, creationTimestamp: "2026-10-27T14:00:00Z", labels: {karpenter.sh/nodepool: api}}
    spec: {expireAfter: 720h, terminationGracePeriod: 1h}
    status:
      nodeName: ip-10-0-1-12
      imageID: ami-0a1b2c3d
      conditions: [{type: Ready, status: "True"}, {type: Drifted, status: "True", reason: AMIDrift}]
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-12}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
  - apiVersion: karpenter.sh/v1
    kind: NodeClaim
    metadata: {name: api-x7k2p, creationTimestamp: "2026-10-28T14:00:00Z", labels: {karpenter.sh/nodepool: api}}
    spec: {expireAfter: 720h, terminationGracePeriod: 1h}
    status:
      nodeName: ip-10-0-1-13
      imageID: ami-0a1b2c3d
      conditions: [{type: Ready, status: "True"}, {type: Drifted, status: "True", reason: AMIDrift}]
  - apiVersion: v1
    kind: Node
    metadata: {name: ip-10-0-1-13, annotations: {karpenter.sh/do-not-disrupt: "true"}}
    status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-11-02T16:00:00Z"}]}
