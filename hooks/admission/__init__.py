"""The admission webhook for Pod evictions.

To replace a Pod before its eviction, the webhook requests a rollout by annotating the Pod's Deployment.
The webhook then responds immediately. A Metacontroller sync hook starts the rollout later.
"""
