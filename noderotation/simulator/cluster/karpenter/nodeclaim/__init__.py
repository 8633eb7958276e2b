"""A NodeClaim's life: from its launch to its expiry and termination."""
