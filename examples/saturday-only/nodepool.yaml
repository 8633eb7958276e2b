# The NodePool for policy.yaml. Its nodes expire after 14 days.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: api
  labels:
    workload: api
spec:
  template:
    spec:
      expireAfter: 336h
      terminationGracePeriod: 1h
      nodeClassRef:
        group: karpenter.k8s.aws
        kind: EC2NodeClass
        name: default
      requirements:
        - key: karpenter.sh/capacity-type
          operator: In
          values: [on-demand]
