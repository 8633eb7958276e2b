"""The admission webhook for Pod evictions.

The webhook records a rollout request on the Pod's Deployment and responds immediately. It never starts
the rollout itself; the Deployment's sync hook does that.
"""
