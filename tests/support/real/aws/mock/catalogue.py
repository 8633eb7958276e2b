"""The instance types that the mock sells, and their prices."""

from dataclasses import dataclass
from pathlib import Path

SPOT = "spot"
ON_DEMAND = "on-demand"
SPOT_FRACTIONS = {"a": 0.35, "b": 0.37, "c": 0.39}
"""The invented spot price as a fraction of the on-demand price, by the last letter of the zone."""
EC2_ARCHITECTURES = {"amd64": "x86_64", "arm64": "arm64"}


@dataclass(frozen=True, slots=True)
class InstanceType:
    name: str
    architecture: str
    cpus: int
    memory_mib: int
    interfaces: int
    addresses_per_interface: int
    on_demand_price: float


@dataclass(frozen=True, slots=True)
class Offering:
    instance_type: InstanceType
    zone: str
    capacity_type: str

    @property
    def price(self) -> float:
        """The price in dollars per hour."""
        if self.capacity_type == SPOT:
            return self.instance_type.on_demand_price * SPOT_FRACTIONS[self.zone[-1]]
        return self.instance_type.on_demand_price


def _read_table() -> dict[str, InstanceType]:
    types = {}
    for line in Path(__file__).with_name("instance_types.txt").read_text().splitlines():
        if line.startswith("#"):
            continue
        name, architecture, cpus, gib, interfaces, addresses, price = line.split()
        types[name] = InstanceType(
            name=name,
            architecture=architecture,
            cpus=int(cpus),
            memory_mib=int(gib) * 1024,
            interfaces=int(interfaces),
            addresses_per_interface=int(addresses),
            on_demand_price=float(price),
        )
    return types


INSTANCE_TYPES = _read_table()
