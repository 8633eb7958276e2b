"""Find the NodeClaim that a user means, who may have given the name of its Node."""

from contextlib import suppress

import click

from hooks.cluster.admin import AdminClient
from hooks.cluster.errors import Refused
from noderotation.forecast.wording import short_node_name


def claim_name_of(cluster: AdminClient, name: str) -> str:
    """Return the name of the NodeClaim whose Node is named ``name``, with or without the DNS domain.

    Return ``name`` itself if a NodeClaim has that name, or if no such Node is known. Raise UsageError if
    the name fits several nodes.
    """
    if cluster.get_nodeclaim(name) is not None:
        return name
    matches = []
    # A user may be allowed to read single NodeClaims, but not to list them.
    with suppress(Refused):
        for claim in cluster.list_nodeclaims():
            node = (claim.get("status") or {}).get("nodeName")
            if node and name in {node, short_node_name(node)}:
                matches.append(str(claim["metadata"]["name"]))
    if len(matches) > 1:
        raise click.UsageError(
            f"The name {name!r} fits the Nodes of the NodeClaims {', '.join(sorted(matches))}. Pass one"
            " of these to --claim."
        )
    return matches[0] if matches else name
