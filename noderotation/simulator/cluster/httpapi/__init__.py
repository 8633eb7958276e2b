"""The store over HTTP: as much of an API server as the project's clients and kubectl use.

``server`` is the whole, with a module for each kind of request. There is no authentication: it
listens on loopback only.
"""

from noderotation.simulator.cluster.httpapi.server import ApiServer, Call
from noderotation.simulator.cluster.httpapi.subresources import (
    Subresource,
    SubresourceCall,
    evictions,
)

__all__ = ["ApiServer", "Call", "Subresource", "SubresourceCall", "evictions"]
