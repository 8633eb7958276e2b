"""Validating admission webhooks: whom the API server asks before it lets an eviction pass.

Seen in apiserver v0.36.3 ``pkg/admission/plugin/webhook``. Not modelled: mutating webhooks,
matchConditions, webhooks at a URL, and requests other than evictions.
"""

from noderotation.simulator.cluster.webhooks.dispatcher import Dispatcher, Services
from noderotation.simulator.cluster.webhooks.evictions import EvictionApi

__all__ = ["Dispatcher", "EvictionApi", "Services"]
