"""The decision logic of the graceful drain, which replaces a Deployment's only Pod before eviction.

The eviction webhook denies the eviction and requests a rollout by writing the ``restarted-at``
annotation on the Deployment. The hook server then restarts the Deployment, and removes the annotation
when the rollout is complete or has timed out. A Deployment is called *tracked* while it has that
annotation. Messages call the new Pod the *replacement Pod*, and identifiers call it the *successor*.

This package only takes values and returns values. It does not use a clock, the network, environment
variables, Flask, pydantic or a Kubernetes client.
"""
