"""The ports of its Node that a Pod takes, as the scheduler's plugin NodePorts counts them."""

from collections.abc import Iterable
from typing import Final, NamedTuple

from noderotation.simulator.cluster.objects import Obj

PORTS_TAKEN: Final = "node(s) didn't have free ports for the requested pod ports"


class HostPort(NamedTuple):
    """One port; without an address it is taken on all of them."""

    number: int
    protocol: str
    address: str | None


def host_ports(pod: Obj) -> list[HostPort]:
    """Return those of its containers and sidecars; in the host's network each port is one."""
    spec: Obj = pod.get("spec") or {}
    sidecars = (one for one in spec.get("initContainers") or () if one.get("restartPolicy"))
    field = "containerPort" if spec.get("hostNetwork") else "hostPort"
    return [
        HostPort(port[field], port.get("protocol") or "TCP", _address(port.get("hostIP", "")))
        for container in (*(spec.get("containers") or ()), *sidecars)
        for port in container.get("ports") or ()
        if port.get(field)
    ]


def are_taken(wanted: Iterable[HostPort], pods: Iterable[Obj]) -> bool:
    """Tell whether one of the Pods has one of these ports."""
    taken = [port for pod in pods for port in host_ports(pod)]
    return any(
        (one.number, one.protocol) == (other.number, other.protocol)
        and (one.address is None or other.address in {None, one.address})
        for one in wanted
        for other in taken
    )


def _address(text: str) -> str | None:
    return text if text.strip("0.") else None
