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
    budgets:
      - nodes: "10%"
      # Leaves Drifted nodes to noderotation.
      - nodes: "0"
        reasons: [Drifted]
      # Pauses consolidation during the policy's windows, and until a late rotation has ended. The schedule
      # is in UTC. If you change the windows, `noderotation check -f examples` prints the new budget.
      - nodes: "0"
        reasons: [Underutilized]
        schedule: "0 17 * * tue,fri,sun"
        duration: 5h20m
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
