"""Decides whether a dangerous write, such as the deletion of a NodeClaim, may be sent."""
