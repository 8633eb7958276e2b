"""A NodePool's disruption budgets, which keep Karpenter's drift and consolidation away from rotations."""
