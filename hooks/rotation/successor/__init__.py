"""Works out what a replacement node (the "successor") must provide for the Pods of the node being rotated.

This package also builds the placeholder Pod. That Pod requests the capacity that those Pods need, which
makes Karpenter provision the replacement before the old node is drained.
"""
