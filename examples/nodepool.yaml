# The recommended NodePool for policy.yaml. Its nodes expire four weeks after the policy's maxAge, and
# Karpenter limits each drain to one hour.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: api
  labels:
    workload: api
spec:
  disruption:
    consolidateAfter: 0s
    # This manifest lists no budgets, so that noderotation can keep them.
  template:
    spec:
      expireAfter: 1014h
      terminationGracePeriod: 1h
      nodeClassRef:
        group: karpenter.k8s.aws
        kind: EC2NodeClass
        name: default
      requirements:
        - key: karpenter.sh/capacity-type
          operator: In
          values: [on-demand]
