"""Works out what the successor, the node that replaces a rotated node, must provide for the old node's Pods.

This package also builds the placeholder Pod that makes Karpenter provision the successor.
"""
