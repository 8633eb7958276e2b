# The history of a small cluster, for trying `noderotation history` and `noderotation report`.
# See docs/guides/commands.md#history.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: nightly}
spec:
  nodePoolSelector: {}
  maintenanceWindows:
  - timezone: UTC
    days: [Mon, Tue, Wed, Thu, Fri]
    start: 02:00
    end: 06:00
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: api}
spec:
  template:
    spec:
      expireAfter: 504h
      terminationGracePeriod: 1h
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
      requirements:
      - key: kubernetes.io/arch
        operator: In
        values: [amd64]
---
apiVersion: noderotation.io/v1alpha1
kind: NodeInventory
metadata: {name: api}
spec:
  nodePool: api
  recordingSince: '2026-10-01T09:00:00Z'
  policy: nightly
  nodes:
    uid-api-m4q8z: {nodeClaim: api-m4q8z, createdAt: '2026-11-03T02:00:41Z'}
    uid-api-t9w3c: {nodeClaim: api-t9w3c, createdAt: '2026-11-03T03:05:20Z'}
  observed:
  - {from: '2026-10-01T09:00:00Z', until: '2026-10-21T10:05:00Z'}
  - {from: '2026-10-21T13:40:00Z', until: '2026-11-03T03:14:02Z'}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: batch}
spec:
  template:
    spec:
      expireAfter: 504h
      terminationGracePeriod: 1h
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
      requirements:
      - key: kubernetes.io/arch
        operator: In
        values: [amd64]
---
apiVersion: noderotation.io/v1alpha1
kind: NodeInventory
metadata: {name: batch}
spec:
  nodePool: batch
  recordingSince: '2026-10-01T09:00:00Z'
  policy: nightly
  nodes:
    uid-batch-f6h2n: {nodeClaim: batch-f6h2n, createdAt: '2026-11-02T14:31:02Z'}
    uid-batch-z8r5k: {nodeClaim: batch-z8r5k, createdAt: '2026-10-29T09:12:44Z'}
  observed:
  - {from: '2026-10-01T09:00:00Z', until: '2026-10-21T10:05:00Z'}
  - {from: '2026-10-21T13:40:00Z', until: '2026-11-03T03:14:02Z'}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: api-m4q8z
  uid: uid-api-m4q8z
  creationTimestamp: '2026-11-03T02:00:41Z'
  labels: {karpenter.sh/nodepool: api}
spec: {expireAfter: 504h}
status: {nodeName: ip-10-0-1-87.ec2.internal, imageID: ami-0e5f6a7b}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: api-t9w3c
  uid: uid-api-t9w3c
  creationTimestamp: '2026-11-03T03:05:20Z'
  labels: {karpenter.sh/nodepool: api}
spec: {expireAfter: 504h}
status: {nodeName: ip-10-0-2-15.ec2.internal, imageID: ami-0e5f6a7b}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: batch-f6h2n
  uid: uid-batch-f6h2n
  creationTimestamp: '2026-11-02T14:31:02Z'
  labels: {karpenter.sh/nodepool: batch}
spec: {expireAfter: 504h}
status: {nodeName: ip-10-0-3-52.ec2.internal, imageID: ami-0e5f6a7b}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: batch-z8r5k
  uid: uid-batch-z8r5k
  creationTimestamp: '2026-10-29T09:12:44Z'
  labels: {karpenter.sh/nodepool: batch}
spec: {expireAfter: 504h}
status: {nodeName: ip-10-0-3-9.ec2.internal, imageID: ami-0e5f6a7b}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationRecord
metadata:
  name: batch-c3v7b-2c0cecb917
  labels: {karpenter.sh/nodepool: batch, noderotation.io/outcome: Consolidated}
  annotations: {noderotation.io/node-age: 7d10h}
spec:
  nodePool: batch
  outcome: Consolidated
  node: {nodeClaim: batch-c3v7b, uid: uid-batch-c3v7b, name: ip-10-0-3-40.ec2.internal, imageID: ami-0a1b2c3d, instanceType: m7i.xlarge,
    zone: us-east-1a, capacityType: on-demand, createdAt: '2026-10-20T08:03:10Z', expiresAt: '2026-11-10T08:03:10Z', ageSeconds: 643280}
  times: {endedAt: '2026-10-27T18:44:30Z', drainStartedAt: '2026-10-27T18:43:05Z'}
  policy: nightly
  reason: Underutilized
---
apiVersion: noderotation.io/v1alpha1
kind: RotationRecord
metadata:
  name: batch-j5d9s-fe42fdacb6
  labels: {karpenter.sh/nodepool: batch, noderotation.io/outcome: Expired}
  annotations: {noderotation.io/node-age: 21d1h}
spec:
  nodePool: batch
  outcome: Expired
  node: {nodeClaim: batch-j5d9s, uid: uid-batch-j5d9s, name: ip-10-0-3-21.ec2.internal, imageID: ami-0a1b2c3d, instanceType: m7i.xlarge,
    zone: us-east-1a, capacityType: on-demand, createdAt: '2026-10-12T14:30:00Z', expiresAt: '2026-11-02T14:30:00Z', ageSeconds: 1818012}
  times: {endedAt: '2026-11-02T15:30:12Z', drainStartedAt: '2026-11-02T14:30:00Z'}
  policy: nightly
  blockedBy: {reason: Frozen}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationRecord
metadata:
  name: api-b2n6d-b114e32be1
  labels: {karpenter.sh/nodepool: api, noderotation.io/outcome: Rotated}
  annotations: {noderotation.io/node-age: 19d14h}
spec:
  nodePool: api
  outcome: Rotated
  node: {nodeClaim: api-b2n6d, uid: uid-api-b2n6d, name: ip-10-0-1-12.ec2.internal, imageID: ami-0a1b2c3d, instanceType: m7i.xlarge,
    zone: us-east-1a, capacityType: on-demand, createdAt: '2026-10-14T11:20:05Z', expiresAt: '2026-11-04T11:20:05Z', ageSeconds: 1694906}
  times: {endedAt: '2026-11-03T02:08:31Z', startedAt: '2026-11-03T02:00:03Z', successorReadyAt: '2026-11-03T02:02:10Z', drainStartedAt: '2026-11-03T02:02:12Z'}
  policy: nightly
  reason: Age
  mode: Surge
  attempt: 1
  inWindow: true
  successor: {nodeClaim: api-m4q8z, name: ip-10-0-1-87.ec2.internal, imageID: ami-0e5f6a7b}
  workloads: [Deployment shop/web, StatefulSet shop/cart]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationRecord
metadata:
  name: api-x7k2p-ab1f40c2d1
  labels: {karpenter.sh/nodepool: api, noderotation.io/outcome: Failed}
  annotations: {noderotation.io/node-age: 19d9h}
spec:
  nodePool: api
  outcome: Failed
  node: {nodeClaim: api-x7k2p, uid: uid-api-x7k2p, name: ip-10-0-2-34.ec2.internal, imageID: ami-0a1b2c3d, instanceType: m7i.xlarge,
    zone: us-east-1a, capacityType: on-demand, createdAt: '2026-10-14T16:45:51Z', expiresAt: '2026-11-04T16:45:51Z', ageSeconds: 1676889}
  times: {endedAt: '2026-11-03T02:34:00Z', startedAt: '2026-11-03T02:19:00Z'}
  policy: nightly
  reason: Age
  message: No successor was ready within 15m.
  mode: Surge
  attempt: 1
  inWindow: true
  workloads: [Deployment shop/web, StatefulSet shop/cart]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationRecord
metadata:
  name: api-x7k2p-2473ac99b4
  labels: {karpenter.sh/nodepool: api, noderotation.io/outcome: Rotated}
  annotations: {noderotation.io/node-age: 19d10h}
spec:
  nodePool: api
  outcome: Rotated
  node: {nodeClaim: api-x7k2p, uid: uid-api-x7k2p, name: ip-10-0-2-34.ec2.internal, imageID: ami-0a1b2c3d, instanceType: m7i.xlarge,
    zone: us-east-1a, capacityType: on-demand, createdAt: '2026-10-14T16:45:51Z', expiresAt: '2026-11-04T16:45:51Z', ageSeconds: 1679291}
  times: {endedAt: '2026-11-03T03:14:02Z', startedAt: '2026-11-03T03:04:48Z', successorReadyAt: '2026-11-03T03:07:15Z', drainStartedAt: '2026-11-03T03:07:17Z'}
  policy: nightly
  reason: Age
  mode: Surge
  attempt: 2
  inWindow: true
  successor: {nodeClaim: api-t9w3c, name: ip-10-0-2-15.ec2.internal, imageID: ami-0e5f6a7b}
  workloads: [Deployment shop/web, StatefulSet shop/cart]
