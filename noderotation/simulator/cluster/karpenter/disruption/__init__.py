"""Voluntary disruption: which machines Karpenter replaces or removes of its own will."""
