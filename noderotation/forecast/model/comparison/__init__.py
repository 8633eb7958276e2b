"""Works out what the drains of a plan do to workloads, and what Karpenter would do alone."""
