"""The mock's networks, each of which has a subnet in three zones that no other network uses.

The provider avoids an offering for three minutes after a failed launch, in all NodePools. It remembers
the offering by its zone, so a shortage in one network teaches it nothing about another network.
"""

from dataclasses import dataclass

REGION = "us-east-1"
CLUSTER = "my-cluster"


@dataclass(frozen=True, slots=True)
class Network:
    """An EC2NodeClass selects the subnets by ``tag``. Spot is cheapest in the first zone."""

    tag: str
    zones: tuple[str, ...]


SHARED_NETWORK = Network(CLUSTER, tuple(f"{REGION}{letter}" for letter in "abc"))
"""The network of all scenarios that have no shortage."""


def private_network(number: int) -> Network:
    """Return a network in invented zones."""
    zones = tuple(f"{REGION}-private-{number}{letter}" for letter in "abc")
    return Network(f"private-{number}", zones)


def subnet_id(zone: str) -> str:
    return f"subnet-{zone}"


def zone_id(zone: str) -> str:
    return f"id-{zone}"
