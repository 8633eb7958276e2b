"""The checks that decide whether a rotation may start, and whether a NodeClaim may be deleted."""
