"""Works out what a new node (the "successor") must provide for the Pods of the node being rotated.

This package also builds the placeholder Pod. The placeholder Pod requests as much capacity as the old
node's Pods need, which makes Karpenter provision the new node before the old node is drained.
"""
