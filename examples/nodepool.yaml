# A NodePool whose nodes expire a week after the policy's maxAge. Karpenter limits each drain to one hour.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: api
  labels:
    workload: api
spec:
  disruption:
    consolidateAfter: 0s
    budgets:
      - nodes: "10%"
      # Leaves Drifted nodes to noderotation.
      - nodes: "0"
        reasons: [Drifted]
  template:
    spec:
      expireAfter: 510h
      terminationGracePeriod: 1h
      nodeClassRef:
        group: karpenter.k8s.aws
        kind: EC2NodeClass
        name: default
      requirements:
        - key: karpenter.sh/capacity-type
          operator: In
          values: [on-demand]
