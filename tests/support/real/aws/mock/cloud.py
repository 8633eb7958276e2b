"""The state of the mocked account, which the services answer from and the scenarios change."""

import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from queue import Queue

from tests.support.real.aws.mock.catalogue import Offering
from tests.support.real.aws.mock.images import Image
from tests.support.real.aws.mock.zones import SHARED_NETWORK, Network, private_network
from tests.support.real.e2e.api import Object

SECURITY_GROUP = "sg-0123456789abcdef0"


@dataclass(slots=True)
class Instance:
    id: str
    offering: Offering
    image: Image
    user_data: str
    tags: dict[str, str]
    launched_at: datetime = field(default_factory=lambda: datetime.now(UTC))
    is_terminating: bool = False
    shuts_down_slowly: bool = False
    """While this is set, an instance that was asked to terminate stays in ``shutting-down``."""

    @property
    def state(self) -> str:
        if not self.is_terminating:
            return "running"
        if self.shuts_down_slowly:
            return "shutting-down"
        return "terminated"

    @property
    def node_name(self) -> str:
        return f"{self.id}.ec2.internal"


class Cloud:
    """One account. The provider reads the zones at its start, so all networks exist from the beginning."""

    def __init__(self, private_networks: int) -> None:
        self._unused_networks = [private_network(number) for number in range(private_networks)]
        self.networks = (SHARED_NETWORK, *self._unused_networks)
        self.user_data_by_template: dict[str, str] = {}
        self.fleets_by_token: dict[str, Object] = {}
        self.interruptions: Queue[Instance] = Queue()
        self.refused: set[Offering] = set()
        """The offerings for which a fleet has reported a lack of capacity."""
        self._shortages: list[tuple[Network, Callable[[Offering], bool]]] = []
        self._instances: list[Instance] = []
        self._lock = threading.Lock()

    def zones(self) -> list[str]:
        return [zone for network in self.networks for zone in network.zones]

    def take_private_network(self) -> Network:
        """Return a network that no other scenario has used."""
        assert self._unused_networks, "Raise the number of private networks in conftest.py."
        return self._unused_networks.pop()

    def sell_out(self, network: Network, is_sold_out: Callable[[Offering], bool]) -> None:
        """Refuse the matching offerings in the network's zones from now on."""
        assert network != SHARED_NETWORK, "A scenario with a shortage needs a private network."
        self._shortages.append((network, is_sold_out))

    def has_capacity(self, offering: Offering) -> bool:
        for network, is_sold_out in self._shortages:
            if offering.zone in network.zones and is_sold_out(offering):
                return False
        return True

    def launch(
        self, offering: Offering, image: Image, user_data: str, tags: dict[str, str]
    ) -> Instance:
        with self._lock:
            instance_id = f"i-{len(self._instances) + 1:017x}"
            instance = Instance(instance_id, offering, image, user_data, dict(tags))
            self._instances.append(instance)
        return instance

    def instances(self) -> list[Instance]:
        """Return all instances in the order of their launches, including the terminated ones."""
        with self._lock:
            return list(self._instances)
