"""The choice of the NodeClaim to rotate next."""
